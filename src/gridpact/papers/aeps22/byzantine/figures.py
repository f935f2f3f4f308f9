"""Plots of the Byzantine-delegate study."""

from collections.abc import Callable, Sequence

import msgspec

from gridpact.consensus.frames import Frame
from gridpact.consensus.sdbft import SdbftMessage
from gridpact.consensus.sdbft.messages import Approval, LeaderChange, Proposal, Publication
from gridpact.lab.simulator.timed.replicas import ONE_WAY_MS
from gridpact.papers.aeps22.byzantine.messages import PROTOCOLS, Block
from gridpact.papers.aeps22.byzantine.rounds import Round
from gridpact.papers.plots import Line, Plot, draw_lines

COLOURS = dict(zip(PROTOCOLS, "abc", strict=True))
MESSAGE_STYLES: dict[type, tuple[str, str]] = {
    Proposal: ("result", "a"),
    Approval: ("signature", "c"),
    LeaderChange: ("request for a leader change", "b"),
    Publication: ("majority certificate", "d"),
}
"""Legend label and colour of each message type of the profile `paper`."""
_read_frame = msgspec.msgpack.Decoder(Frame).decode
_read_message = msgspec.msgpack.Decoder(SdbftMessage).decode


def block_plots(blocks: Sequence[Block]) -> list[Plot]:
    """Plot the message count and latency of a block against the number of delegates."""

    def lines(value: Callable[[Block], float]) -> list[Line]:
        return [
            Line(
                protocol,
                [b.delegates for b in series],
                list(map(value, series)),
                colour,
                marks=True,
            )
            for protocol, colour in COLOURS.items()
            for series in [[block for block in blocks if block.protocol == protocol]]
        ]

    return [
        draw_lines(
            "messages",
            "Messages per block",
            "In our reading of SDBFT, delegates exchange messages only with the leader, so the "
            "message count grows linearly. In the other two protocols, every delegate sends its "
            "votes to all others.",
            ("delegates", "messages per block"),
            lines(lambda block: block.messages),
            log_y=True,
        ),
        draw_lines(
            "times",
            "Commit latency per block",
            f"Every protocol waits for three sequential message delays of {ONE_WAY_MS} ms, and "
            "the signature work grows with the number of delegates. The hardened profile also "
            "waits long enough to detect a conflicting result.",
            ("delegates", "ms until all have committed"),
            lines(lambda block: block.took_ms),
        ),
    ]


def round_plot(result: Round, name: str, title: str, story: str) -> Plot:
    """Draw every message of a round in the profile `paper`. Source: [AEPS22], figure 5."""
    sent: dict[type, list[tuple[float | None, str | None]]] = {kind: [] for kind in MESSAGE_STYLES}
    for message in result.sent:
        departure = (message.at_ms, message.sender.upper())
        arrival = (message.at_ms + ONE_WAY_MS, message.receiver.upper())
        sent[type(_read_message(_read_frame(message.data).body))] += [
            departure,
            arrival,
            (None, None),
        ]
    return draw_lines(
        name,
        title,
        f"{story} Each line is a message from its sender to its receiver, in our reading of SDBFT.",
        ("ms since the first result", ""),
        [
            Line(
                label,
                [at for at, _ in ends],
                [delegate for _, delegate in ends],
                colour,
                marks=True,
            )
            for (label, colour), ends in zip(MESSAGE_STYLES.values(), sent.values(), strict=True)
        ],
    )
