"""`market clear bilateral` and `run --market bilateral`, as a user calls them."""

import csv
import json
import shlex
import sqlite3
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest
from tests.support.bilateral_harness import DealBench, contract_offer, genesis_of_deals
from tests.support.ledger_harness import Bench
from tests.unit.apps.cli.small_run import SCENARIO, CommandResult, call, write_scenario

from gridpact.core.model import Side
from gridpact.ledger.app.application import BlockResult, Candidate, UndecodableTransaction
from gridpact.ledger.kernel.blocks import Proposal
from gridpact.node import LedgerStore, SimulatedKeys

CONTRACTS = """\
start,seller,buyer,energy_kwh,price
2024-06-01 12:00,sol,bea,10,0.55
"""
METERS = """\
start,meter,import_kwh,export_kwh
2024-06-01 12:00,sol,,8
2024-06-01 12:00,bea,10,
"""
HEADER = METERS.splitlines(keepends=True)[0]
PAPER = ("--retail", 0.75, "--feed-in", 0.4, "--network-fee", 0.04)


def settle_files(
    folder: Path, *options: object, contracts: str = CONTRACTS, meters: str = METERS
) -> CommandResult:
    """Settle two files."""
    paths = folder / "contracts.csv", folder / "meters.csv"
    for path, text in zip(paths, (contracts, meters), strict=True):
        path.write_text(text, encoding="utf-8")
    return call("market", "clear", "bilateral", paths[0], "--readings", paths[1], *PAPER, *options)


def totals(done: CommandResult) -> dict[str, int]:
    """Return each member's net total in nano."""
    assert done.code == 0, done.err
    return {name: sums["total_nano"] for name, sums in done.json["members"].items()}


def test_the_worked_example_of_a_file(tmp_path: Path) -> None:
    out = tmp_path / "settled.csv"
    done = settle_files(tmp_path, "-o", out, "--json")
    assert done.code == 0, done.err
    assert done.json["members"] == {
        "bea": {
            "total_nano": -5_900_000_000,
            "damages_nano": 320_000_000,
            "fines_nano": 0,
            "fine_shares_nano": 0,
            "credit_micro": 100_000_000,
        },
        "sol": {
            "total_nano": 4_080_000_000,
            "damages_nano": -320_000_000,
            "fines_nano": 0,
            "fine_shares_nano": 0,
            "credit_micro": 100_000_000,
        },
    }
    (row,) = csv.DictReader(out.read_text().splitlines())
    assert row["delivered_wh"] == "8000"
    assert row["seller_damages_nano"] == "-320000000"
    assert row["buyer_damages_nano"] == "320000000"
    assert (row["seller_fine_nano"], row["buyer_fine_nano"]) == ("0", "0")

    # Only a shortfall of more than a quarter is fined.
    settle_files(tmp_path, "-o", out, meters=METERS.replace("sol,,8", "sol,,7"))
    (row,) = csv.DictReader(out.read_text().splitlines())
    assert (row["seller_fine_nano"], row["buyer_fine_nano"]) == ("-48000000", "0")


@pytest.mark.parametrize("penalties", ["ours", "paper"])
def test_damages_and_fines_of_contracts_add_up_to_those_of_members(
    tmp_path: Path, penalties: str
) -> None:
    days = [f"2024-06-{day:02} {hour}:00" for day in (1, 2, 3) for hour in (11, 12)]
    contracts, meters = CONTRACTS.splitlines(keepends=True)[0], HEADER
    for place, start in enumerate(days):
        contracts += f"{start},sol,bea,3,0.55\n{start},sol,cem,5,0.6\n{start},dan,cem,2,0.5\n"
        meters += f"{start},sol,,{8 - place}\n{start},bea,{place},\n"
        meters += f"{start},cem,{9 - place},\n{start},dan,,2\n"
    out = tmp_path / "settled.csv"
    done = settle_files(
        tmp_path, "-o", out, "--json", "--penalties", penalties, contracts=contracts, meters=meters
    )
    sums: Counter[tuple[str, str]] = Counter()
    for row in csv.DictReader(out.read_text().splitlines()):
        for side in ("seller", "buyer"):
            for kind in ("damages", "fine"):
                sums[row[side], kind] += int(row[f"{side}_{kind}_nano"])
    assert len(totals(done)) == 4
    for name, member_totals in done.json["members"].items():
        assert (sums[name, "damages"], sums[name, "fine"]) == (
            member_totals["damages_nano"],
            member_totals["fines_nano"],
        )
    assert any(sums[name, "fine"] for name in totals(done))


def test_tariffs_that_leave_no_room_for_a_price_are_named(tmp_path: Path) -> None:
    def refusal(*tariffs: object) -> str:
        done = settle_files(tmp_path, *tariffs)
        assert done.code == 2
        return done.err

    assert "--feed-in: 0.75 is not below --retail 0.4" in refusal(
        "--retail", 0.4, "--feed-in", 0.75
    )
    assert "--network-fee: 0.35 plus the feed-in tariff" in refusal("--network-fee", 0.35)


def test_the_papers_rules_fine_nobody_without_credit(tmp_path: Path) -> None:
    done = settle_files(tmp_path, "--penalties", "paper", "--json")
    assert done.json["members"]["sol"]["fines_nano"] == 0


@pytest.mark.parametrize(
    ("contracts", "meters", "told"),
    [
        (
            CONTRACTS.replace("bea", "sol"),
            METERS,
            "contracts.csv:2: has seller 'sol' and buyer 'sol'",
        ),
        (CONTRACTS.replace("0.55", "0.71"), METERS, "'0.71' is not allowed; allowed: 0.400001 to"),
        (CONTRACTS.replace(",10,", ",-1,"), METERS, "energy_kwh '-1' is not allowed"),
        (CONTRACTS.replace("price", "cost"), METERS, "has no column 'price_micro_per_kwh' or"),
        (
            CONTRACTS,
            METERS.replace("bea", "cem"),
            "contracts.csv:2: no member is called 'bea' in meters.csv",
        ),
        (CONTRACTS, METERS + METERS.splitlines()[1], "sol has 2024-06-01 12:00 twice"),
        (CONTRACTS, METERS.replace(",,8", ",,"), "contracts.csv:2: sol sells, and has no export"),
        (CONTRACTS, METERS.replace(",10,", ",,10"), "bea buys, and has no import reading"),
        (
            CONTRACTS + CONTRACTS.splitlines()[1],
            METERS,
            "contracts.csv:3: duplicates line 2; remove one of them",
        ),
        (
            CONTRACTS.replace("bea", "baeckerei"),
            METERS.replace("bea", "bäckerei"),
            "no member is called 'baeckerei' in meters.csv; did you mean 'bäckerei'?",
        ),
        (
            "contracts of June;;;;\n" + CONTRACTS.replace("price", "cost").replace(",", ";"),
            METERS,
            (
                "has no column 'price_micro_per_kwh' or 'price' or 'price_per_kwh'; "
                "add it to the header in line 2"
            ),
        ),
        (
            CONTRACTS,
            "start,bea,sol\n2024-06-01 12:00,10,8\n",
            "interval and meter, with the columns start, meter, import_kwh, export_kwh",
        ),
    ],
)
def test_what_is_wrong_is_named_with_its_line(
    tmp_path: Path, contracts: str, meters: str, told: str
) -> None:
    done = settle_files(tmp_path, contracts=contracts, meters=meters)
    assert done.code == 2
    assert told in done.err


def quarters(*energies_kwh: float, hour: int = 12) -> str:
    """Write readings of an hour from its first quarter on: as much sold as bought in each."""
    return "".join(
        f"2024-06-01 {hour}:{15 * place:02},{of_meter}\n"
        for place, kwh in enumerate(energies_kwh)
        for of_meter in (f"sol,,{kwh}", f"bea,{kwh},")
    )


FOUR_KWH = CONTRACTS.replace(",10,", ",4,")
KEPT = {"sol": 2_200_000_000, "bea": -2_360_000_000}
"""4 kWh at 0.55, and 0.04 for the lines."""


def test_quarter_hours_are_added_up_to_the_hour_of_a_contract(tmp_path: Path) -> None:
    meters = HEADER + quarters(1, 0, 1, 2)
    done = settle_files(
        tmp_path, "--contract-minutes", 60, "--json", contracts=FOUR_KWH, meters=meters
    )
    assert totals(done) == KEPT
    assert done.json["readings_per_contract"] == 4


def test_starts_prove_only_that_contracts_are_as_short_as_readings(tmp_path: Path) -> None:
    contracts = FOUR_KWH + FOUR_KWH.splitlines()[1].replace("12:00", "13:00")
    meters = HEADER + quarters(1, 1, 1, 1) + quarters(0, 0, 0, 4, hour=13)
    assert settle_files(tmp_path, contracts=contracts, meters=meters).code == 2
    contracts = contracts.replace("13:00", "12:15")
    done = settle_files(tmp_path, "--json", contracts=contracts, meters=HEADER + quarters(4, 4))
    assert totals(done) == {name: 2 * amount for name, amount in KEPT.items()}


@pytest.mark.parametrize(
    ("start", "meters", "options", "told"),
    [
        ("12:00", quarters(1, 1, 1, 1), (), "could be 15 minutes, like the readings, or 60"),
        ("12:00", quarters(1, 1, 1), ("--contract-minutes", 60), "sol lacks readings for part"),
        ("12:00", quarters(1, 1, 1, 1), ("--contract-minutes", 20), "20 is not a multiple of"),
        (
            "12:10",
            quarters(1, 1, 1, 1),
            (),
            "12:10, in the middle of a reading of 15",
        ),
        (
            "12:15",
            quarters(4) + quarters(4, hour=13),
            (),
            "middle of a reading of 60 minutes",
        ),
    ],
)
def test_lengths_that_do_not_fit_are_refused(
    tmp_path: Path, start: str, meters: str, options: tuple[object, ...], told: str
) -> None:
    contracts = FOUR_KWH.replace("12:00", start)
    done = settle_files(tmp_path, *options, contracts=contracts, meters=HEADER + meters)
    assert done.code == 2
    assert told in done.err


def test_two_contracts_with_the_same_terms_have_numbers(tmp_path: Path) -> None:
    row = CONTRACTS.splitlines()[1].replace(",10,", ",2,")
    contracts = f"start,seller,buyer,energy_kwh,price,number\n{row},1\n{row},2\n"
    meters = METERS.replace("10", "4").replace(",8", ",4")
    assert totals(settle_files(tmp_path, "--json", contracts=contracts, meters=meters)) == KEPT


def test_a_table_may_come_from_a_spreadsheet(tmp_path: Path) -> None:
    contracts = f"{CONTRACTS}\n,,,,\n,,,,\n".replace("start,seller", "Start,SELLER")
    meters = f"{METERS},,,\n".replace("meter,import_kwh", "Meter,Import_kWh")
    done = settle_files(tmp_path, "--json", contracts=contracts, meters=meters)
    assert totals(done) == totals(settle_files(tmp_path, "--json"))


def test_only_the_doubled_and_the_missing_hour_need_an_offset(tmp_path: Path) -> None:
    def on(day: str, time: str) -> CommandResult:
        texts = [text.replace("2024-06-01 12:00", f"{day} {time}") for text in (CONTRACTS, METERS)]
        zone = ("--time-zone", "Europe/Vienna", "--json")
        return settle_files(tmp_path, *zone, contracts=texts[0], meters=texts[1])

    for day in ("2024-10-27", "2024-03-31"):
        assert totals(on(day, "12:00")) == totals(settle_files(tmp_path, "--json"))
    assert "write 2024-10-27T02:00+02:00 or 2024-10-27T02:00+01:00" in on("2024-10-27", "02:00").err
    assert on("2024-10-27", "02:00+01:00").code == 0
    assert "a clock change skips it" in on("2024-03-31", "02:00").err


class WrittenDeals(DealBench):
    """A chain of contracts that goes to disk."""

    def __init__(self, folder: Path) -> None:
        genesis = genesis_of_deals(SimulatedKeys(7))
        self.store = LedgerStore.create(folder, genesis)
        self.store.save_initial(dict(Bench(genesis).application.state.entries))
        super().__init__(slots=2)

    def _execute(
        self, proposal: Proposal, candidates: list[Candidate | UndecodableTransaction]
    ) -> BlockResult:
        result = super()._execute(proposal, candidates)
        self.store.save_block(proposal, candidates, result)
        return result


def test_open_offers_are_listed_the_best_price_first(tmp_path: Path) -> None:
    bench = WrittenDeals(tmp_path / "ledger")
    assert call("ledger", "offers", tmp_path).out == "there are no open offers\n"
    bench.accept(contract_offer(bench, "sol", 3_000, slots=2))
    bench.accept(contract_offer(bench, "bea", 1_500, side=Side.BID, price=500_000))
    bench.accept(contract_offer(bench, "bea", 2_000, price=450_000))
    bench.store.close()
    done = call("ledger", "offers", tmp_path, "--time-zone", "Europe/Vienna")
    assert done.code == 0, done.err
    assert [line.split()[2:] for line in done.out.splitlines()[1:]] == [
        ["1", "bea", "buy", "1.5", "0.50"],
        ["1", "bea", "sell", "2.0", "0.45"],
        ["2", "sol", "sell", "3.0", "0.55"],
    ]
    report = call("ledger", "offers", tmp_path, "--json").json
    assert (report["currency"], [offer["nonce"] for offer in report["offers"]]) == (
        "EUR",
        [1, 2, 1],
    )
    assert "--time-zone" in call("ledger", "offers", tmp_path, "--time-zone", "Mars").err


def check_corrected_bill_proof(run: Path, folder: Path) -> None:
    """The proof of a bill changed by damages points to its credit note, which is provable."""
    proof = folder / "bill.proof"
    proved = call("ledger", "prove", run / "ledger", "--bill", "home-1", "-o", proof).out
    _, check, changed, command = proved.splitlines()
    assert "but a credit note has since changed it: " in changed
    due = changed.rpartition(" changed it: ")[2]
    root = check.split("--root ")[1].split()[0]
    issued = call("verify", proof, "--root", root).out
    assert "bill of home-1 for 2024-03-09 as issued:" in issued
    assert due not in issued
    assert "a credit note may have changed it since" in issued
    words = shlex.split(command.partition("gridpact ")[2])
    assert call(*words).code == 0
    corrected = call("verify", words[-1], "--root", root).out
    assert f"corrected bill of home-1 for 2024-03-09: {due}\n" in corrected
    assert "  Damages, fines " in corrected
    assert "Lost deposits" not in corrected


def test_two_days_are_traded_by_members_whose_votes_follow_their_conduct(tmp_path: Path) -> None:
    text = SCENARIO.replace("2024-03-09", "2024-03-08\ndays = 2")
    text += '[market]\nmechanism = "bilateral"\nvoting = "scores"\nhandling_fee = 0.001\n'
    path, out = write_scenario(tmp_path, text, homes=6), tmp_path / "out"
    done = call("run", path, "--out", out, "--json")
    assert done.code == 0, done.err
    report = done.json
    assert (report["money_residual_nano"], set(report["receipts"])) == (0, {"ACCEPTED"})
    assert report["contracts"] > 0
    assert 0 < report["offers"] < report["contracts"]
    members = report["members"].values()
    assert sum(row["damages_paid_nano"] - row["damages_received_nano"] for row in members) == 0
    assert any(row["missing_wh"] for row in members)
    assert report["weights"]
    page = (out / "report.html").read_text("utf-8")
    assert "Defaults and penalties" in page
    assert "Offers and their outcomes" in page
    assert call("ledger", "audit", out / "ledger").code == 0
    check_corrected_bill_proof(out, tmp_path)
    done = call("ledger", "export", "home-4", out / "ledger", "-o", tmp_path / "home-4.json")
    assert done.code == 0, done.err
    personal = json.loads((tmp_path / "home-4.json").read_text("utf-8"))
    assert [row["key"] for row in personal["scores"]] == ["score/home-4/local"]
    done = call("ledger", "forget", "home-4", out / "ledger", "--seed", 7)
    assert done.code == 0, done.err
    with closing(sqlite3.connect(out / "ledger" / "ledger.sqlite")) as store, store:
        payloads = [sealed for (sealed,) in store.execute("SELECT sealed FROM private_payloads")]
    assert payloads
    assert not any(b"home-4" in sealed for sealed in payloads), "others' contracts name it"
    assert call("ledger", "audit", out / "ledger").code == 0


def test_members_whose_plants_are_registered_stay_within_them(tmp_path: Path) -> None:
    text = SCENARIO + '[market]\nmechanism = "bilateral"\n'
    path, out = write_scenario(tmp_path, text, homes=6), tmp_path / "out"
    done = call("run", path, "--certificates", "granular", "--out", out, "--json")
    assert done.code == 0, done.err
    report = done.json
    assert (report["remarks"], set(report["receipts"])) == ([], {"ACCEPTED"})
    assert report["contracts"] > 0
    assert report["certificates"]["retired"] > 0
