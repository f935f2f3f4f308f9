"""The witness's files and its duty, on a consortium whose office imports the same files."""

import json
import shutil
from datetime import UTC, datetime, timedelta

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.ended_days import end_period
from tests.support.erasure_cases import find_files
from tests.support.exchange_report import ALLOCATED, GIVEN, SURPLUS, TAKEN, write_report
from tests.support.mailbox_cases import OPERATOR, MemoryFolder, build_mail
from tests.support.node_runs import advance
from tests.support.operator_messages import (
    consumption_record,
    invent_day,
    list_deliveries,
    sdat_e66,
)
from tests.support.partner_copies import TABLE
from tests.support.trading_community import admit, day, run
from tests.support.trading_invoices import MILL, write_day
from tests.support.witnessed_office import WITNESS, Witnessed, found_witnessed
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import KEY, LEDGER, MARKET, Task
from gridpact.community.witness import worker
from gridpact.community.witness.diagnosis import check_witness
from gridpact.community.witness.duty import WitnessRoster
from gridpact.community.witness.store import open_store
from gridpact.ledger.accounts.erasures import NameErasure
from gridpact.ledger.days.checks import Reason, Status, list_checks
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.privacy.eraser import ERASED
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.duty import Context, Request
from gridpact.operations.erasures import confirm_erasures
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import read_ledger

POINTS = {ADA: False, SUN: True, BEN: False, MILL: True}
CONFIRMED = dict.fromkeys(("m1", "m2", "m3", "m4"), Status.CONFIRMED)
WAITING = dict.fromkeys(CONFIRMED, Status.WAITING)
SENT = datetime(2026, 12, 1, 3, tzinfo=UTC)
HYDRO = ADA[:-1] + "9"


class Consortium(Witnessed):
    """A consortium whose witness keeps running between the calls of `check`."""

    def __init__(self, parent):
        super().__init__(parent)
        self.parent, self.roster, self.failures = parent, WitnessRoster(self.witness), []

    def check(self, number=29):
        """Run the duties; return each member's status of a day, or the reason of its difference."""
        with read_ledger(self.office / LEDGER) as view:
            now_s = read_market_time_s(view)
        self.failures = advance(self.office, now_s, self.roster)
        office = self.open()
        checks = list_checks(office.view, MARKET, str(day(number)), office.entries.memberships)
        return {
            item.member: item.check.differences[0].reason.name
            if item.status == Status.DIFFERS
            else item.status
            for item in checks
        }

    def deliver(self, name, data):
        (self.witness / "inbox").mkdir(exist_ok=True)
        (path := self.witness / "inbox" / name).write_bytes(data)
        return path

    def deliver_day(self, number=29, sun=1.5):
        return self.deliver(f"{number}-{sun}.csv", write_day(self.parent, number, sun).read_bytes())

    def import_messages(self, messages):
        """Import messages in the office, and put them into the witness's inbox."""
        run("community", "import", self.office, *(self.deliver(*item) for item in messages))


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    parent = tmp_path_factory.mktemp("witness")
    found_witnessed(parent, "--term", "correction_days=1").trade(31)
    return parent


@pytest.fixture
def consortium(template, tmp_path):
    shutil.copytree(template, tmp_path, symlinks=True, dirs_exist_ok=True)
    return Consortium(tmp_path)


def add_plant(consortium):
    admit(consortium.office, f"{TABLE}Hydro;{HYDRO};Erzeugung;03.12.2026;;;;;\n")


def write_with_plant(parent, number=29):
    path = write_day(parent, number)
    header, *rows = path.read_text("utf-8").splitlines()
    path.write_text("\n".join([f"{header};{HYDRO}", *(f"{row};0,700" for row in rows)]), "utf-8")
    return path


def test_readings_and_their_corrections_are_confirmed(consortium):
    consortium.report(29)
    consortium.report(30)
    assert consortium.check() == WAITING
    first = consortium.deliver_day()
    assert consortium.check() == CONFIRMED
    assert consortium.check(30) == WAITING
    assert not first.exists()
    consortium.report(29, sun=1.7)
    assert consortium.check() == CONFIRMED | {"m2": Reason.DIFFERENT.name}
    consortium.deliver_day(sun=1.7)
    assert consortium.check() == CONFIRMED
    consortium.deliver_day()  # The first file again must not undo its correction.
    assert consortium.check() == CONFIRMED
    consortium.report(29, options=["--accept=readings_replaced"])
    assert consortium.check() == CONFIRMED | {"m2": Reason.DIFFERENT.name}
    assert consortium.failures == []


def test_only_changed_days_are_compared_again(consortium, monkeypatch):
    for number in (29, 30):
        consortium.report(number)
        consortium.deliver_day(number)
    consortium.check()
    compared, compare = [], worker.list_statements
    monkeypatch.setattr(
        worker, "list_statements", lambda *args: compared.append(args[1]) or compare(*args)
    )
    consortium.report(30, sun=1.7)
    consortium.trade(31, 3)
    consortium.check()
    assert compared == [str(day(30))]


def test_an_invented_producer_is_not_in_the_files(consortium):
    consortium.report(29)
    consortium.deliver_day()
    add_plant(consortium)
    assert consortium.check() == CONFIRMED | {"m5": Reason.NOT_ON_LEDGER.name}
    run("community", "import", consortium.office, write_with_plant(consortium.parent))
    assert consortium.check() == CONFIRMED | {"m5": Reason.NOT_IN_FILES.name}


def test_a_later_member_is_confirmed_from_an_earlier_file(consortium):
    path = write_with_plant(consortium.parent)
    assert call("community", "import", consortium.witness, path, "--strict").code
    result = json.loads(run("community", "import", consortium.witness, path, "--json"))
    assert (result["days"], result["points"], len(result["warnings"])) == (["2026-11-29"], 4, 1)
    consortium.check()
    add_plant(consortium)
    run("community", "import", consortium.office, path)
    assert consortium.check() == CONFIRMED | {"m5": Status.CONFIRMED}


def test_a_dry_run_and_another_partner_store_nothing(consortium):
    consortium.report(29)
    path = write_day(consortium.parent, 29)
    run("community", "import", consortium.witness, path, "--dry-run")
    assert call("community", "import", consortium.third, path).code
    assert consortium.check() == WAITING
    assert not (consortium.third / "witness").exists()


def test_no_difference_is_stated_while_a_file_is_arriving(consortium, monkeypatch):
    consortium.report(29, sun=1.7)
    consortium.deliver_day()
    arriving = consortium.deliver("rest.csv", b"")
    with monkeypatch.context() as patch:
        patch.setattr(worker, "is_complete", lambda state, *_: state.size > 0)
        assert consortium.check() == CONFIRMED | {"m2": Status.WAITING}
    arriving.unlink()
    assert consortium.check() == CONFIRMED | {"m2": Reason.DIFFERENT.name}


def test_a_question_about_a_format_is_answered_once(consortium):
    def deliver(sun_wh):
        rows = [f"{day(29)} {hour:02}:00,12,{sun_wh * (8 <= hour < 16)},13,0" for hour in range(24)]
        text = "\n".join([",".join(["start", *POINTS]), *rows])
        return consortium.deliver(f"{sun_wh}.csv", text.encode())

    first = deliver(18)
    consortium.check()
    run("community", "import", consortium.office, deliver(19), "--set", "unit=wh")
    assert consortium.check() == WAITING
    assert [item.responsible for item in consortium.failures] == [WITNESS]
    assert [item.check for item in check_witness(consortium.witness)].count("witness_file") == 2
    run("community", "import", consortium.witness, first, "--set", "unit=wh")
    assert consortium.check() == CONFIRMED  # The correction is read too, and still comes later.
    assert (consortium.failures, list(first.parent.iterdir())) == ([], [])


def test_an_unreadable_file_is_held_until_it_is_deleted(consortium):
    consortium.report(29, sun=1.7)
    consortium.deliver_day()
    paths = [consortium.deliver(name, b"\x00 no table") for name in ("a.csv", "copy.csv")]
    assert consortium.check() == CONFIRMED | {"m2": Reason.DIFFERENT.name}
    assert [".csv" in item.what for item in consortium.failures] == [True]
    for path in paths:
        path.unlink()
    consortium.check()
    assert consortium.failures == []


def test_messages_are_merged_in_any_order_and_can_be_cancelled(consortium):
    consortium.import_messages(list_deliveries(POINTS, [day(29), day(30)], seed=3))
    assert consortium.check(29) == consortium.check(30) == CONFIRMED
    values = invent_day(ADA, day(29))
    cancellation = sdat_e66(ADA, values, SENT).replace(b"<Status>9", b"<Status>1")
    consortium.deliver("cancellation.xml", cancellation)
    assert consortium.check() == CONFIRMED | {"m1": Reason.NOT_IN_FILES.name}
    assert consortium.check(30) == CONFIRMED
    consortium.deliver("new.xml", sdat_e66(ADA, values, SENT + timedelta(hours=1)))
    assert consortium.check() == CONFIRMED
    assert consortium.failures == []


def test_the_office_cannot_leave_out_a_stated_allocation(consortium):
    def write(*, is_stated):
        for point, feeds_in in POINTS.items():
            values = invent_day(point, day(29), feeds_in=feeds_in)
            shared = dict.fromkeys(values, 0) if is_stated else None
            data = consumption_record(point, values, SENT, feeds_in=feeds_in, shared=shared)
            yield f"{point}-{is_stated}.xml", data

    consortium.import_messages(write(is_stated=False))
    assert consortium.check() == CONFIRMED
    for item in write(is_stated=True):
        consortium.deliver(*item)
    assert set(consortium.check().values()) == {Reason.DIFFERENT.name}
    consortium.import_messages(write(is_stated=True))
    assert consortium.check() == CONFIRMED


def test_a_report_of_the_grid_operator_is_confirmed(consortium):
    columns = {
        (point, "", code): [kwh] * 96
        for point, feeds_in in POINTS.items()
        for code, kwh in zip(
            (GIVEN, SURPLUS) if feeds_in else (TAKEN, ALLOCATED), (0.4, 0.2), strict=True
        )
    }
    path = write_report(consortium.parent / "report.xlsx", columns, datetime(2026, 11, 29))  # noqa: DTZ001
    run("community", "import", consortium.office, path)
    consortium.deliver(path.name, path.read_bytes())
    assert consortium.check() == CONFIRMED


def test_files_come_from_the_mailbox(consortium, monkeypatch):
    consortium.report(29)
    mail = build_mail(("day.csv", write_day(consortium.parent, 29).read_bytes()))
    remote, settings = MemoryFolder(monkeypatch, mail), consortium.witness / "mailbox.toml"
    monkeypatch.setenv("GRIDPACT_MAILBOX_PASSWORD", "secret")
    settings.write_text('server = "imap.example.org"\n')
    assert consortium.check() == WAITING
    assert len(consortium.failures) == 1
    settings.write_text(f'server = "imap.example.org"\nuser = "w"\nsenders = ["{OPERATOR}"]\n')
    assert consortium.check() == CONFIRMED
    assert (remote.passwords, consortium.failures) == (["secret"], [])


def test_a_proposal_activates_the_duty_and_files_wait_for_the_key(consortium):
    consortium.witness = consortium.third
    consortium.roster = WitnessRoster(consortium.third)
    consortium.report(29)
    consortium.deliver_day()
    assert consortium.check() == WAITING
    assert not (consortium.third / "witness").exists()
    consortium.adopt("--witness", "validator-3")
    assert consortium.check() == WAITING
    assert len(consortium.failures) == 1
    consortium.trade(31, 1)  # The office's node sends the key.
    assert consortium.check() == CONFIRMED


def test_the_values_of_ended_days_are_deleted(consortium):
    for number in (20, 29, 30, 31):
        consortium.deliver_day(number)
    consortium.report(29)
    consortium.report(30)
    consortium.check()
    consortium.catch_up(34, 1)
    run("community", "close", consortium.office, "2026-11")
    consortium.check()
    end_period(consortium.office, "2026-11")
    consortium.check()
    with open_store(consortium.witness) as store:
        assert list(store.read_revisions()) == [str(day(31))]
        assert store.read_values(str(day(29))) == []


def test_an_erasure_is_confirmed_once_the_witness_has_nothing_of_the_member(consortium):
    def is_confirmed():
        with read_ledger(consortium.office / LEDGER) as view:
            context = Context(view, view.genesis.markets[0], WITNESS, 0)
            steps = confirm_erasures(consortium.witness, context)
            return any(isinstance(step, Request) for step in steps)

    def find_traces():
        return find_files(consortium.witness / "witness", [HYDRO.encode()])

    admit(consortium.office, f"{TABLE}Hydro;{HYDRO};Erzeugung;20.11.2026;;;;;\n")
    run("community", "import", consortium.witness, write_with_plant(consortium.parent))
    assert find_traces() == ["formats/confirmed-1.toml", "values.sqlite"]
    held = consortium.deliver("held.csv", HYDRO.encode())
    run("community", "forget", consortium.office, "Hydro", "--accept", "erasure_final")
    request = Task(Kind.REQUEST_ERASURE, NameErasure("m5"), None, "erasure")
    consortium.open().write([request], unlock(consortium.office / KEY))
    (consortium.witness / LEDGER / ERASED).write_text('["m5"]')  # The validator's own part is done.
    consortium.check()
    assert not is_confirmed()
    held.unlink()
    consortium.report(29)
    assert consortium.check() == CONFIRMED
    assert is_confirmed()
    assert find_traces() == []
