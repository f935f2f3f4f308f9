"""Whether a proposal can take effect. Handlers, duties and commands share these checks."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Party, Role, Verdict
from gridpact.ledger.governance.types import NO_CHANGES, ChangeProposal, Changes
from gridpact.ledger.rules.essential_roles import find_vacated_role
from gridpact.ledger.rules.genesis import Seat, list_seat_problems
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.ledger.rules.seats import Seats, compute_threshold, get_seats
from gridpact.ledger.rules.terms import ReadingSource, StateReader
from gridpact.ledger.rules.terms_changes import list_terms_problems, validate_start
from gridpact.ledger.rules.witness import get_witness

SEATS_MAX = 100
"""Maximum number of active and joining validators."""


class Obstacle(NamedTuple):
    """A reason why a proposal cannot take effect, as a rejection code and a message."""

    verdict: Verdict
    text: str


def change_parties(parties: Mapping[str, Party], changes: Changes) -> dict[str, Party]:
    """Return the parties after a valid proposal; `parties` may omit any that it does not name."""
    after = dict(parties)
    for admission in changes.admit:
        after[admission.seat.name] = Party(admission.public_key, int(Role.VALIDATOR), 0, 0)
    for key in changes.keys:
        after[key.party] = replace(after[key.party], public_key=key.public_key)
    for change in changes.roles:
        roles = after[change.party].roles
        roles = roles | change.role if change.granted else roles & ~change.role
        after[change.party] = replace(after[change.party], roles=roles)
    for name in changes.remove:
        after[name] = replace(after[name], roles=after[name].roles & int(Role.MEMBER))
    return after


def change_seats(seats: Seats, changes: Changes) -> Seats:
    """Return the validators' seats after a valid proposal's admissions and removals."""

    def keep(group: list[Seat]) -> list[Seat]:
        return [seat for seat in group if seat.name not in changes.remove]

    removed = [seat for seat in (*seats.active, *seats.joining) if seat.name in changes.remove]
    joining = [*keep(seats.joining), *(admission.seat for admission in changes.admit)]
    return Seats(keep(seats.active), joining, [*seats.former, *removed])


def count_missing_approvals(seats: Seats, proposal: ChangeProposal) -> int:
    """Return how many more validators must approve a proposal; 0 once it has its threshold."""
    # A removal also needs the threshold among those who stay. Their approvals show that they are
    # running, so the smaller network has a quorum from its first block on.
    after = change_seats(seats, proposal.request.changes)
    return max(
        max(0, compute_threshold(len(names)) - len(names.intersection(proposal.approvals)))
        for names in (set(seats.list_active()), set(after.list_active()))
    )


def find_obstacle(
    rules: Rules, state: StateReader, parties: Mapping[str, Party], changes: Changes
) -> Obstacle | None:
    """Return the first reason why changes cannot take effect in this state, or None.

    Args:
        parties: all parties of the state, by name.

    Rejections: PROPOSAL_WRONG if nothing changes, RULES_VERSION_WRONG, and depending on the changes
    UNKNOWN_MARKET, TERMS_WRONG, TERMS_TOO_LATE, UNKNOWN_PARTY, ALREADY_REGISTERED, KEY_FOREIGN,
    NOT_A_VALIDATOR, SEAT_WRONG, ROLE_VACANT, WITNESS_WRONG.
    """
    seats = get_seats(rules.genesis, state)
    if changes == NO_CHANGES:
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal changes nothing")
    version = rules_version(rules, state)
    if changes.rules not in (0, version + 1):
        text = f"rules {version} are in force, so only rules {version + 1} can follow"
        return Obstacle(Verdict.RULES_VERSION_WRONG, text)
    for obstacles in (
        _check_terms(rules, state, changes),
        _check_seats(state, seats, parties, changes),
        _check_parties(seats, parties, changes),
    ):
        if (obstacle := next(obstacles, None)) is not None:
            return obstacle
    active = change_seats(seats, changes).list_active()
    role = find_vacated_role(rules.genesis, parties, change_parties(parties, changes), active)
    if role is not None:
        name = str(role.name).lower().replace("_", "-")
        text = f"nobody would perform the role {name}; grant it to a validator that stays"
        return Obstacle(Verdict.ROLE_VACANT, text)
    return None


def _check_terms(rules: Rules, state: StateReader, changes: Changes) -> Iterator[Obstacle]:
    previous = None
    for terms in changes.terms:
        market = rules.markets.get(terms.market)
        if market is None:
            yield Obstacle(Verdict.UNKNOWN_MARKET, f"there is no market {terms.market}")
            return
        for text in list_terms_problems(terms, market, rules.mechanism(terms.market)):
            yield Obstacle(Verdict.TERMS_WRONG, text)
        if get_witness(state) and terms.readings != ReadingSource.METERING_OPERATOR:
            yield Obstacle(Verdict.WITNESS_WRONG, "a witness needs readings=files; remove it first")
        verdict = validate_start(state, market, terms)
        if verdict == Verdict.TERMS_TOO_LATE:
            yield Obstacle(verdict, f"{terms.first_day} has already opened; propose a later day")
        # Each is checked against the current state, so they must also agree with each other.
        follows = previous is None or (
            previous.market == terms.market
            and previous.start_s < terms.start_s
            and previous.first_day < terms.first_day
            and (previous.timetable is None) == (terms.timetable is None)
        )
        if verdict != Verdict.ACCEPTED or not follows:
            text = f"the terms from {terms.first_day} contradict the market's other terms"
            yield Obstacle(Verdict.TERMS_WRONG, text)
        previous = terms


def _check_seats(
    state: StateReader, seats: Seats, parties: Mapping[str, Party], changes: Changes
) -> Iterator[Obstacle]:
    for name in changes.remove:
        if name not in seats.list_connected():
            text = f"{name} is not one of the validators: {', '.join(seats.list_connected())}"
            yield Obstacle(Verdict.NOT_A_VALIDATOR, text)
    after = change_seats(seats, changes)
    if not after.active:
        yield Obstacle(Verdict.SEAT_WRONG, "no validator would be left; admit another one first")
    if changes.admit and len(after.list_connected()) > SEATS_MAX:
        yield Obstacle(Verdict.SEAT_WRONG, f"a network has at most {SEATS_MAX} validators")
    retired = {item.key for item in list_retired_keys(state)}
    for admission in changes.admit:
        name = admission.seat.name
        if name in parties:
            text = f"the name {name} is or was in use; choose another one"
            yield Obstacle(Verdict.ALREADY_REGISTERED, text)
        if admission.seat.consensus_key in retired:
            text = f"{name} has a key that was retired; create its candidate in a new folder"
            yield Obstacle(Verdict.SEAT_WRONG, text)
    count = len(changes.admit)
    for index in range(len(after.joining) - count, len(after.joining)):
        others = [*after.active, *after.joining[:index]]
        for text in list_seat_problems(after.joining[index], others, after.former):
            yield Obstacle(Verdict.SEAT_WRONG, text)


def _check_parties(
    seats: Seats, parties: Mapping[str, Party], changes: Changes
) -> Iterator[Obstacle]:
    admitted = {admission.seat.name for admission in changes.admit}
    gone = {*(seat.name for seat in seats.former), *changes.remove}
    for name in (item.party for group in (changes.roles, changes.keys) for item in group):
        if name in gone or (name not in parties and name not in admitted):
            yield Obstacle(Verdict.UNKNOWN_PARTY, f"{name} is not a party of the ledger")
    for change in changes.keys:
        is_personal = change.party in parties and parties[change.party].roles & (
            Role.MEMBER | Role.METER
        )
        if is_personal and change.party not in seats.list_connected():
            text = f"{change.party} is a member or a meter, whose key the office replaces"
            yield Obstacle(Verdict.KEY_FOREIGN, text)
    # A node finds its seat by its key, and one key must not cast two votes. Other parties do not
    # count, since any member can adopt a proposal's public key and could thereby block it.
    names = (seat.name for seat in (*seats.active, *seats.joining, *seats.former))
    used = {parties[name].public_key for name in names}
    for key in (item.public_key for group in (changes.admit, changes.keys) for item in group):
        if key in used:
            yield Obstacle(Verdict.ALREADY_REGISTERED, f"the key {key.hex()} is already in use")
        used.add(key)
