"""The simulated devices with which the village's homes read their meters."""

from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.members.directory import read_people
from gridpact.community.trading.connections import name_meter
from gridpact.core.codec import sha256
from gridpact.core.model import Phase, Quality
from gridpact.lab.demo_village.device_log import read_meter_wh
from gridpact.lab.demo_village.village import match_households
from gridpact.ledger.days.derived_readings import list_meter_days
from gridpact.ledger.rules.keys import UNBILLED
from gridpact.ledger.rules.transactions import BatchPayload, SlotReading
from gridpact.node.client.submitter import Author
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.duty import Assignment
from gridpact.operations.metering import build_report

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.lab.demo_village.village import Household
    from gridpact.ledger.rules.genesis import Market
    from gridpact.operations.duty import Context, Request
    from gridpact.operations.view import LedgerView


def derive_meter_seed(member_id: str, office_key: SigningKey) -> bytes:
    """Return the secret of a simulated meter, which only the holder of the office's key knows."""
    return sha256(office_key.sign(sha256(f"simulated meter of {member_id}".encode())))


class SimulatedMeters:
    """The roster of the village's devices, each of which signs its own readings.

    The pages show these readings, and the office bills those of the grid operator's files.
    """

    def __init__(self, folder: Path, market: Market, key: SigningKey) -> None:
        """Prepare the meters, whose keys derive from the office's `key`."""
        self._meters: dict[bytes, Assignment] = {}
        """The simulated meters' assignments, keyed by each meter's public key."""
        for person, household in match_households(read_people(folder)):
            name, own_key = name_meter(person.id), SigningKey(derive_meter_seed(person.id, key))
            report = partial(_report, folder, person.id, household)
            self._meters[own_key.public] = Assignment(
                name, Author(name, own_key.sign), market, report
            )

    def __call__(self, view: LedgerView) -> Sequence[Assignment]:
        """Return the simulated meters, except those that a guest has revoked or replaced."""
        return [
            meter
            for public_key, meter in self._meters.items()
            if (party := view.party(meter.author.party)) and party.public_key == public_key
        ]


def _report(folder: Path, owner: str, household: Household, context: Context) -> Iterator[Request]:
    """Report the delivered slots that follow a meter's last reading."""
    for plan in context.list_plans():
        waiting = plan.list_waiting(Phase.METERED)
        for meter in list_meter_days(context.view, plan, [owner]) if waiting else ():
            # The whole day waits for its file, so the search starts at the latest slot.
            sent = (start_s for start_s in waiting[::-1] if meter.list_readings(UNBILLED, start_s))
            first_s = next(sent, waiting.start - waiting.step) + waiting.step
            if first_s < waiting.stop:
                energies_wh = zip(
                    *read_meter_wh(folder, household, first_s, waiting.stop), strict=True
                )
                readings = [SlotReading(Quality.MEASURED, *wh) for wh in energies_wh]
                yield build_report(meter, first_s, BatchPayload(1, readings), "report", None)
