"""The arguments of [SUN23] for several chains and for collecting parameters over UDP."""

from dataclasses import asdict, replace

import pytest

from gridpact.papers.aeps22.byzantine.messages import PROTOCOLS
from gridpact.papers.claims import Finding, Verdict
from gridpact.papers.page import Study
from gridpact.papers.protocols.steady_state import measure
from gridpact.papers.sun23.chains import study as chains
from gridpact.papers.sun23.chains.collection import ANSWERED, TLS, UDP, Network, collect
from gridpact.papers.sun23.chains.study import (
    BLOCK_BYTES,
    GROUP,
    ORDERS,
    SEED,
    simulate_slot,
    study_of,
)
from gridpact.papers.sun23.chains.study import (
    PROTOCOLS as COMPARED,
)
from gridpact.papers.sun23.claims import CLAIMS

READINGS = 12
_, pbft_messages = PROTOCOLS["PBFT"]


def test_traffic_of_a_community_is_independent_of_the_number_of_communities(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A property of our set-up, which [SUN23] does not claim."""
    monkeypatch.setattr(chains, "OWN_RUNS", 1)
    few, many = simulate_slot(1), simulate_slot(5)
    assert few.own.messages == many.own.messages == pbft_messages(4)
    assert few.own.sent_kb == many.own.sent_kb
    assert many.master.messages == pbft_messages(4)
    blocks, left = divmod(many.one.messages, pbft_messages(5))
    assert left == 0
    assert blocks >= 5 * ORDERS * 400 // BLOCK_BYTES
    lossy = Network(0.3, one_way_s=0.01, repeat_s=0.2)
    collected = [
        collect(transport, network, 5)
        for network in (Network(0.0), lossy)
        for transport in (UDP, ANSWERED, TLS)
    ]
    costs = [measure(protocol, GROUP, SEED) for protocol in COMPARED]
    study = study_of([few, many], collected, costs)
    assert len(study.claims) == 2
    assert all(len(row) == len(table.head) for table in study.tables for row in table.rows)
    assert "Orders per second" in study.html


def evaluate(claim: str, study: Study) -> Finding:
    """Return the finding on the one claim whose name contains the given text."""
    (stated,) = (stated for stated in CLAIMS if claim in stated.claim)
    return stated.answer({"chains": study})


def test_child_chains_relieve_validators_of_many_communities(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Source: [SUN23], 3.1. Sizes and workload are ours, so a failure would refute nothing."""
    monkeypatch.setattr(chains, "OWN_RUNS", 1)
    few, many = simulate_slot(1), simulate_slot(8)
    study = Study("chains", "", "", [], {"rounds": [asdict(few), asdict(many)]})
    relief = evaluate("reduce the pressure", study)
    assert relief.verdict is Verdict.SHAPE
    assert relief.control_result.endswith("(fails the test)")
    assert evaluate("stays constant", study).verdict is Verdict.UNKNOWN
    overloaded = replace(many, master=many.one)
    study = replace(study, numbers={"rounds": [asdict(few), asdict(overloaded)]})
    assert evaluate("reduce the pressure", study).verdict is Verdict.UNKNOWN


def test_nodes_in_reserve_spare_messages_and_blocks_come_within_a_second() -> None:
    """Properties of our versions of both protocols. [SUN23], 3.2, measures neither."""
    pbft, improved, _, agents = (measure(protocol, GROUP, SEED) for protocol in COMPARED)
    assert improved.messages < 0.7 * pbft.messages
    assert agents.everywhere_ms < 1000


def test_udp_is_shorter_than_tls_while_nothing_is_lost() -> None:
    """Source: [SUN23], 3.1, on the network layer."""
    datagram, tls = (collect(way, Network(0.0), READINGS) for way in (UDP, TLS))
    assert (datagram.packets, datagram.missing, tls.missing) == (1, 0, 0)
    assert tls.sent_bytes > 4 * datagram.sent_bytes
    # UDP takes one one-way delay. TLS takes five: two to connect and three to deliver the reading.
    assert datagram.median_ms >= 10
    assert tls.median_ms >= 50


@pytest.mark.parametrize(("way", "arrives"), [(UDP, False), (ANSWERED, True), (TLS, True)])
def test_only_unacknowledged_datagrams_lose_readings(way: str, arrives: bool) -> None:
    result = collect(way, Network(0.3), READINGS)
    assert (result.missing == 0) is arrives
    assert collect(way, Network(0.3), READINGS).missing == result.missing
