"""A partner on real validators tells a community's invoices from those that its office forged.

The community moved onto validators some months ago, and its office has since billed four months.
CometBFT dates its blocks by the system's clock, so there the move is today, and these months lie
before it. Forgers therefore also bill a month that has not ended yet, with a later clock.
"""

import json
import shutil
from contextlib import closing, contextmanager, nullcontext
from datetime import UTC, datetime, timedelta
from unittest.mock import patch

from tests.support import community_folder as files
from tests.support.clock import clock_at
from tests.support.partner_check import format_query, read_claim
from tests.support.running_community import Processes
from tests.support.searches import cases
from tests.support.site_client import connect
from tests.support.trading_community import call, run

from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.billing.issuance import close
from gridpact.community.actions.members.registration import update
from gridpact.community.actions.succession.consortium import find_open_move
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.billing import commit_attachment
from gridpact.community.governance.notice_summaries import summarize_notices
from gridpact.community.office import LEDGER, Office
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.client import submission
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.engine.identity import COMETBFT, EMBEDDED
from gridpact.operations.view import read_ledger

OFFICE, SECOND, PARTNER, FOURTH = NAMES = "operator", "validator-2", "validator-3", "validator-4"
OK, REJECTED, UNCONFIRMED = 0, 1, 2
"""The exit codes of `verify`."""
ADA = "Ada Moser", "AT026000000001349870"
SUN = "Sun GmbH", "AT483200000012345864"
DAY = timedelta(1)


def write_table(first_day, consumer=ADA, producer=SUN):
    return (
        "Mitgliedsnummer;Name;IBAN;Zählpunkt;Richtung;von;Straße;PLZ;Ort\n"
        f"1;{';'.join(consumer)};{files.ADA};Verbrauch;{first_day};Weg 1;4020;Linz\n"
        f"2;{';'.join(producer)};{files.SUN};Erzeugung;{first_day};Weg 2;4020;Linz\n"
    )


def end_month(day, months=0):
    """Return the last day of the month that lies some months after that of a day."""
    year, month = divmod(12 * day.year + day.month + months, 12)
    return day.replace(year, month + 1, 1) - DAY


def invoice(folder, last_day, first_day=None):
    """Import a month or the given days, close the month, and return its PDFs."""
    first_day = first_day or last_day.replace(day=1)
    path = folder.parent / "readings.csv"
    # Counting in UTC gives a day with a change of the clocks its 23 or 25 hours.
    start = datetime(first_day.year, first_day.month, first_day.day, tzinfo=UTC) - DAY
    rows = ["meter,start,import_wh,export_wh"]
    zone = Office.open(folder).settings.zone
    for number in range(24 * ((last_day - first_day).days + 2)):
        hour = start + timedelta(hours=number)
        if first_day <= hour.astimezone(zone).date() <= last_day:
            rows.append(f"{files.ADA},{hour.isoformat()},1000,")
            rows.append(f"{files.SUN},{hour.isoformat()},,{2000 * (hour.hour in files.SUNNY)}")
    path.write_text("\n".join(rows) + "\n")
    run("community", "import", folder, path)
    run("community", "close", folder, f"{last_day:%Y-%m}")
    pdfs = sorted((folder / "documents" / f"{last_day:%Y-%m}").glob("*.pdf"))
    assert len(pdfs) == 2
    return pdfs


def copy_office(folder, parent):
    return shutil.copytree(folder, parent / "c", ignore=shutil.ignore_patterns("*.sock", ORIGIN))


@contextmanager
def write_alone(folder, engine):
    """Let the single computer's writer continue a validator's ledger, in the engine's name."""
    (folder / "node.json").unlink()
    with (
        patch.object(submission, "stored_engine", lambda _: EMBEDDED),
        patch.object(EmbeddedEngine, "name", engine),
        patch.object(commit_attachment, "_POLLS", 0),  # No validator will sign these blocks.
    ):
        yield


class Network:
    """The four validators onto which the community in `parent / "c"` moves."""

    def __init__(self, parent, processes, engine):
        self.processes = processes
        self.office = parent / "c"
        self.homes = {name: parent / "c-validators" / name for name in NAMES}
        self.homes[OFFICE] = self.office
        self.partner = self.homes[PARTNER]
        self.move("--local-validators", 4, "--engine", engine)
        for name, home in self.homes.items():
            processes.start(name, "node", home)
        self.wait_for_peers()
        self.move()

    def move(self, *options):
        run("community", "move", self.office, *options)

    def wait_for_peers(self):
        def is_ready():
            status = submission.read_peer_status(self.office)
            return status and status.is_well and len(status.connected) >= len(self.homes) - 1

        self.processes.wait_until(is_ready)

    def read(self, reader, name=PARTNER):
        with read_ledger(self.homes[name] / LEDGER) as view:
            return reader(view)

    def catch_up(self, name=PARTNER):
        """Wait until a validator has the office's last block."""
        genesis, height = self.read(lambda view: (view.genesis, view.store.height()), OFFICE)
        self.processes.wait_until(
            lambda: self.read(lambda v: v.genesis == genesis and v.store.height() >= height, name)
        )

    def approve(self, number):
        for name in (SECOND, PARTNER):
            self.catch_up(name)
            run("validator", "proposal", "approve", self.homes[name], number)
        self.processes.wait_until(
            lambda: (
                self.read(lambda v: len(v.value("proposals").proposals[-1].approvals), OFFICE) == 3
            )
        )

    def back_up(self, parent):
        """Copy the office's folder during a restart, after which all nodes have today's clock."""
        for name in self.homes:
            self.processes.stop(name)
        copy = copy_office(self.office, parent)
        for name in self.homes:
            self.processes.start(name)
        self.wait_for_peers()
        return copy

    def remove(self, name):
        self.processes.stop(name)  # Its process would end with an error once it is removed.
        made = json.loads(
            run("validator", "proposal", "new", self.office, "--remove", name, "--json")
        )
        self.approve(made["proposals"][0]["number"])
        self.processes.wait_until(
            lambda: name not in self.read(lambda v: get_seats(v.genesis, v).list_active())
        )
        del self.homes[name]

    def change_engine(self, engine):
        self.wait_for_peers()
        self.move("--engine", engine)
        self.approve(find_open_move(Office.open(self.office)).number)
        self.move()

    def list_identity_changes(self):
        self.catch_up()
        notices = self.read(summarize_notices)
        return [
            item.to_json()["changed_fields"]
            for item in notices
            if item.notice.kind == NoticeKind.CHANGED_IDENTITY
        ]

    def check(self, pdfs):
        """Return the distinct pairs of the partner's finding and the exit code of `verify`."""
        self.catch_up()
        results = set()
        site = open_site(self.partner)
        with closing(site.accounts), connect(site) as client:
            for pdf in pdfs:
                period = pdf.parent.name
                last_day = end_month(datetime.strptime(f"{period}Z", "%Y-%m%z").date())
                claim = read_claim(pdf)._replace(last_day=last_day)
                answer = client.get("/check/block", params=format_query(claim)).json()
                # Otherwise the page would accept a document without the proof of its recipient.
                assert answer["needs_recipient"] == (answer["finding"] == "confirmed")
                done = call("verify", pdf, "--validators", self.partner, "--json")
                if done.code == OK:
                    facts = json.loads(done.out)
                    assert facts["trusted"] == "ledger"
                    assert facts["recipient"]["status"] == "confirmed"
                results.add((answer["finding"], done.code))
        return results


def print_look_alike(parent, last_day):
    """Found a community with the same names, move it onto its own validators, and bill a day."""
    parent.mkdir()
    with clock_at(last_day + 3 * DAY), closing(Processes(parent)) as processes:
        files.new_office(parent, write_table(last_day))
        return invoice(Network(parent, processes, "pbft").office, last_day, last_day)


@cases(
    ("engine", "next_engine"),
    [("pbft", "weighted-raft")],
    [("weighted-raft", "pbft"), (COMETBFT, "pbft")],
)
def test_a_partner_confirms_only_honest_invoices(tmp_path, request, engine, next_engine):
    if engine == COMETBFT:
        request.getfixturevalue("cometbft")
    today = datetime.now(UTC).date()
    first, *months = (end_month(today - 3 * DAY, number) for number in range(-5, 0))
    future = end_month(today + 3 * DAY)
    confirmed = {("confirmed", OK)}
    too_old = {("before", UNCONFIRMED)}
    ended = {("ended-ledger", REJECTED)}

    look_alike = print_look_alike(tmp_path / "look-alike", future)
    with clock_at(first + 3 * DAY):
        folder = files.new_office(tmp_path, write_table(first)).folder
        before_move = invoice(folder, first, first)
    old_copy = copy_office(folder, tmp_path / "old")
    next_month = invoice(old_copy, months[0])
    with clock_at(future + 3 * DAY):
        last_day = months[0]
        while last_day < future:
            last_day = end_month(last_day, 1)
            from_old_copy = invoice(old_copy, last_day)

    with closing(Processes(tmp_path)) as processes:
        # The next month is over, but not invoiced, when the community moves.
        with nullcontext() if engine == COMETBFT else clock_at(months[0] + DAY):
            network = Network(tmp_path, processes, engine)
        backup = network.back_up(tmp_path / "backup")
        with write_alone(backup, engine):
            from_backup = invoice(backup, months[0])

        def check_others():
            assert network.check(before_move) == too_old
            assert network.check(next_month) == ended
            assert network.check(look_alike) == {("other-ledger", REJECTED)}
            assert network.check(from_old_copy) == ended
            assert network.check(from_backup) == {("other-block", REJECTED)}

        honest = invoice(folder, months[0])
        assert network.check(honest) == confirmed
        network.remove(FOURTH)
        honest += invoice(folder, months[1])
        assert network.check(honest) == confirmed
        check_others()
        assert network.list_identity_changes() == []

        # The office exchanges two members without telling the ledger. The block is genuine.
        exchanged = write_table(first, SUN, ADA)
        with patch.object(update, "record_identities"), patch.object(close, "record_identities"):
            files.join(Office.open(folder), exchanged)
            misaddressed = invoice(folder, months[2])
        assert network.list_identity_changes() == []
        assert network.check(misaddressed) == {("confirmed", REJECTED)}
        files.join(Office.open(folder), exchanged)
        changes = [{"m1": ["name", "iban"], "m2": ["name", "iban"]}]
        assert network.list_identity_changes() == changes

        network.change_engine(next_engine)
        honest += invoice(folder, months[3])
        assert network.check(honest) == confirmed
        check_others()
        assert network.check(misaddressed) == {("confirmed", REJECTED)}
        assert network.list_identity_changes() == changes
