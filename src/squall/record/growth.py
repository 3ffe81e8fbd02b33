"""How a figure drifted while the load was held, and the limits that it may reach, as plain data."""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta


class Growth(msgspec.Struct, frozen=True, kw_only=True):
    """The trend of one figure in a hold of an hour or more. Values are in the unit of the figure."""

    source: Annotated[str, Meta(description="the watched source; empty for latency and throughput")]
    figure: str
    found: Annotated[bool, Meta(description="whether it got steadily worse, by more than noise explains")]
    start_s: float
    end_s: float
    first: Annotated[float, Meta(description="the value of the fitted line at start_s")]
    last: Annotated[float, Meta(description="the value of the fitted line at end_s")]
    per_hour: float
    per_hour_least: Annotated[float, Meta(description="the lower end of the 95 % interval")]
    per_hour_most: Annotated[float, Meta(description="its upper end")]
    p_value: float
    limit: Annotated[float | None, Meta(description="of a threshold, or the memory that it may use")] = None
    limit_in_s: Annotated[
        float | None, Meta(description="from end_s until the line reaches the limit; null unless found")
    ] = None


class GrowthLimit(msgspec.Struct, frozen=True):
    """A threshold's limit for a figure; of every source if `source` is None."""

    source: str | None
    figure: str
    value: float
