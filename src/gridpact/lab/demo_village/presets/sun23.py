"""The demo of SUN23."""

from gridpact.core.text.translation import Message
from gridpact.lab.demo_village.presets.preset import HomeRole, Preset

SUN23 = Preset(
    paper="SUN23",
    author="Sun et al.",
    title="Research on carbon flow traceability system for distribution network based on "
    "blockchain and power flow calculation",
    sentence=Message(
        "Carbon follows the power flow from each source to each consumer, and two levels of "
        "blockchains secure the result."
    ),
    watch=(
        Message("The grid's carbon enters at the station, and varies by the hour."),
        Message("Solar roofs lower the carbon of their own street first."),
        Message("The village's chain anchors its blocks on the parent chain."),
    ),
    cards=("cables", "chains", "carbon", "streets"),
    suggested_homes={
        19: HomeRole(Message("Lives near the station"), "/me?day={final}#period"),
        47: HomeRole(Message("Lives near a solar roof"), "/me?day={final}#period"),
    },
    engine="improved-pbft",
    parent_engine="ea-dpos",
    has_station_file=True,
    # Large consumers outweigh the five plants for most of the day, so the station imports.
    homes=(1, 3, 16, 18, 19, 20, 21, 34, 47, 48, 56, 59, 63, 65, 79, 81, 82, 90),
)
