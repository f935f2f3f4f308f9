"""The acknowledgements that a leader records at the end of settlement rounds."""

from gridpact.core.codec import encode
from gridpact.ledger.kernel import Entry
from gridpact.ledger.rules.keys import Participation, Rounds, participation_key, rounds_key
from gridpact.node.replica.rounds import LedRounds

WEIGHTS = [("ann", 1), ("bob", 1), ("cid", 1)]


def round_changes(number: int, leader: str = "") -> dict[str, Entry | None]:
    """Return the write set of a block that ends a round or applies its report."""
    names = ["bob"] if leader else []
    value = Participation(number, WEIGHTS, leader, names)
    return {participation_key("lv1"): Entry(value, b"", 0, encode(value)), "clock": None}


def test_acknowledgements_are_kept_until_the_next_round_ends() -> None:
    rounds = LedRounds(["lv1", "lv2"])
    assert rounds.waited_for("lv1", 1) == ()
    rounds.note(round_changes(1), ("bob",))
    others = {rounds_key("lv1"): Entry(Rounds(1), b"", 0, encode(Rounds(1)))}
    rounds.note(others, ("cid",))
    rounds.note(round_changes(1, leader="ann"), ("cid",))
    assert rounds.waited_for("lv1", 1) == ("bob",)
    assert [rounds.waited_for("lv2", 1), rounds.waited_for("lv1", 2)] == [(), ()]
    rounds.note(round_changes(2), ("cid",))
    assert [rounds.waited_for("lv1", number) for number in (1, 2)] == [(), ("cid",)]


def test_follower_reports_no_acknowledgements() -> None:
    rounds = LedRounds(["lv1"])
    rounds.note(round_changes(1), ("bob",))
    rounds.note(round_changes(2), ())
    assert [rounds.waited_for("lv1", number) for number in (1, 2)] == [(), ()]
