"""A trace handed out with everything on a ledger: request, packages, results, judgements, rates.

All parties sit in this process and sign with simulated keys; providers are processes of their own.
What the ledger has hashes of lies beside it: `packages`, `shares` and `rates.json`.

Source: [SUN23], sections 3.1 and 4.3.
"""

from __future__ import annotations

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
    TraceJob,
    TraceMode,
    TraceNeed,
    TraceRight,
    TraceSame,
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
from gridpact.node.launcher import hosted, running_ledger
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
    Part,
    decrypted,
    encrypted,
    joined,
    sealed_to,
    split,
)
from gridpact.simulation.outsourcing.providers import Provider, Terms
from gridpact.simulation.outsourcing.providers.client import AnswerJudge, computed, hire, judge_of

if TYPE_CHECKING:
    from gridpact.core.model.carbon import SolvedFlow
    from gridpact.energy.carbon.masking.problem import Problem as Equations
    from gridpact.energy.carbon.masking.problem import Rates

LEDGER, PACKAGES, SHARES, RATES = "ledger", "packages", "shares", "rates.json"
CHAINS = "chains"
"""What a run's folder holds."""
STAGE_SLOTS = 4
"""What each stage has, in slots of market time."""
UNITS = ()
"""No source has its coal curve worked out by providers: their intensities are given."""


@dataclass(frozen=True, slots=True)
class JobTerms:
    """What the grid company offers."""

    mode: TraceMode
    fee_nano: int
    centre_cost_nano: int
    timeout_s: float
    """How long a process may work, in seconds of this machine's clock."""
    provider_timeout_s: Mapping[str, float] = field(default_factory=dict)
    """The same for single providers, by name."""
    snapshot_s: int = START_S
    """Start of the slot that is traced."""


@dataclass(frozen=True, slots=True)
class Hosts:
    """The engine, and the number of chains."""

    engine: str = EMBEDDED
    """Of all chains; those of a network have four validators each."""
    slaves: bool = False
    """Whether each substation packages on a chain of its own, anchored on the ledger."""


ONE_CHAIN = Hosts()


class RatesFile(msgspec.Struct, frozen=True):
    """Carbon rates, t/h; a share has those of one substation."""

    salt: str
    """64 random hexadecimal digits, so that the hash tells nobody anything."""
    loads: list[tuple[str, float]]
    """By bus."""
    branches: list[tuple[str, float, float]]
    """(id, entering, lost)."""


@dataclass(frozen=True, slots=True)
class Seen:
    """State of a job after a barrier that changed it."""

    phase: int
    state: TraceState
    need: TraceNeed


@dataclass(frozen=True, slots=True)
class OutsourcedRun:
    """Result of a job."""

    key: str
    """Of the job in the state, for proofs."""
    job: TraceJob
    steps: tuple[Seen, ...]
    right: tuple[bool | None, ...]
    """By run of the job: what the residual check says of it; None without a result."""
    gained_nano: Mapping[str, int]
    """By account, from registration on."""
    standings: Mapping[str, ProviderStanding]
    """Of providers with wrong results."""
    residual_nano: int
    """Sum of all accounts, escrow included; 0 when nothing appeared or vanished."""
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
    """Have a network traced, on a new ledger.

    Args:
        network: no single party has all of it until packages are put together.
        commands: what starts each provider.
        substations: how many parts package the network.
        folder: of the run, empty or absent.
        terms: of the job.
        seed: of all simulated keys.
        hosts: of the ledger, and of slave chains if there are any.
    Raises:
        InputError: more substations than buses, or a ledger in the folder.
        TracingError: power goes in a ring that no source feeds.
    """
    stations = [f"substation-{i + 1}" for i in range(substations)]
    parts = dict(zip(stations, split(network, substations), strict=True))
    problem_of(network.solve()[0])  # what cannot be traced is refused before anybody is hired
    keys, validators = SimulatedKeys(seed), 1 if hosts.engine == EMBEDDED else VALIDATORS

    async def play() -> OutsourcedRun:
        async with AsyncExitStack() as stack:

            async def begun(ledger: Path, chain: str) -> ChainDriver:
                genesis = genesis_of_trace(keys, chain, validators)
                engine = await stack.enter_async_context(hosted(hosts.engine, ledger, genesis))
                return ChainDriver.on(engine, keys)

            driver = await begun(folder / LEDGER, "tracing")
            communities, ledgers = [], {}
            for name, part in parts.items() if hosts.slaves else ():
                ledger = folder / CHAINS / name / LEDGER
                communities.append(Community(name, part, await begun(ledger, name)))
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
    """Play a job on running chains.

    Args:
        parts: what each substation knows; all of them are registered on the master chain.
        communities: substations with a chain of their own.
        anchorers: of these chains, which are registered.
        commands: what starts each provider.
        folder: for what the ledger has hashes of.
        terms: of the job.
        own: what the grid company knows itself.
    """
    async with AsyncExitStack() as stack:
        providers = {}
        for number, command in enumerate(commands, 1):
            name = f"cloud-{number}"
            providers[name] = Provider(name, command, timeout_s=terms.provider_timeout_s.get(name))
            stack.push_async_callback(providers[name].close)
        chains = {community.name: community for community in communities}
        return await _Play(providers, parts, chains, anchorers, folder, terms, own).run()


@dataclass
class _Play:
    """All parties of one job."""

    providers: Mapping[str, Provider]
    parts: Mapping[str, Part]
    """By substation."""
    communities: Mapping[str, Community]
    """By substation, where each has a chain of its own."""
    anchorers: Anchorers
    folder: Path
    terms: JobTerms
    own: Part | None
    """What the grid company knows itself."""
    held_nano: int = 0
    """What the grid company has paid in."""
    number: int = 0
    """Nonce of the request."""
    answers: dict[int, Answer] = field(default_factory=dict)
    """What the grid company has opened, by run."""
    steps: list[Seen] = field(default_factory=list)
    result: Rates | None = None

    @property
    def driver(self) -> ChainDriver:
        """Return the driver of the master chain."""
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
        problem, judge, flow, factors = self._put_together()
        while (job := await self._job()).need is not TraceNeed.NOTHING:
            match job.need:
                case TraceNeed.RESULTS if await self._work(job, problem):
                    await driver.barrier()
                case TraceNeed.JUDGEMENT:
                    await driver.send(
                        [(GRID_COMPANY, Kind.TRACE_JUDGEMENT, self._judged(job, judge))]
                    )
                    await driver.barrier()
                case TraceNeed.RATES:
                    await self._publish(job, problem, flow, factors)
                    await driver.barrier()
                case _:
                    await driver.pass_by(job.due_s)
        return await self._found(job, judge)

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
        found = [job for job in await self.driver.values(keys) if isinstance(job, TraceJob)]
        invariant(len(found) == 1, "a job is open or has ended")
        seen = Seen(self.driver.phase, found[0].state, found[0].need)
        if not self.steps or (self.steps[-1].state, self.steps[-1].need) != (seen.state, seen.need):
            self.steps.append(seen)
        return found[0]

    async def _package(self) -> None:
        """Encrypt the package of each substation to the grid company, and anchor its hash."""
        to_key, sent = self.driver.wallet.keys.pair(GRID_COMPANY)[0], []
        for name, part in self.parts.items():
            if community := self.communities.get(name):
                master = self.driver.wallet.genesis_hash
                box = await community.package(master, self.number, to_key)
            else:
                box = encrypted(part, to_key)
            self._write(PACKAGES, f"{name}.box", box)
            body = SendPackage(GRID_COMPANY, self.number, sha256(box))
            sent.append((name, Kind.TRACE_PACKAGE, body))
        await self.anchorers.anchor(whole=True)
        await self.driver.send(sent)

    def _put_together(self) -> tuple[Equations, AnswerJudge, SolvedFlow, list[float]]:
        """Solve the power flow of all packages, as the grid company does."""
        keys = self.driver.wallet.keys.pair(GRID_COMPANY)
        paths = (self.folder / PACKAGES / f"{name}.box" for name in self.parts)
        parts = [decrypted(path.read_bytes(), *keys) for path in paths]
        flow, factors = joined([*parts, self.own] if self.own else parts).solve()
        problem = problem_of(flow)
        return problem, judge_of(problem, UNITS), flow, factors

    async def _work(self, job: TraceJob, problem: Equations) -> bool:
        """Ask for the results that are awaited; tell whether all have come."""
        terms = Terms(timeout_s=self.terms.timeout_s)
        waiting = [
            (place, run.provider)
            for place, run in enumerate(job.runs)
            if not run.result and not run.absent
        ]

        async def one(place: int, name: str) -> tuple[str, bytes, bytes] | None:
            if name == CENTRE:
                answer = self.answers[place] = computed(problem, UNITS)
                return GRID_COMPANY, sha256(b"in the clear"), sha256(answer.x_mw.tobytes())
            reply = await hire(problem, UNITS, self.providers[name], terms)
            if reply is None or (found := reply.opened()) is None:
                return None
            self.answers[place] = found
            return name, *reply.hashes

        given = await asyncio.gather(*(one(*each) for each in waiting))
        sent = [
            (who, Kind.TRACE_RESULT, SendResult(GRID_COMPANY, self.number, task, result))
            for who, task, result in filter(None, given)
        ]
        await self.driver.send(sent)
        return all(given)

    def _judged(self, job: TraceJob, judge: AnswerJudge) -> JudgeResults:
        """Check all results that are anchored and were not judged before."""
        answers = self.answers
        known = {(each.one, each.other) for each in job.same}
        tried = {each.run for each in job.right}
        same, right = [], []
        if job.terms.mode is TraceMode.DOUBLE:
            same = [
                TraceSame(one, other, int(judge.same(answers[one], answers[other])))
                for one, other in combinations(sorted(answers), 2)
                if (one, other) not in known
            ]
        if job.terms.mode is TraceMode.RESIDUAL or job.state is TraceState.THIRD:
            right = [
                TraceRight(place, int(judge.right(answers[place])))
                for place in sorted(answers)
                if place not in tried
            ]
        return JudgeResults(self.number, same, right)

    async def _publish(
        self, job: TraceJob, problem: Equations, flow: SolvedFlow, factors: Sequence[float]
    ) -> None:
        """Publish the hash of all rates, and give each substation its own share alone."""
        network = flow.network
        x_mw = self.answers[job.stands].x_mw
        rates = self.result = carbon_rates(problem, x_mw, np.array(factors))
        loads = dict(zip(network.bus_ids, rates.load.tolist(), strict=True))
        branches = {
            name: (name, *both)
            for name, *both in zip(
                network.branch_ids, rates.branch.tolist(), rates.loss.tolist(), strict=True
            )
        }
        whole = RatesFile(secrets.token_hex(32), list(loads.items()), list(branches.values()))
        data, shares = msgspec.json.encode(whole), []
        self._write("", RATES, data)
        for name, part in self.parts.items():
            # Buses that switches join are one in the flow, and have one of their ids there.
            share = RatesFile(
                secrets.token_hex(32),
                [(bus, loads[bus]) for bus in part.buses if bus in loads],
                [branches[branch] for branch, *_ in part.branches],
            )
            box = sealed_to(self.driver.wallet.keys.pair(name)[0], msgspec.json.encode(share))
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

    async def _found(self, job: TraceJob, judge: AnswerJudge) -> OutsourcedRun:
        people = [GRID_COMPANY, *self.providers]
        accounts = await self.driver.values([account_key(name) for name in people])
        systems = await self.driver.values([system_key(name) for name in ("bank", "fund", "grid")])
        sums = [
            each.available_nano + each.escrow_nano
            for each in (*accounts, *systems)
            if isinstance(each, Account)
        ]
        gained = dict(zip(people, sums, strict=False))
        gained[GRID_COMPANY] -= self.held_nano
        held = await self.driver.values([provider_key(name) for name in self.providers])
        standings = {
            name: each
            for name, each in zip(self.providers, held, strict=True)
            if isinstance(each, ProviderStanding)
        }
        answers = [self.answers.get(place) for place in range(len(job.runs))]
        return OutsourcedRun(
            key=ended_job_key(GRID_COMPANY, self.number),
            job=job,
            steps=tuple(self.steps),
            right=tuple(None if one is None else judge.right(one) for one in answers),
            gained_nano=gained,
            standings=standings,
            residual_nano=sum(sums),
            load_t_per_h=float(self.result.load.sum()) if self.result is not None else 0.0,
            loss_t_per_h=float(self.result.loss.sum()) if self.result is not None else 0.0,
            folder=self.folder,
        )
