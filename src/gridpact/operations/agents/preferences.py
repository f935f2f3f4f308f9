"""Keep a member's seller preference and certificate premium on the ledger as instructed."""

from collections.abc import Iterator
from datetime import date, timedelta

from msgspec.structs import replace

from gridpact.core.model import Phase
from gridpact.core.model.certificates import Premiums
from gridpact.core.model.preferences import NO_PREFERENCE, Preference
from gridpact.ledger.certificates.keys import premium_key
from gridpact.ledger.certificates.transactions import PremiumPayload, StatePremium
from gridpact.ledger.rules.keys import preference_key
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.agents.instructions import Instructions, convert_cents
from gridpact.operations.duty import Context, Request


def plan_preferences(context: Context, instructions: Instructions) -> Iterator[Request]:
    """Yield the changes to the member's preference and premium. Repeating one has no effect."""
    view, market, member, *_ = context
    preference = view.get(preference_key(member), Preference) or NO_PREFERENCE
    if preference.green != instructions.prefer_green:
        wanted = replace(preference, green=int(instructions.prefer_green))
        yield Request(Kind.PREFERENCE, StatePreference(member, 0), wanted, "set the preference")
    premiums = view.get(premium_key(member), Premiums)
    premium = convert_cents(instructions.certificate_premium)
    if premium == (premiums.dated[-1].premium_micro_per_kwh if premiums else 0):
        return
    schedule = view.get(schedule_key(market.market), Schedule)
    if schedule is not None and schedule.last_day and view.keys(f"zone/{market.market}/"):
        # A day whose first gate has closed keeps its premium.
        next_day = (date.fromisoformat(schedule.last_day) + timedelta(days=1)).isoformat()
        day = next((day.day for day in schedule.days if not day.count(Phase.CLOSED)), next_day)
        payload = PremiumPayload(premium)
        yield Request(Kind.CERTIFICATE_PREMIUM, StatePremium(day), payload, "set the premium")
