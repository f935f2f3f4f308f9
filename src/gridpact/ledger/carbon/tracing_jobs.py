"""Transactions of outsourced carbon tracing: request, package, result, judgement and rates.

Each transaction immediately writes a field that only its sender may write; `tracing_steps` advances
the job at the next barrier. A job accepts responses from the first barrier after its request.

The grid operator's judgements are trusted, because replicas have only hashes and cannot recompute
or compare results. They ensure that a judgement is never revised.

Source: [SUN23], sections 3.1 and 4.3.
"""

from itertools import chain

from msgspec.structs import replace

from gridpact.core.model import Clock, Party, Role, Verdict
from gridpact.core.model.trace_jobs import (
    TraceJob,
    TraceNeed,
    TraceRun,
    TraceState,
    TraceTerms,
)
from gridpact.ledger.carbon.tracing_steps import (
    cycle_of,
    escrow_nano,
    replay_arbitration,
    standings_of,
)
from gridpact.ledger.kernel import Account, Draft, Leg, account_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Rules, slots_of_range
from gridpact.ledger.rules.keys import CLOCK, open_job_key, party_key
from gridpact.ledger.rules.transactions import (
    JudgeResults,
    PublishRates,
    RequestTrace,
    SendPackage,
    SendResult,
)
from gridpact.ledger.settlement.arbitration import CENTRE, GRID


def request_trace(call: Call, body: RequestTrace, _: None) -> Verdict:
    """Open a job and move its maximum cost to the sender's escrow.

    Rejections: UNKNOWN_MARKET, UNKNOWN_PARTY if the sender or a provider has no account or a
    substation is unknown, RANGE_WRONG, INSUFFICIENT_FUNDS, TRACE_TERMS_WRONG, TRACE_ROLE_MISSING,
    PROVIDER_BLACKLISTED.
    """
    draft, terms = call.draft, body.terms
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    account = draft.get(account_key(call.sender), Account)
    if account is None or not _are_known(draft, terms):
        return Verdict.UNKNOWN_PARTY
    if slots_of_range(call.rules, market, terms.first_start_s, terms.slots) is None:
        return Verdict.RANGE_WRONG
    reserved_nano = escrow_nano(terms)
    if not account.can_hold(reserved_nano):
        return Verdict.INSUFFICIENT_FUNDS
    clock = draft.require(CLOCK, Clock)
    closed_s = clock.closed_s[call.rules.places[body.market]]
    if not _are_valid(call.rules, terms, market, call.sender, closed_s):
        return Verdict.TRACE_TERMS_WRONG
    if not _have_roles(draft, terms):
        return Verdict.TRACE_ROLE_MISSING
    standings, cycle = standings_of(draft, terms.providers), cycle_of(clock)
    if not all(standings.may_hire(name, cycle) for name in terms.providers):
        return Verdict.PROVIDER_BLACKLISTED
    if reserved_nano:
        draft.post(Leg(account_key(call.sender), -reserved_nano, reserved_nano))
    draft.put(
        open_job_key(call.sender, call.envelope.nonce),
        TraceJob(
            market=body.market,
            terms=terms,
            requested_phase=draft.phase,
            packaged_phase=0,
            ended_phase=0,
            state=TraceState.REQUESTED,
            need=TraceNeed.PACKAGES,
            due_s=terms.packages_by_s,
            escrow_nano=reserved_nano,
            packages=[b""] * len(terms.substations),
            runs=[],
            same=[],
            right=[],
            steps=0,
            payments=[],
            strikes=[],
            stands=-1,
            rates=b"",
            shares=[],
        ),
    )
    return Verdict.ACCEPTED


def send_package(call: Call, body: SendPackage, _: None) -> Verdict:
    """Record the hash of a substation's package.

    Rejections: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG, NOT_ASKED, ALREADY_SENT.
    """
    job = _open_job(call.draft, body.grid_company, body.job)
    if job is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if job.need is not TraceNeed.PACKAGES:
        return Verdict.TRACE_STATE_WRONG
    if call.sender not in job.terms.substations:
        return Verdict.NOT_ASKED
    index = job.terms.substations.index(call.sender)
    if job.packages[index]:
        return Verdict.ALREADY_SENT
    packages = [*job.packages[:index], body.package, *job.packages[index + 1 :]]
    key = open_job_key(body.grid_company, body.job)
    call.draft.put(key, replace(job, packages=packages))
    return Verdict.ACCEPTED


def send_result(call: Call, body: SendResult, _: None) -> Verdict:
    """Record a hired provider's result; the grid operator sends that of its own data centre.

    Rejections: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG, NOT_ASKED, ALREADY_SENT.
    """
    job = _open_job(call.draft, body.grid_company, body.job)
    if job is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if job.need is not TraceNeed.RESULTS:
        return Verdict.TRACE_STATE_WRONG
    name = CENTRE if call.sender == body.grid_company else call.sender
    # If a provider has several runs, only the last can belong to the current stage.
    index = max((i for i, run in enumerate(job.runs) if run.provider == name), default=-1)
    if index < 0 or job.runs[index].absent:
        return Verdict.NOT_ASKED
    if job.runs[index].result:
        return Verdict.ALREADY_SENT
    run = TraceRun(name, body.task, body.result, 0)
    runs = [*job.runs[:index], run, *job.runs[index + 1 :]]
    call.draft.put(open_job_key(body.grid_company, body.job), replace(job, runs=runs))
    return Verdict.ACCEPTED


def judge_results(call: Call, body: JudgeResults, _: None) -> Verdict:
    """Record the outcome of the sender's checks, once per run or pair of runs.

    Rejections: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG, ALREADY_SENT, JUDGEMENT_WRONG,
    JUDGEMENT_SHORT.
    """
    job = _open_job(call.draft, call.sender, body.job)
    if job is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if job.need is not TraceNeed.JUDGEMENT:
        return Verdict.TRACE_STATE_WRONG
    if replay_arbitration(job).judged:
        return Verdict.ALREADY_SENT
    same, right = [*job.same, *body.same], [*job.right, *body.right]
    named = {*chain.from_iterable((check.one, check.other) for check in same)}
    named |= {check.run for check in right}
    answered = {index for index, run in enumerate(job.runs) if run.result}
    if (
        not named <= answered
        or any(check.one >= check.other for check in same)
        or len({(check.one, check.other) for check in same}) < len(same)
        or len({check.run for check in right}) < len(right)
    ):
        return Verdict.JUDGEMENT_WRONG
    judged = replace(job, same=same, right=right)
    if not replay_arbitration(judged).judged:
        return Verdict.JUDGEMENT_SHORT
    call.draft.put(open_job_key(call.sender, body.job), judged)
    return Verdict.ACCEPTED


def publish_rates(call: Call, body: PublishRates, _: None) -> Verdict:
    """Record the hashes of a job's rates and of each substation's share.

    Rejections: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG, ALREADY_SENT, SHARES_WRONG.
    """
    job = _open_job(call.draft, call.sender, body.job)
    if job is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if job.need is not TraceNeed.RATES:
        return Verdict.TRACE_STATE_WRONG
    if job.rates:
        return Verdict.ALREADY_SENT
    if len(body.shares) != len(job.terms.substations):
        return Verdict.SHARES_WRONG
    published = replace(job, rates=body.rates, shares=body.shares)
    call.draft.put(open_job_key(call.sender, body.job), published)
    return Verdict.ACCEPTED


def _open_job(draft: Draft, grid_company: str, nonce: int) -> TraceJob | None:
    """Return an open job only if it predates the last barrier, so responses cannot race it."""
    job = draft.get(open_job_key(grid_company, nonce), TraceJob)
    return job if job is not None and job.requested_phase < draft.phase else None


def _are_known(draft: Draft, terms: TraceTerms) -> bool:
    """Return whether all substations are registered and all providers have accounts."""
    return all(draft.entry(party_key(name)) is not None for name in terms.substations) and all(
        draft.entry(account_key(name)) is not None for name in terms.providers
    )


def _are_valid(
    rules: Rules, terms: TraceTerms, market: Market, grid_company: str, closed_s: int
) -> bool:
    """Return whether a trace job's providers and substations are distinct, with valid deadlines."""
    names = {GRID, CENTRE, grid_company, *terms.providers}
    return (
        len(names) == 3 + len(terms.providers)
        and len(set(terms.substations)) == len(terms.substations)
        and closed_s < terms.packages_by_s < terms.results_by_s
        and not (rules.aligned and _are_between_slots(terms, market.slot_length_s))
    )


def _are_between_slots(terms: TraceTerms, slot_length_s: int) -> bool:
    """Return whether either deadline is not a multiple of the slot length."""
    return any(at_s % slot_length_s for at_s in (terms.packages_by_s, terms.results_by_s))


def _have_roles(draft: Draft, terms: TraceTerms) -> bool:
    return all(
        role & draft.require(party_key(name), Party).roles
        for names, role in (
            (terms.substations, Role.SUBSTATION),
            (terms.providers, Role.CLOUD_PROVIDER),
        )
        for name in names
    )
