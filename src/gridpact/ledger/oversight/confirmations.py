"""The witness's confirmations, a third validator's releases, and their effect on billing."""

from collections.abc import Iterable

from msgspec.structs import replace

from gridpact.core.model import Party, Role, SlotState, Verdict
from gridpact.ledger.days.checks import (
    CHECK,
    NO_CHECK,
    CheckedMember,
    MemberCheck,
    PointDifference,
    Reason,
    Status,
    check_key,
    list_checks,
    read_check,
)
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import Membership, SetMembership, membership_key, midnight_s
from gridpact.ledger.kernel import Draft, account_key, owner_of
from gridpact.ledger.limits.approvals import count_needed_approvals, list_approvers
from gridpact.ledger.oversight.types import (
    CheckDay,
    DayProvenance,
    Provenance,
    Releases,
    Statements,
    provenance_key,
)
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.interfaces import Call, Rules
from gridpact.ledger.rules.keys import party_key, slot_key
from gridpact.ledger.rules.readings import report_batch
from gridpact.ledger.rules.terms import ReadingSource, StateReader, get_terms_on, is_date
from gridpact.ledger.rules.timetable import find_plan
from gridpact.ledger.rules.transactions import BatchPayload, ReportBatch
from gridpact.ledger.rules.witness import WITNESS_KEY, WitnessKey, get_witness


def may_confirm(genesis: Genesis, state: StateReader) -> bool:
    """Return whether the named witness has a seat, and has never run the office."""
    return get_witness(state) in list_approvers(genesis, state)


def list_releasers(genesis: Genesis, state: StateReader) -> list[str]:
    """Return the validators that can release readings: neither the office's nor the witness."""
    return [name for name in list_approvers(genesis, state) if name != get_witness(state)]


def share_witness_key(call: Call, body: WitnessKey, _: None) -> Verdict:
    """Store the secret of the pseudonyms for the witness. Rejections: WITNESS_WRONG."""
    witness = get_witness(call.draft)
    party = call.draft.get(party_key(witness), Party) if witness else None
    if party is None or party.public_key != body.reader:
        return Verdict.WITNESS_WRONG
    call.draft.put(WITNESS_KEY, body)
    return Verdict.ACCEPTED


def confirm_readings(call: Call, body: CheckDay, payload: Statements) -> Verdict:
    """Store the witness's result for some members' readings of a day.

    Rejections: WITNESS_WRONG, then those of `_check_day`, READINGS_CHANGED.
    """
    draft = call.draft
    if call.sender != get_witness(draft) or not may_confirm(call.rules.genesis, draft):
        return Verdict.WITNESS_WRONG
    if (verdict := _check_day(call, body)) != Verdict.ACCEPTED:
        return verdict
    for statement in payload.members:
        member = _read_member(draft, body, statement.member, statement.digest)
        if member is None or member.file is None:
            return Verdict.READINGS_CHANGED
        used = set(member.check.used)
        if not statement.differences:
            used -= {b"", member.digest}
        elif member.digest in used and _lacks_only_points(statement.differences):
            used = used - {member.digest} | {b""}
        check = replace(
            member.check,
            seen=member.digest,
            witness=call.sender,
            differences=statement.differences,
            used=sorted(used),
        )
        draft.put(check_key(member.member, body.market, body.day), check)
    return Verdict.ACCEPTED


def release_readings(call: Call, body: CheckDay, payload: Releases) -> Verdict:
    """Let some members' readings of a day be billed without the witness's confirmation.

    Rejections: WITNESS_WRONG without a witness, APPROVER_WRONG, then those of `_check_day`,
    READINGS_CHANGED.
    """
    draft, genesis = call.draft, call.rules.genesis
    if not get_witness(draft):
        return Verdict.WITNESS_WRONG
    if call.sender not in (allowed := list_releasers(genesis, draft)):
        return Verdict.APPROVER_WRONG
    if (verdict := _check_day(call, body)) != Verdict.ACCEPTED:
        return verdict
    for release in payload.members:
        if (member := _read_member(draft, body, release.member, release.digest)) is None:
            return Verdict.READINGS_CHANGED
        check = member.check
        earlier = check.releasers if check.released == member.digest else []
        releasers = sorted({*earlier, call.sender}.intersection(allowed))
        is_enough = len(releasers) >= count_needed_approvals(genesis, draft)
        check = replace(
            check,
            released=member.digest,
            releasers=releasers,
            is_released=int(is_enough),
            used=[] if is_enough else check.used,
        )
        draft.put(check_key(member.member, body.market, body.day), check)
    return Verdict.ACCEPTED


def list_named_members(payload: Statements | Releases) -> list[str]:
    """Return the members whose erasure deletes a confirmation's or a release's payload."""
    return [item.member for item in payload.members]


def _check_day(call: Call, body: CheckDay) -> Verdict:
    """Rejections: UNKNOWN_MARKET, RANGE_WRONG if the day has nothing to bill, DAY_ENDED."""
    draft, market, day = call.draft, body.market, body.day
    if market not in call.rules.markets:
        return Verdict.UNKNOWN_MARKET
    if not is_date(day):
        return Verdict.RANGE_WRONG
    if has_day_ended(draft, market, day):
        return Verdict.DAY_ENDED
    # Other days never end, so their checks would stay in the state for ever.
    is_known = draft.group(f"energy/{market}/{day}") or draft.entry(day_prices_key(market, day))
    return Verdict.ACCEPTED if is_known else Verdict.RANGE_WRONG


def _read_member(draft: Draft, body: CheckDay, member: str, digest: bytes) -> CheckedMember | None:
    """Return a member's readings, unless they are not those that a validator has seen."""
    if draft.entry(account_key(member)) is None:
        return None
    checks = list_checks(draft, body.market, body.day, [member])
    return checks[0] if checks and checks[0].digest == digest else None


def _lacks_only_points(differences: Iterable[PointDifference]) -> bool:
    return all(item.reason == Reason.NOT_ON_LEDGER for item in differences)


def report_batch_and_note(call: Call, body: ReportBatch, payload: BatchPayload) -> Verdict:
    """Store one version of the readings of consecutive slots, atomically.

    With a witness, the member's check records it if the slots get unconfirmed readings.

    Rejections: those of `report_batch`.
    """
    draft, verdict = call.draft, report_batch(call, body, payload)
    if verdict != Verdict.ACCEPTED or call.roles == Role.METER or not get_witness(draft):
        return verdict
    if (plan := find_plan(draft, call.rules.markets[body.market], body.first_start_s)) is None:
        return verdict
    member = read_check(draft, body.market, body.owner, plan.day.day)
    has_energy = any(item.import_wh or item.export_wh for item in payload.readings)
    if member.file is not None or has_energy:
        _note_use(draft, body.market, plan.day.day, member)
    return verdict


def note_stated_allocations(draft: Draft, _: Rules, market: Market, starts: range) -> None:
    """Record the unconfirmed files with which slots become final, if they state an allocation.

    Slots read an allocation from the present files, and not from their readings. The office could
    otherwise cancel trades with a false one, and restore the confirmed file afterwards.
    """
    if not get_witness(draft):
        return
    slots = (draft.require(slot_key(market.market, start_s), SlotState) for start_s in starts)
    for day in sorted({slot.tariff.billing_day for slot in slots}):
        members = list_day_checks(draft, market.market, day)
        points = (point for member in members if member.file for point in member.file.points)
        if any(point.allocated_wh or point.sold_wh for point in points):
            for member in members:
                _note_use(draft, market.market, day, member)


def _note_use(draft: Draft, market: str, day: str, member: CheckedMember) -> None:
    """Record that slots depend on a member's present readings, unless these are accepted."""
    if member.is_accepted:
        return
    check = member.check
    # If the office lacks only some points, a file that comes late needs no release.
    is_estimate = not (member.file and member.file.points) or (
        check.seen == member.digest and _lacks_only_points(check.differences)
    )
    used = sorted({*check.used, b"" if is_estimate else member.digest})
    draft.put(check_key(member.member, market, day), replace(check, used=used))


def void_restored_checks(
    draft: Draft, body: SetMembership, before: Membership, days: Iterable[str]
) -> None:
    """End a member's confirmations and releases of those days that have gained a metering point.

    The office could otherwise take a confirmed point out, have its energy confirmed again under
    another id, and put it back.
    """
    member, market = body.participant, body.market
    after = draft.require(membership_key(member, market), Membership)
    for day in days if get_witness(draft) else ():
        check = draft.get(key := check_key(member, market, day), MemberCheck)
        if check is not None and _list_held(after, day) - _list_held(before, day):
            draft.put(key, replace(NO_CHECK, used=check.used))


def _list_held(membership: Membership, day: str) -> set[str]:
    day_s = midnight_s(day)
    return {
        term.meter for term in membership.participations if term.since_s <= day_s < term.until_s
    }


def list_day_checks(draft: Draft, market: str, day: str) -> list[CheckedMember]:
    """Return the checks on which a day's billing depends, in the order of the members."""
    keys = [*draft.group(f"membership/{market}"), *draft.group(f"{CHECK}/{market}/{day}")]
    members = (read_check(draft, market, name, day) for name in sorted(set(map(owner_of, keys))))
    # A member without metering points stays after its release, so that invoices name the releaser.
    return [item for item in members if item.file or item.check.used or item.is_accepted]


def find_provenance(draft: Draft, market: str, day: str) -> DayProvenance | None:
    """Return who has accepted a day's present readings; None if they must not be billed yet."""
    members = list_day_checks(draft, market, day) if get_witness(draft) else []
    if not all(member.status.may_be_billed for member in members):
        return None
    terms = get_terms_on(draft, market, day)
    if terms is not None and terms.first_day <= day and terms.readings == ReadingSource.DEVICES:
        return DayProvenance(day, [], [])  # The witness has compared files, which are not billed.
    witnesses = {item.check.witness for item in members if item.status == Status.CONFIRMED}
    released = (item.check for item in members if item.status == Status.RELEASED)
    releasers = {name for check in released for name in check.releasers}
    return DayProvenance(day, sorted(witnesses), sorted(releasers))


def record_provenance(draft: Draft, period: str, day: DayProvenance) -> None:
    """Note with a period's bills who had accepted a day's readings, for the invoices' proofs."""
    stored = draft.get(provenance_key(period), Provenance)
    if stored is not None or day.witnesses or day.releasers:
        others = [item for item in (stored.days if stored else ()) if item.day != day.day]
        days = sorted([*others, day], key=lambda item: item.day)
        draft.put(provenance_key(period), Provenance(days))
