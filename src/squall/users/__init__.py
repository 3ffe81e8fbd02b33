"""Users written in Python: the `User` class, and what runs it on a connection."""
