"""Pages of a run with bilateral contracts show the right shares, amounts and reasons.

Method: ann sells ben 800 Wh and gives 500; ben pays nothing for the rest and gets damages.
"""

import dataclasses
import re

import msgspec
import pytest
from tests.unit.simulation.reports.pages import Page, parse_report, plain

from gridpact.core.model import (
    Bill,
    BillLine,
    CreditNote,
    CreditResult,
    LineKind,
    RoundScores,
    RunResult,
)
from gridpact.markets.bilateral.outcome import BilateralOutcome, PublishedOffer, SignedContract
from gridpact.simulation.reports.commands import checking_commands
from gridpact.simulation.reports.erasure import file_names, write_without
from gridpact.simulation.reports.export.bill_columns import BILLS, MEMBERS
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.member.page import MemberPages

DAY, START_S = "2016-06-09", 1_465_423_200
TRADE = f"local.{START_S}.0"
LOSS_NANO = 27_000_000
"""300 Wh at 0.09."""


def note(participant: str, *lines: BillLine) -> CreditResult:
    change_nano = sum(line.amount_nano for line in lines)
    change = Bill(change_nano, 0, 0, 0, 0, 0, change_nano, 0, 0, 0, 0, len(lines), [])
    return CreditResult(participant, DAY, CreditNote(b"\0" * 32, 0, change), lines)


def damages(sign: int) -> BillLine:
    return BillLine(START_S, LineKind.DAMAGES, 0, TRADE, 300, 180_000, sign * LOSS_NANO)


@pytest.fixture
def deals_run(trading_run: RunResult) -> RunResult:
    """One contract for 800 Wh, of which the seller delivered 500 Wh."""
    ann, ben = trading_run.bills
    sale = BillLine(START_S, LineKind.SALE, 0, TRADE, 500, 380_000, 95_000_000)
    purchase = BillLine(START_S, LineKind.PURCHASE, 0, TRADE, 500, 380_000, -95_000_000)
    fine = BillLine(START_S, LineKind.FINE, 0, f"local.{DAY}", 0, 0, -2_700_000)
    points = {"ann": 0, "ben": 100_000_000}
    scores = {"ann": 12_200_000, "ben": 45_600_000}
    return dataclasses.replace(
        trading_run,
        scenario=dataclasses.replace(trading_run.scenario, mechanism="bilateral"),
        own=BilateralOutcome(
            (SignedContract("ann", "ben", START_S, 1, 800, 190_000, START_S),),
            (PublishedOffer("ann", START_S, 1, 1_000, 190_000),),
        ),
        bills=(
            dataclasses.replace(ann, lines=(sale,)),
            dataclasses.replace(ben, lines=(purchase,)),
        ),
        credits=(note("ann", damages(-1), fine), note("ben", damages(1))),
        scores=(RoundScores(DAY, points, scores, {"ann": 22, "ben": 29}),),
        engine="pbft",
    )


def member_text(result: RunResult, participant: str) -> str:
    page = Page()
    page.feed(MemberPages(result).page(participant))
    page.close()
    return plain(page.all("html")[0].text).replace("\N{MINUS SIGN}", "-")


def test_each_contract_counts_once_in_the_undelivered_energy(deals_run: RunResult) -> None:
    facts = {name: plain(text) for name, text in market_report(deals_run).facts().items()}
    assert facts["Contracts"] == (
        "1 contract over 0.800 kWh; 37.5 % of it was not delivered, for which members paid "
        "0.0297 EUR of damages and fines"
    )
    assert "80.0 % of their energy was contracted" in facts["Offers"]


def test_curtailment_is_not_a_breach_of_contract(deals_run: RunResult) -> None:
    first, *others = deals_run.slots
    state = msgspec.structs.replace(first.state, curtailed_wh=300)
    slots = (dataclasses.replace(first, state=state), *others)
    facts = market_report(dataclasses.replace(deals_run, slots=slots)).facts()
    assert "; 0.0 % of it" in plain(facts["Contracts"])


def test_a_member_sees_its_contracts_and_why_it_pays(deals_run: RunResult) -> None:
    ann = member_text(deals_run, "ann")
    assert "Damages and fines are included: contracts that you or others did not fulfil" in ann
    assert "0.0297 EUR against you" in ann
    assert "that arrived after" not in ann
    match = re.search(r"Your contracts.*?Damages and fines\S+", ann)
    assert match is not None
    assert match[0] == (
        "Your contractsWithAgreedkWhDeliveredkWhPaymentEURDamagesEUR"
        "benyou sold0.800.50+0.0950-0.0270"
        "Damages-0.0270Your additional fines-0.0027Damages and fines-0.0297You"
    )
    assert "your credit is 0.0 of 100 points" in ann
    assert "is 12.2 of 100 points; it determines your voting weight" in ann
    ben = member_text(deals_run, "ben")
    assert "annyou bought0.800.50-0.0950+0.0270" in ben
    assert "12.2" not in ben, "a member's score is its own"
    assert "0.0027" not in ben, "and so is its fine"


def test_late_readings_and_damages_are_told_apart(deals_run: RunResult) -> None:
    late = BillLine(START_S, LineKind.GRID_IMPORT, 1, "ben.meter/v2", 50, 600_000, -15_000_000)
    notes = (deals_run.credits[0], note("ben", damages(1), late))
    ben = member_text(dataclasses.replace(deals_run, credits=notes), "ben")
    assert "that arrived after the bill was issued" in ben
    assert "0.0150 EUR against you" in ben
    assert "0.0270 EUR in your favour" in ben


def test_an_erased_member_is_removed_from_other_members_pages(
    deals_run: RunResult, tmp_path
) -> None:
    page = tmp_path / "members" / "ben.html"
    page.parent.mkdir()
    page.write_text(MemberPages(deals_run).page("ben"), "utf-8")
    assert file_names(page, "ann")
    assert not file_names(page, "0")
    assert write_without(page, "ann")
    assert not file_names(page, "ann")
    left = page.read_text("utf-8")
    assert "ann" not in re.sub("(?i)cannot|planned", "", left)
    assert "Your contracts" in left


def test_damages_are_no_lost_deposits(deals_run: RunResult) -> None:
    (whole, _), (bill, _) = (
        [
            {column.name: column.read(row) for column in table.columns}
            for row in table.rows(deals_run)
        ]
        for table in (MEMBERS, BILLS)
    )
    assert (whole["lost_deposits_nano"], whole["penalties_nano"]) == (0, -LOSS_NANO - 2_700_000)
    assert (bill["lost_deposits_nano"], bill["penalties_nano"]) == (0, -LOSS_NANO - 2_700_000)


def test_the_proof_command_covers_the_corrected_amount(deals_run: RunResult) -> None:
    _, prove, _ = checking_commands(deals_run)
    assert f"--state credit/ann/{DAY}" in prove.line


def test_the_table_of_conduct_has_credit_and_score(deals_run: RunResult) -> None:
    text = plain(parse_report(deals_run).all("section", id="penalties")[0].text)
    assert "CreditpointsScorepoints" in text
    assert "0.012.2" in text
    assert "100.045.6" in text


def test_weights_follow_the_whole_score(deals_run: RunResult) -> None:
    two_days = dataclasses.replace(deals_run, scores=(*deals_run.scores, *deals_run.scores))
    text = plain(parse_report(two_days).all("section", id="weights")[0].text)
    assert "A higher score then gives more voting weight" in text
