"""The schema of version 5 genesis files, which add terms, a rehearsal, seats and a predecessor."""

import msgspec

from gridpact.ledger.app import genesis4
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.rules import genesis as now
from gridpact.ledger.rules.fulfilment import FULFILMENT_SINCE
from gridpact.ledger.rules.genesis import Rehearsal, Seat, Succession, list_seat_problems
from gridpact.ledger.rules.terms import EXTENSION_SINCE, MarketTerms, ReadingSource
from gridpact.ledger.rules.terms_changes import list_terms_problems
from gridpact.ledger.rules.witness import VALIDATORS_MIN, list_first_witnesses

VERSION = 5
FIRST_RULES = 6
"""Oldest version of the rules that a chain with such a file may start with."""


class Genesis(genesis4.Genesis, frozen=True):
    """A version 5 genesis file."""

    terms: list[MarketTerms]
    rehearsal: Rehearsal | None
    seats: list[Seat]
    succession: Succession | None


def write(genesis: now.Genesis) -> Genesis:
    """Convert an in-memory genesis to its file form."""
    fields = msgspec.structs.asdict(genesis4.write(genesis))
    added = {name: getattr(genesis, name) for name in Genesis.__struct_fields__[len(fields) :]}
    return Genesis(**fields, **added)


def list_problems(genesis: now.Genesis) -> list[str]:
    """Return the validation errors of the terms, the seats and the options of real markets."""
    problems = []
    names = [validator.party for validator in genesis.validators]
    if genesis.seats and [seat.name for seat in genesis.seats] != names:
        problems.append(f"seats: list one for each validator, in the order {', '.join(names)}")
    for index, seat in enumerate(genesis.seats):
        texts = list_seat_problems(seat, genesis.seats[:index], [])
        problems += [f"seats: {text}" for text in texts]
    for market in genesis.markets:
        fits = market.mechanism == "microgrid" and market.scores is not None
        has_terms = any(terms.market == market.market for terms in genesis.terms)
        is_allowed = fits and has_terms and genesis.app_version >= FULFILMENT_SINCE
        if market.deviations is not None and not is_allowed:
            problems.append(
                f"market {market.market}: the register deviations needs the mechanism microgrid, "
                f"the register scores, terms and app_version {FULFILMENT_SINCE}; remove it"
            )
    if witnesses := list_first_witnesses(genesis):
        has_files = [terms.readings for terms in genesis.terms] == [ReadingSource.METERING_OPERATOR]
        is_partner = len(witnesses) == 1 and witnesses[0] in names[1:]
        if not (has_files and is_partner and len(names) >= VALIDATORS_MIN):
            problems.append(
                f"parties: the witness must be one partner among at least {VALIDATORS_MIN} "
                "validators, and needs the term readings=files"
            )
    markets = {market.market: market for market in genesis.markets}
    for terms in genesis.terms:
        if terms.market not in markets:
            problems.append(f"terms: {terms.market!r} is no market or has terms twice; remove them")
            continue
        market = markets.pop(terms.market)
        texts = list_terms_problems(terms, market, MECHANISMS[market.mechanism])
        # Earlier releases check app_version first, and so never try to decode an extension.
        if terms.is_extended and genesis.app_version < EXTENSION_SINCE:
            texts.append(
                f"supplier_prices=own, time_of_day and carbon need version {EXTENSION_SINCE} of "
                "the rules; leave them out, or upgrade the rules first"
            )
        problems += [f"terms of {terms.market}: {text}" for text in texts]
    return problems
