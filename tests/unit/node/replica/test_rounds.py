"""What a leader remembers of the ends of settlement rounds."""

from __future__ import annotations

from gridpact.core.codec import encode
from gridpact.ledger.kernel import Entry
from gridpact.ledger.rules.keys import Participation, Rounds, participation_key, rounds_key
from gridpact.node.replica.rounds import LedRounds

WEIGHTS = [("ann", 1), ("bob", 1), ("cid", 1)]


def asked(number: int, leader: str = "") -> dict[str, Entry | None]:
    """What a block changes that ends a round, or in which its report takes effect."""
    names = ["bob"] if leader else []
    value = Participation(number, WEIGHTS, leader, names)
    return {participation_key("lv1"): Entry(value, b"", 0, encode(value)), "clock": None}


def test_it_is_remembered_until_the_next_round_ends() -> None:
    rounds = LedRounds(["lv1", "lv2"])
    assert rounds.waited_for("lv1", 1) == ()
    rounds.note(asked(1), ("bob",))
    others = {rounds_key("lv1"): Entry(Rounds(1), b"", 0, encode(Rounds(1)))}
    rounds.note(others, ("cid",))
    rounds.note(asked(1, leader="ann"), ("cid",))
    assert rounds.waited_for("lv1", 1) == ("bob",)
    assert [rounds.waited_for("lv2", 1), rounds.waited_for("lv1", 2)] == [(), ()]
    rounds.note(asked(2), ("cid",))
    assert [rounds.waited_for("lv1", number) for number in (1, 2)] == [(), ("cid",)]


def test_who_followed_at_the_end_of_a_round_says_nothing_of_it() -> None:
    rounds = LedRounds(["lv1"])
    rounds.note(asked(1), ("bob",))
    rounds.note(asked(2), ())
    assert [rounds.waited_for("lv1", number) for number in (1, 2)] == [(), ()]
