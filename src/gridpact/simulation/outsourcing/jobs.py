"""An outsourced tracing job recorded on a ledger: request, packages, results, checks and rates.

All parties run in this process and sign with simulated keys, except that providers compute in
separate processes. The ledger holds only hashes; the data are stored beside it in `packages`,
`shares` and `rates.json`.

Source: [SUN23], sections 3.1 and 4.3.
"""

import asyncio
import secrets
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.consensus.engines import VALIDATORS
from gridpact.core.codec import sha256
from gridpact.core.errors import invariant
from gridpact.core.files import write_atomically
from gridpact.core.model import Role
from gridpact.core.model.trace_jobs import (
    ProviderStanding,
    TraceComparison,
    TraceJob,
    TraceMode,
    TraceNeed,
    TraceResidualCheck,
    TraceState,
    TraceTerms,
)
from gridpact.energy.carbon.masking import Answer, carbon_rates, problem_of
from gridpact.ledger.kernel import Account, account_key, system_key
from gridpact.ledger.rules.keys import ended_job_key, open_job_key, provider_key
from gridpact.ledger.rules.transactions import (
    JudgeResults,
    Kind,
    PublishRates,
    RequestTrace,
    SendPackage,
    SendResult,
)
from gridpact.ledger.settlement.arbitration import CENTRE, Mode, exposure
from gridpact.node import SimulatedKeys
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.launcher import run_engine, running_ledger
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.simulation.outsourcing.anchorers import Anchorers
from gridpact.simulation.outsourcing.communities import Community
from gridpact.simulation.outsourcing.driver import (
    GRID_COMPANY,
    SLOT_S,
    START_S,
    ChainDriver,
    genesis_of_trace,
)
from gridpact.simulation.outsourcing.packages import (
    FlowPart,
    Part,
    decrypt_part,
    encrypt_part,
    encrypt_to,
    join_parts,
    split,
)
from gridpact.simulation.outsourcing.providers import Provider, Terms
from gridpact.simulation.outsourcing.providers.client import (
    AnswerVerifier,
    build_verifier,
    compute_in_house,
    hire,
)

if TYPE_CHECKING:
    from gridpact.core.model.carbon import SolvedFlow
    from gridpact.energy.carbon.emissions import CoalUnit
    from gridpact.energy.carbon.masking.problem import Problem as Equations
    from gridpact.energy.carbon.masking.problem import Rates

LEDGER, PACKAGES, SHARES, RATES = "ledger", "packages", "shares", "rates.json"
CHAINS = "chains"
"""Names of the entries in a run's folder."""
STAGE_SLOTS = 4
"""Time allowed for each stage, in slots of market time."""


@dataclass(frozen=True, slots=True)
class JobTerms:
    """The terms that the grid operator offers for a job."""

    mode: TraceMode
    fee_nano: int
    centre_cost_nano: int
    timeout_s: float
    """Time limit of a provider process, in wall-clock seconds."""
    provider_timeout_s: Mapping[str, float] = field(default_factory=dict)
    """Overrides of the time limit, by provider name."""
    snapshot_s: int = START_S
    """Start of the slot that is traced."""


@dataclass(frozen=True, slots=True)
class Hosts:
    """The engine and chain layout that host a job."""

    engine: str = EMBEDDED
    """Engine of the parent chain; a networked engine runs four validators per chain."""
    slaves: bool = False
    """Whether each substation packages on its own child chain, anchored on the ledger."""
    child_engine: str | None = None
    """Engine of the child chains; None means that of the parent chain."""


ONE_CHAIN = Hosts()


class RatesFile(msgspec.Struct, frozen=True):
    """Carbon rates of loads and branches in t/h, for the whole network or one substation's part."""

    salt: str
    """64 random hexadecimal digits, so that the hash reveals nothing about the rates."""
    loads: list[tuple[str, float]]
    """Pairs of a bus and the carbon rate of its load."""
    branches: list[tuple[str, float, float]]
    """Each branch with the carbon rate that enters it and the rate that is lost in it."""


@dataclass(frozen=True, slots=True)
class JobStep:
    """State of a job after a barrier that changed it."""

    phase: int
    state: TraceState
    need: TraceNeed


@dataclass(frozen=True, slots=True)
class OutsourcedRun:
    """Result of a job."""

    key: str
    """State key of the job, for proofs."""
    job: TraceJob
    steps: tuple[JobStep, ...]
    right: tuple[bool | None, ...]
    """Result of the residual check for each run of the job; None if the run has no result."""
    gained_nano: Mapping[str, int]
    """Balance change of each account since registration."""
    standings: Mapping[str, ProviderStanding]
    """Reputation of the providers that delivered wrong results."""
    residual_nano: int
    """Sum of all accounts, including escrow; 0 if money is conserved."""
    load_t_per_h: float
    loss_t_per_h: float
    folder: Path


@starts_a_loop
def outsource_on_ledger(
    network: Part,
    commands: Sequence[Sequence[str]],
    substations: int,
    folder: Path,
    terms: JobTerms,
    seed: int,
    hosts: Hosts = ONE_CHAIN,
) -> OutsourcedRun:
    """Run an outsourced tracing job on a new ledger.

    Args:
        network: the network; no single party holds all of it until the packages are merged.
        commands: the command that starts each provider.
        substations: number of substations among which the network is split.
        folder: folder of the run, which must be empty or absent.
        terms: terms of the job.
        seed: seed of all simulated keys.
        hosts: engine and layout of the ledger and any child chains.

    Raises:
        InputError: there are more substations than buses, or the folder holds a ledger.
        TracingError: power circulates in a loop without a source.
    """
    stations = [f"substation-{i + 1}" for i in range(substations)]
    parts = dict(zip(stations, split(network, substations), strict=True))
    problem_of(network.solve()[0])  # Reject an untraceable network before hiring providers.
    keys = SimulatedKeys(seed)
    child_engine = hosts.child_engine or hosts.engine

    async def play() -> OutsourcedRun:
        async with AsyncExitStack() as stack:

            async def start_chain(ledger: Path, chain: str, engine_name: str) -> ChainDriver:
                validators = 1 if engine_name == EMBEDDED else VALIDATORS
                genesis = genesis_of_trace(keys, chain, validators)
                engine = await stack.enter_async_context(run_engine(engine_name, ledger, genesis))
                return ChainDriver.on(engine, keys)

            driver = await start_chain(folder / LEDGER, "tracing", hosts.engine)
            communities, ledgers = [], {}
            for name, part in parts.items() if hosts.slaves else ():
                ledger = folder / CHAINS / name / LEDGER
                child_driver = await start_chain(ledger, name, child_engine)
                communities.append(Community(name, part, child_driver))
                ledgers[name] = [running_ledger(ledger)]
            await driver.open(dict.fromkeys(stations, Role.SUBSTATION))
            anchorers = Anchorers(driver, ledgers)
            await anchorers.register()
            return await trace_on(parts, communities, anchorers, commands, folder, terms)

    return asyncio.run(play())


async def trace_on(
    parts: Mapping[str, Part],
    communities: Sequence[Community],
    anchorers: Anchorers,
    commands: Sequence[Sequence[str]],
    folder: Path,
    terms: JobTerms,
    own: Part | None = None,
) -> OutsourcedRun:
    """Run a job on chains that are already running.

    Args:
        parts: the data of each substation; all must be registered on the parent chain.
        communities: the substations that have their own chain.
        anchorers: anchorers of these chains, which must be registered.
        commands: the command that starts each provider.
        folder: folder for the data whose hashes the ledger holds.
        terms: terms of the job.
        own: network data that the grid operator holds itself.
    """
    async with AsyncExitStack() as stack:
        providers = {}
        for number, command in enumerate(commands, 1):
            name = f"cloud-{number}"
            providers[name] = Provider(name, command, timeout_s=terms.provider_timeout_s.get(name))
            stack.push_async_callback(providers[name].close)
        chains = {community.name: community for community in communities}
        return await _JobSimulation(providers, parts, chains, anchorers, folder, terms, own).run()


@dataclass
class _JobSimulation:
    """Simulates all parties of one job."""

    providers: Mapping[str, Provider]
    parts: Mapping[str, Part]
    """Network data of each substation."""
    communities: Mapping[str, Community]
    """Child chain of each substation that has one."""
    anchorers: Anchorers
    folder: Path
    terms: JobTerms
    own: Part | None
    """Network data that the grid operator holds itself."""
    held_nano: int = 0
    """The grid operator's deposit."""
    number: int = 0
    """Nonce of the transaction that requested the job."""
    coal_units: dict[str, CoalUnit] = field(default_factory=dict)
    """Units whose curves the providers evaluate, by source id, in the order of their answers."""
    answers: dict[int, Answer] = field(default_factory=dict)
    """Unmasked tracing results, by their index in the job's `runs`."""
    steps: list[JobStep] = field(default_factory=list)
    result: Rates | None = None

    @property
    def driver(self) -> ChainDriver:
        """Return the driver of the parent chain."""
        return self.anchorers.driver

    async def run(self) -> OutsourcedRun:
        driver, terms = self.driver, self.terms
        mode = Mode.DOUBLE if terms.mode is TraceMode.DOUBLE else Mode.RESIDUAL
        self.held_nano = exposure(mode, terms.fee_nano, terms.centre_cost_nano)
        providers = dict.fromkeys(self.providers, Role.CLOUD_PROVIDER)
        await driver.open({GRID_COMPANY: Role.GRID_COMPANY, **providers}, self.held_nano)
        for community in self.communities.values():
            await community.open()
        self.number = driver.wallet.next_nonce(GRID_COMPANY)
        await driver.send([(GRID_COMPANY, Kind.TRACE_REQUEST, self._request())])
        await driver.barrier()
        job = await self._job()
        await self._package()
        await driver.barrier()
        problem, verifier, flow, factors = self._assemble_problem()
        while (job := await self._job()).need is not TraceNeed.NOTHING:
            match job.need:
                case TraceNeed.RESULTS if await self._work(job, problem):
                    await driver.barrier()
                case TraceNeed.JUDGEMENT:
                    await driver.send(
                        [(GRID_COMPANY, Kind.TRACE_JUDGEMENT, self._verify_results(job, verifier))]
                    )
                    await driver.barrier()
                case TraceNeed.RATES:
                    await self._publish(job, problem, flow, factors)
                    await driver.barrier()
                case _:
                    await driver.pass_by(job.due_s)
        return await self._build_run(job, verifier)

    def _request(self) -> RequestTrace:
        now_s = self.driver.now_s
        return RequestTrace(
            self.driver.market,
            TraceTerms(
                first_start_s=self.terms.snapshot_s,
                slots=1,
                substations=list(self.parts),
                providers=list(self.providers),
                mode=self.terms.mode,
                fee_nano=self.terms.fee_nano,
                centre_cost_nano=self.terms.centre_cost_nano,
                packages_by_s=now_s + STAGE_SLOTS * SLOT_S,
                results_by_s=now_s + 2 * STAGE_SLOTS * SLOT_S,
            ),
        )

    async def _job(self) -> TraceJob:
        keys = [key(GRID_COMPANY, self.number) for key in (open_job_key, ended_job_key)]
        jobs = [job for job in await self.driver.values(keys) if isinstance(job, TraceJob)]
        invariant(len(jobs) == 1, "a job must be either open or ended")
        step = JobStep(await self.driver.read_phase(), jobs[0].state, jobs[0].need)
        if not self.steps or (self.steps[-1].state, self.steps[-1].need) != (step.state, step.need):
            self.steps.append(step)
        return jobs[0]

    async def _package(self) -> None:
        """Encrypt each substation's package to the grid operator, and record its hash."""
        to_key, transactions = self.driver.wallet.keys.pair(GRID_COMPANY)[0], []
        for name, part in self.parts.items():
            if community := self.communities.get(name):
                master = self.driver.wallet.genesis_hash
                box = await community.package(master, self.number, to_key)
            else:
                box = encrypt_part(part, to_key)
            self._write(PACKAGES, f"{name}.box", box)
            body = SendPackage(GRID_COMPANY, self.number, sha256(box))
            transactions.append((name, Kind.TRACE_PACKAGE, body))
        await self.anchorers.anchor(whole=True)
        await self.driver.send(transactions)

    def _assemble_problem(self) -> tuple[Equations, AnswerVerifier, SolvedFlow, list[float]]:
        """Merge all packages and solve their power flow, acting as the grid operator."""
        keys = self.driver.wallet.keys.pair(GRID_COMPANY)
        paths = (self.folder / PACKAGES / f"{name}.box" for name in self.parts)
        parts = [decrypt_part(path.read_bytes(), *keys) for path in paths]
        whole = join_parts([*parts, self.own] if self.own else parts)
        if isinstance(whole, FlowPart):
            self.coal_units = {name: unit for _, name, unit in whole.coal_units}
        flow, factors = whole.solve()
        problem = problem_of(flow)
        return problem, build_verifier(problem, list(self.coal_units.values())), flow, factors

    async def _work(self, job: TraceJob, problem: Equations) -> bool:
        """Have each assigned provider compute its pending result; return whether all delivered."""
        terms = Terms(timeout_s=self.terms.timeout_s)
        units = list(self.coal_units.values())
        pending = [
            (place, run.provider)
            for place, run in enumerate(job.runs)
            if not run.result and not run.absent
        ]

        async def one(place: int, name: str) -> tuple[str, bytes, bytes] | None:
            if name == CENTRE:
                answer = self.answers[place] = compute_in_house(problem, units)
                return GRID_COMPANY, sha256(b"in the clear"), sha256(answer.x_mw.tobytes())
            reply = await hire(problem, units, self.providers[name], terms)
            if reply is None or (decoded := reply.unmask()) is None:
                return None
            self.answers[place] = decoded
            return name, *reply.hashes

        replies = await asyncio.gather(*(one(*task_args) for task_args in pending))
        transactions = [
            (sender, Kind.TRACE_RESULT, SendResult(GRID_COMPANY, self.number, task, result))
            for sender, task, result in filter(None, replies)
        ]
        await self.driver.send(transactions)
        return all(replies)

    def _verify_results(self, job: TraceJob, verifier: AnswerVerifier) -> JudgeResults:
        """Check all recorded results that have not been judged yet."""
        answers = self.answers
        known = {(entry.one, entry.other) for entry in job.same}
        checked = {entry.run for entry in job.right}
        same, right = [], []
        if job.terms.mode is TraceMode.DOUBLE:
            same = [
                TraceComparison(first, second, int(verifier.same(answers[first], answers[second])))
                for first, second in combinations(sorted(answers), 2)
                if (first, second) not in known
            ]
        if job.terms.mode is TraceMode.RESIDUAL or job.state is TraceState.THIRD:
            right = [
                TraceResidualCheck(index, int(verifier.right(answers[index])))
                for index in sorted(answers)
                if index not in checked
            ]
        return JudgeResults(self.number, same, right)

    async def _publish(
        self, job: TraceJob, problem: Equations, flow: SolvedFlow, factors: Sequence[float]
    ) -> None:
        """Publish the hash of all carbon rates, and send each substation only its own rates."""
        network = flow.network
        answer = self.answers[job.stands]
        t_per_mwh = np.array(factors)
        t_per_mwh[[network.source_ids.index(name) for name in self.coal_units]] = answer.t_per_mwh
        rates = self.result = carbon_rates(problem, answer.x_mw, t_per_mwh)
        loads = dict(zip(network.bus_ids, rates.load.tolist(), strict=True))
        branches = {
            name: (name, rate, loss)
            for name, rate, loss in zip(
                network.branch_ids, rates.branch.tolist(), rates.loss.tolist(), strict=True
            )
        }
        all_rates = RatesFile(secrets.token_hex(32), list(loads.items()), list(branches.values()))
        data, shares = msgspec.json.encode(all_rates), []
        self._write("", RATES, data)
        for name, part in self.parts.items():
            # Buses joined by switches are merged in the flow, under one of their IDs.
            share = RatesFile(
                secrets.token_hex(32),
                [(bus, loads[bus]) for bus in part.buses if bus in loads],
                [branches[branch] for branch, *_ in part.branches],
            )
            box = encrypt_to(self.driver.wallet.keys.pair(name)[0], msgspec.json.encode(share))
            self._write(SHARES, f"{name}.box", box)
            shares.append(sha256(box))
            if name in self.communities:
                await self.communities[name].receive(box)
        await self.anchorers.anchor(whole=True)
        body = PublishRates(self.number, sha256(data), shares)
        await self.driver.send([(GRID_COMPANY, Kind.TRACE_RATES, body)])

    def _write(self, where: str, name: str, data: bytes) -> None:
        (self.folder / where).mkdir(parents=True, exist_ok=True)
        write_atomically(self.folder / where / name, data)

    async def _build_run(self, job: TraceJob, verifier: AnswerVerifier) -> OutsourcedRun:
        parties = [GRID_COMPANY, *self.providers]
        accounts = await self.driver.values([account_key(name) for name in parties])
        systems = await self.driver.values([system_key(name) for name in ("bank", "fund", "grid")])
        sums = [
            value.available_nano + value.escrow_nano
            for value in (*accounts, *systems)
            if isinstance(value, Account)
        ]
        gained = dict(zip(parties, sums, strict=False))
        gained[GRID_COMPANY] -= self.held_nano
        entries = await self.driver.values([provider_key(name) for name in self.providers])
        standings = {
            name: value
            for name, value in zip(self.providers, entries, strict=True)
            if isinstance(value, ProviderStanding)
        }
        answers = [self.answers.get(index) for index in range(len(job.runs))]
        return OutsourcedRun(
            key=ended_job_key(GRID_COMPANY, self.number),
            job=job,
            steps=tuple(self.steps),
            right=tuple(None if answer is None else verifier.right(answer) for answer in answers),
            gained_nano=gained,
            standings=standings,
            residual_nano=sum(sums),
            load_t_per_h=float(self.result.load.sum()) if self.result is not None else 0.0,
            loss_t_per_h=float(self.result.loss.sum()) if self.result is not None else 0.0,
            folder=self.folder,
        )
