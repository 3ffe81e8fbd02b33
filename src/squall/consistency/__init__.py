"""Checks histories of reads and writes. Pure; `docs/reference/history.md` has the definitions.

history    operations and partitions, and their JSON lines
partitions the partitions of a run, from its events
check      all checks of a history, and the result
zones      linearizability of a key whose written values are unique
search     linearizability of any key, within a budget
outdated   lost writes and stale reads
shrinking  makes a counter-example minimal
drawing    a counter-example as a timeline
"""
