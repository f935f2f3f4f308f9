"""Ledger records of carbon tracing jobs that are outsourced to cloud providers.

The records hold only integers, names and hashes. The flows, packages and results stay with the
parties that produced them. Source: [SUN23], sections 3.1 and 4.3. Ours: the states and their
deadlines.
"""

from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Int64, Name, Natural, PositiveQuantity, Wire

SUBSTATIONS_MAX = 32
"""Maximum number of substations in one job, chosen to fit an envelope with a margin."""
PROVIDERS_MAX = 16
PROVIDER_BEHAVIOURS = ("honest", "zeros", "scaled", "single", "silent")
"""The behaviours of simulated providers; `lab.faulty_providers` has all but the first."""

Digest = Annotated[bytes, Meta(max_length=32)]
"""A SHA-256 digest, or empty while there is none."""
Fee = Annotated[int, Meta(ge=0, le=2**50)]


class TraceMode(IntEnum):
    """Method of verifying the providers' results."""

    DOUBLE = 1
    """Compare the results of two providers. Source: [SUN23]."""
    RESIDUAL = 2
    """Ours: substitute each result into the equations and check the residual."""


class TraceState(IntEnum):
    """State of a job. DONE and all later states are terminal."""

    REQUESTED = 1
    """The substations are preparing their data packages."""
    FIRST = 2
    """All packages have arrived (condition a), and the first providers are computing."""
    AGAIN = 3
    """Two results differed, and both providers compute again with fresh masks."""
    THIRD = 4
    CENTRE = 5
    """The grid operator's own data centre computes on unmasked data."""
    ACCEPTED = 6
    """A result is accepted and paid; its carbon rates are not yet published."""
    DONE = 7
    NO_PACKAGES = 8
    """A substation missed its deadline; nothing was paid."""
    NO_RESULT = 9
    """The data centre missed its deadline too; no fee was paid."""
    NOT_JUDGED = 10
    """The grid operator did not report its verification in time, and paid every provider that
    responded and had no strike."""
    NOT_PUBLISHED = 11
    """A result is accepted and paid, but its rates were not published in time."""


class TraceNeed(IntEnum):
    """Kind of input that a tracing job is waiting for.

    It changes only at phase transactions (barriers), so a party gains nothing by sending early.
    """

    PACKAGES = 1
    RESULTS = 2
    JUDGEMENT = 3
    RATES = 4
    NOTHING = 5
    """The job has ended."""


class TraceTerms(Wire, frozen=True):
    """Terms of a grid operator's job: slots, substations, providers, fees and deadlines."""

    first_start_s: Natural
    slots: PositiveQuantity
    """The range of slots that is traced."""
    substations: Annotated[list[Name], Meta(min_length=1, max_length=SUBSTATIONS_MAX)]
    """Distinct substations that must send a package; the shares are in this order."""
    providers: Annotated[list[Name], Meta(min_length=1, max_length=PROVIDERS_MAX)]
    """Distinct providers that may be hired, in order of preference."""
    mode: TraceMode
    fee_nano: Fee
    """Fee for one correct result."""
    centre_cost_nano: Fee
    """Cost of using the grid operator's own data centre."""
    packages_by_s: Natural
    """Deadline of the substations' packages, given as a slot start. They are late once the gate of
    a later slot has closed."""
    results_by_s: Natural
    """Deadline of the first results, given as a slot start like `packages_by_s`. Each later stage
    gets as much time as lies between these two deadlines."""


class TraceRun(Wire, frozen=True):
    """One provider's computation for a tracing job, with the hashes of its task and result."""

    provider: Name
    """Id of the provider, or `data-centre` for the grid operator's own."""
    task: Digest
    """Hash of the task, as reported by the provider."""
    result: Digest
    """Hash of the provider's result."""
    absent: Annotated[int, Meta(ge=0, le=1)]
    """1 if no result arrived in time, or if the provider was blacklisted when its turn came."""


class TraceComparison(Wire, frozen=True):
    """Whether two providers' results agree; their runs are given as indices into the job's runs."""

    one: Natural
    other: Natural
    """Index of the second run, greater than `one`."""
    same: Annotated[int, Meta(ge=0, le=1)]


class TraceResidualCheck(Wire, frozen=True):
    """Whether one provider's result passed the residual check."""

    run: Natural
    right: Annotated[int, Meta(ge=0, le=1)]


class TracePayment(Wire, frozen=True):
    """Payment ordered by the arbitration; parties are `grid`, `data-centre` or a provider id."""

    payer: Name
    payee: Name
    amount_nano: Natural


class TraceJob(Wire, frozen=True):
    """One tracing job; its id is (grid operator, nonce of the request)."""

    market: Name
    terms: TraceTerms
    requested_phase: Natural
    packaged_phase: Natural
    """Number of the phase transaction (barrier) at which all packages were present; 0 until
    then."""
    ended_phase: Natural
    state: TraceState
    need: TraceNeed
    due_s: Natural
    """Deadline: the awaited input is late once the gate of a later slot has closed."""
    escrow_nano: Natural
    """Amount still held in escrow on the grid operator's account."""
    packages: list[Digest]
    """Package hash of each substation."""
    runs: list[TraceRun]
    """Runs in the order in which the providers were hired."""
    same: list[TraceComparison]
    right: list[TraceResidualCheck]
    steps: Natural
    """Number of arbitration effects that have been applied."""
    payments: list[TracePayment]
    strikes: list[Name]
    """Provider ids, one entry for each wrong result."""
    stands: Int64
    """Index of the accepted run; -1 while there is none. The name is a released JSON key."""
    rates: Digest
    """Hash of the carbon rates, [SUN23] 4.2.4."""
    shares: list[Hash]
    """Hash of the carbon rates that concern each substation; empty until published."""


class ProviderStanding(Wire, frozen=True):
    """A provider's record of wrong results across jobs. A cycle is a UTC day of market time."""

    strikes: Natural
    back_in_cycle: Natural
    """First cycle in which the provider may be hired again; 0 if it was never blacklisted."""
