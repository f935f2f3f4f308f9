"""An in-memory ledger with a grid operator, substations and tracing providers.

A letter stands for a result: equal letters are equal results, and R is the correct one. The hash on
the ledger also covers the provider and the phase number, so no two hashes are equal.
"""

from collections.abc import Iterable, Mapping, Sequence

from tests.support.ledger_harness import (
    LENGTH_S,
    MARKET,
    SLOT,
    UNIT,
    Bench,
    Signed,
    genesis_with,
    with_one_seat,
)

from gridpact.core.codec import sha256
from gridpact.core.model import AccountMode, Clock, Phase, Role
from gridpact.core.model.trace_jobs import (
    ProviderStanding,
    TraceComparison,
    TraceJob,
    TraceMode,
    TraceNeed,
    TraceResidualCheck,
    TraceTerms,
)
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import CLOCK, ended_job_key, open_job_key, provider_key
from gridpact.ledger.rules.transactions import (
    JudgeResults,
    Kind,
    PublishRates,
    RequestTrace,
    SendPackage,
    SendResult,
)
from gridpact.ledger.settlement.arbitration import CENTRE
from gridpact.node import SimulatedKeys

DSO = "dso"
"""The grid operator, a postpaid participant."""
STATIONS = ("north", "south")
PROVIDERS = ("cloud-1", "cloud-2", "cloud-3", "cloud-4", "cloud-5")
FEE, COST = 100, 501
HELD = 5 * FEE + COST
DAY_S = 86_400
RATES = sha256(b"rates")


class TraceBench(Bench):
    """A bench with all parties registered and market time one slot before `SLOT`."""

    def __init__(
        self, genesis: Genesis | None = None, *, providers: Sequence[str] = PROVIDERS
    ) -> None:
        keys = SimulatedKeys(7)
        parties = [(name, Role.SUBSTATION) for name in STATIONS]
        super().__init__(genesis or with_one_seat(genesis_with(keys, parties=parties)), keys)
        self.time_s = SLOT - LENGTH_S
        """Start of the slot that the next barrier opens, and that `pass_time` closes."""
        self.accept(self.register(DSO, AccountMode.POSTPAID), self.deposit(DSO, UNIT))
        self.accept(*(self.register(name) for name in providers))
        self.accept(self.grant(DSO, Role.GRID_COMPANY))
        self.accept(*(self.grant(name, Role.CLOUD_PROVIDER) for name in providers))
        self.pass_time()

    # Time

    def barrier(self) -> None:
        """Apply deferred transactions without advancing market time."""
        self.accept(self.tariff(first_s=self.time_s))
        self.move(Phase.OPEN, first_s=self.time_s)
        self.time_s += LENGTH_S

    def pass_time(self, slots: int = 1) -> None:
        """Advance market time by `slots`, with one barrier to open a slot and one to close it."""
        self.time_s += (slots - 1) * LENGTH_S
        self.barrier()
        self.move(Phase.CLOSED, first_s=self.time_s - LENGTH_S)

    @property
    def closed_s(self) -> int:
        """Market time."""
        return self.value(CLOCK, Clock).closed_s[0]

    # Transaction builders

    def terms(
        self,
        providers: Iterable[str] = PROVIDERS[:3],
        mode: TraceMode = TraceMode.DOUBLE,
        *,
        fee_nano: int = FEE,
        centre_cost_nano: int = COST,
        packages_in: int = 10,
        results_in: int = 20,
    ) -> TraceTerms:
        """Return job terms whose deadlines are `packages_in` and `results_in` slots away."""
        return TraceTerms(
            first_start_s=SLOT,
            slots=1,
            substations=list(STATIONS),
            providers=list(providers),
            mode=mode,
            fee_nano=fee_nano,
            centre_cost_nano=centre_cost_nano,
            packages_by_s=self.time_s + packages_in * LENGTH_S,
            results_by_s=self.time_s + results_in * LENGTH_S,
        )

    def request(self, terms: TraceTerms | None = None, sender: str = DSO) -> Signed:
        body = RequestTrace(MARKET, terms or self.terms())
        return self.write(sender, Kind.TRACE_REQUEST, body)

    def package(self, station: str, job: int, grid_company: str = DSO) -> Signed:
        body = SendPackage(grid_company, job, sha256(station.encode()))
        return self.write(station, Kind.TRACE_PACKAGE, body)

    def answer(self, provider: str, job: int, what: str = "R", grid_company: str = DSO) -> Signed:
        """Sign a provider's result; the grid operator signs for the data centre."""
        sender = grid_company if provider == CENTRE else provider
        result = sha256(f"{what}/{provider}/{self.application.phase}".encode())
        body = SendResult(grid_company, job, sha256(b"task"), result)
        return self.write(sender, Kind.TRACE_RESULT, body)

    def judgement(
        self,
        job: int,
        same: Mapping[tuple[int, int], bool] | None = None,
        right: Mapping[int, bool] | None = None,
        sender: str = DSO,
    ) -> Signed:
        body = JudgeResults(
            job,
            [
                TraceComparison(first, second, int(finding))
                for (first, second), finding in (same or {}).items()
            ],
            [TraceResidualCheck(run, int(finding)) for run, finding in (right or {}).items()],
        )
        return self.write(sender, Kind.TRACE_JUDGEMENT, body)

    def rates(self, job: int, shares: int = len(STATIONS), sender: str = DSO) -> Signed:
        body = PublishRates(job, RATES, [sha256(bytes([i])) for i in range(shares)])
        return self.write(sender, Kind.TRACE_RATES, body)

    # Job steps

    def requested(self, terms: TraceTerms | None = None) -> int:
        """Request a job, put it into effect and return its nonce."""
        self.accept(self.request(terms))
        self.barrier()
        return self.party(DSO).nonce

    def packaged(self, terms: TraceTerms | None = None) -> int:
        """Request a job and submit all packages, so that its first providers are hired."""
        job = self.requested(terms)
        self.accept(*(self.package(station, job) for station in STATIONS))
        self.barrier()
        return job

    def play(
        self,
        script: Mapping[str, str],
        terms: TraceTerms | None = None,
        close: Iterable[set[str]] = (),
    ) -> TraceJob:
        """Run a job until it needs no more results or judgements.

        Each provider submits the letters of its script in order; `-` is a missed deadline. `close`
        lists pairs of different letters that count as equal.
        """
        number = self.packaged(terms)
        left = {name: list(letters) for name, letters in script.items()}
        letters_by_run: dict[int, str] = {}
        alike = [set(pair) for pair in close]
        while (job := self.job(number)).need in (TraceNeed.RESULTS, TraceNeed.JUDGEMENT):
            if job.need is TraceNeed.RESULTS:
                late = False
                for index, run in enumerate(job.runs):
                    if run.result or run.absent:
                        continue
                    letters = left.get(run.provider) or ["-"]
                    letters_by_run[index] = letters.pop(0)
                    if letters_by_run[index] == "-":
                        late = True
                    else:
                        self.accept(self.answer(run.provider, number, letters_by_run[index]))
                if late:
                    self.pass_time((job.due_s - self.time_s) // LENGTH_S + 2)
                else:
                    self.barrier()
            else:
                done = [index for index, run in enumerate(job.runs) if run.result]
                pairs = [(first, second) for first in done for second in done if first < second]
                compared = {(finding.one, finding.other) for finding in job.same}
                judged = {finding.run for finding in job.right}
                same = {
                    (i, j): letters_by_run[i] == letters_by_run[j]
                    or {letters_by_run[i], letters_by_run[j]} in alike
                    for i, j in pairs
                    if (i, j) not in compared
                }
                right = {
                    index: letters_by_run[index] == "R" for index in done if index not in judged
                }
                self.accept(self.judgement(number, same, right))
                self.barrier()
        return job

    # State queries

    def job(self, number: int, grid_company: str = DSO) -> TraceJob:
        for key in (open_job_key(grid_company, number), ended_job_key(grid_company, number)):
            value = self.entry(key)
            if value is not None:
                assert isinstance(value.value, TraceJob)
                return value.value
        raise AssertionError(f"no job {number}")

    def standing(self, provider: str) -> tuple[int, int]:
        entry = self.entry(provider_key(provider))
        if entry is None:
            return 0, 0
        assert isinstance(entry.value, ProviderStanding)
        return entry.value.strikes, entry.value.back_in_cycle

    def gained(self, *names: str) -> dict[str, int]:
        """Return each account's non-zero gain since registration, including escrow."""
        start = {DSO: UNIT}
        gains = {
            name: sum(self.account(name)) - start.get(name, 0) for name in names or everybody()
        }
        return {name: amount for name, amount in gains.items() if amount}


def everybody() -> tuple[str, ...]:
    return (DSO, *PROVIDERS)
