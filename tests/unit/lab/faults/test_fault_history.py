"""Client histories checked against ledgers: a valid one passes and each anomaly is detected."""

from dataclasses import replace
from math import inf

import pytest

from gridpact.core.model import Verdict
from gridpact.lab.faults.history import Chain, History, Read, Write
from gridpact.ledger.kernel.blocks import Receipt

MEMBER = "member-0000"


def receipt(nonce: int) -> Receipt:
    return Receipt(transaction(nonce), int(Verdict.ACCEPTED), b"")


def transaction(nonce: int) -> bytes:
    return bytes([nonce]) * 32


def chain(*nonces: int) -> Chain:
    """Return a chain with one transaction per block."""
    result = Chain()
    for nonce in nonces:
        result.records.append(b"record" + transaction(nonce))
        result.places[transaction(nonce)] = (len(result.places) + 1, receipt(nonce))
        result.lengths.append(len(result.places))
    return result


def write(nonce: int, began_us: int, ended_us: float = inf) -> Write:
    outcome = None if ended_us == inf else receipt(nonce)
    return Write(0, MEMBER, nonce, transaction(nonce), began_us, ended_us, outcome)


def history(*events: Write | Read) -> History:
    result = History()
    for event in events:
        if isinstance(event, Write):
            result.writes.append(event)
        else:
            result.reads.append(event)
    return result


def good() -> History:
    return history(
        write(1, 0, 10),
        write(2, 20, 30),
        write(3, 40),  # unknown outcome, committed
        write(4, 40),  # unknown outcome, not committed
        Read(1, MEMBER, 0, 0, 5),
        Read(1, MEMBER, 1, 5, 15),
        Read(1, MEMBER, 2, 35, 45),
        Read(2, MEMBER, 3, 50, 60),
        Read(2, "", 1, 12, 25),
        Read(1, "", 3, 60, 70),
    )


def violations(recorded: History, *chains: Chain) -> list[str]:
    return recorded.violations({f"validator-{at}": ledger for at, ledger in enumerate(chains)})


def test_a_valid_history_passes() -> None:
    assert violations(good(), chain(1, 2, 3), chain(1, 2, 3)) == []
    assert good().acknowledged == 2


def test_a_block_may_follow_while_ledgers_are_read() -> None:
    assert violations(good(), chain(1, 2, 3), chain(1, 2, 3, 5)) == []


def test_an_acknowledged_transaction_that_one_ledger_lacks_is_lost() -> None:
    (records, lost) = violations(good(), chain(1, 2, 3), chain(1, 3))
    assert records == "blocks: validator-1 diverges from the other validators"
    assert lost.startswith("lost: validator-1 lacks an acknowledged transaction: member-0000")
    assert [missing.nonce for missing in good().list_lost_writes(chain(1, 3), chain(1, 2, 3))] == [
        2
    ]


def test_a_ledger_from_a_snapshot_may_lack_only_earlier_transactions() -> None:
    later = Chain(first=3)
    later.records.append(b"record" + transaction(3))
    later.places[transaction(3)] = (1, receipt(3))
    later.lengths.append(1)
    assert later.height == 3
    recorded = good()
    recorded.writes[2] = write(3, 40, 50)
    assert violations(recorded, later, chain(1, 2, 3)) == []
    later.places.clear()
    (problem,) = violations(recorded, later, chain(1, 2, 3))
    assert problem.startswith("lost: validator-0 lacks an acknowledged transaction: member-0000")


def test_a_changed_verdict_counts_as_a_loss() -> None:
    other = chain(1, 2, 3)
    position, original = other.places[transaction(2)]
    other.places[transaction(2)] = (
        position,
        Receipt(original.transaction, int(Verdict.EXPIRED), b""),
    )
    (problem,) = violations(good(), other)
    assert problem.startswith("lost: validator-0")


def test_a_rejected_transaction_must_not_be_in_a_block() -> None:
    recorded = good()
    recorded.writes[3].refusal = Verdict.NONCE_AHEAD
    assert violations(recorded, chain(1, 2, 3)) == []
    (problem,) = violations(recorded, chain(1, 2, 3, 4))
    assert problem.startswith("rejected, but in a block of validator-0: member-0000 nonce 4")


@pytest.mark.parametrize(
    "stale",
    [
        Read(1, MEMBER, 1, 31, 32),  # 2 was acknowledged before
        Read(1, MEMBER, 0, 61, 62),  # 3 was read before
        Read(1, "", 1, 31, 32),
        Read(1, "", 2, 71, 72),
    ],
)
def test_a_stale_read_is_caught(stale: Read) -> None:
    recorded = good()
    recorded.reads.append(stale)
    (problem,) = violations(recorded, chain(1, 2, 3))
    assert problem.startswith("linearizability")


def test_a_read_from_the_future_is_caught() -> None:
    recorded = good()
    recorded.reads.append(Read(1, MEMBER, 2, 11, 12))
    (problem,) = violations(recorded, chain(1, 2, 3))
    assert problem.startswith("linearizability")


def test_writes_in_another_order_than_clients_saw_are_caught() -> None:
    recorded = good()
    recorded.writes[0] = replace(recorded.writes[0], sender="member-0001")
    (problem,) = violations(recorded, chain(2, 1, 3))
    assert problem.startswith("linearizability")


def test_a_height_that_no_ledger_has_is_caught() -> None:
    recorded = good()
    recorded.reads.append(Read(1, "", 9, 80, 90))
    (problem,) = violations(recorded, chain(1, 2, 3))
    assert "height above 3" in problem


def test_a_long_list_of_violations_is_truncated() -> None:
    recorded = history(*(write(nonce, nonce, nonce + 1) for nonce in range(1, 40)))
    problems = violations(recorded, chain())
    assert len(problems) == 6
    assert problems[-1].endswith("34 more")
