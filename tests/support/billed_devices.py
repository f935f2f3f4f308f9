"""Devices of the members of `trading_invoices`, in a market that bills their readings."""

from tests.support.community_folder import SUNNY
from tests.support.node_runs import at
from tests.support.trading_community import day

from gridpact.community.ledger.trial import TrialState
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.community.trading.connections import name_meter
from gridpact.community.trading.meters import plan_meter_key
from gridpact.core.model import Quality, Verdict
from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.rules.transactions import BatchPayload, Kind, ReportBatch, SlotReading
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock

DEVICES = "--term", "readings=devices", "--term", "wait=1d"


def list_hours(import_wh=0, export_wh=0):
    """Return a day's import and export by hour; only sunny hours have an export."""
    return [(import_wh, export_wh * (hour in SUNNY)) for hour in range(24)]


TRUE = {
    "m1": list_hours(1000),
    "m2": list_hours(export_wh=1500),
    "m3": list_hours(1000),
    "m4": list_hours(export_wh=500),
}
"""The readings in the file of `write_day`."""
MEASURED = TRUE | {"m1": list_hours(250), "m3": list_hours(1010)}
"""Ada's device is wrong, and Ben's is one percent off."""


def _get_seed(member):
    return member.encode().ljust(32, b"-")


def connect_devices(folder):
    office = Office.open(folder)
    tasks = [plan_meter_key(office, person, _get_seed(person.id)) for person in read_people(folder)]
    office.write(tasks, unlock(folder / KEY))


def measure(folder, number, readings=MEASURED):
    """Let the devices sign their readings of a day that is over."""
    requests = [
        TransactionRequest(
            Author(name_meter(member), SigningKey(_get_seed(member)).sign),
            Kind.READING_BATCH,
            ReportBatch(MARKET, at(number), member, name_meter(member)),
            BatchPayload(1, [SlotReading(Quality.MEASURED, *wh) for wh in hours]),
        )
        for member, hours in readings.items()
    ]
    assert set(send(folder / LEDGER, requests)) == {Verdict.ACCEPTED}


def read_billed_hours(folder, number):
    """Return each member's import and export by hour, as a final day is billed now."""
    office = Office.open(folder)
    draft = TrialState(office.entries).draft(0)
    prices = office.value(day_prices_key(MARKET, str(day(number))), DayPrices)
    divided = divide_day(draft, office.market, DayReadings.read(draft, MARKET, prices))
    return {
        member: [share.energy[:2] for share in shares]
        for member, shares in divided.corrected.items()
    }
