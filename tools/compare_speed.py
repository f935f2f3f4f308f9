"""Time this checkout beside 0.7.0 or a later commit, and beside the market simulator ASSUME.

Both sides run alternately in fresh processes, so that a change of the machine's speed affects them
alike. A first round fills the caches and is not counted. The table shows the medians of the other
rounds, and the range of their ratios.

Usage: python tools/compare_speed.py [--commit d757e329f] [--rounds 3] [CASE ...]
"""

import argparse
import dataclasses
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from datetime import timedelta
from functools import partial
from pathlib import Path
from statistics import median
from typing import NamedTuple

from gridpact.lab.benches.community import ANSWER, START, write_day, write_members
from gridpact.lab.benches.day import through_the_year
from gridpact.lab.invoice_sender import fill_in_sender
from gridpact.lab.resource_usage import processor_s
from gridpact.simulation.scenario import builtin_scenario, load_profiles

ROOT = Path(__file__).resolve().parent.parent
ASSUME = ROOT / ".venv/assume/bin/python"
"""The interpreter of ASSUME's environment, which `make compare-speed` creates."""

# The programs below run on both commits, so they use only module paths that 0.7.0 has too.
STUDY = """
import dataclasses, sys, time
from gridpact.simulation.scenario import builtin_scenario
from gridpact.simulation.study import run_study
import structlog
structlog.configure(logger_factory=structlog.ReturnLoggerFactory())
village = builtin_scenario()
added = [dataclasses.replace(village.members[-1], participant_id="z")] * (sys.argv[1] == "100")
day = dataclasses.replace(village, network=None, carbon=None, members=(*village.members, *added))
work = lambda: run_study(day).sum_tables()
work()  # A sweep pays for imports and for reading the data files only once.
started = time.process_time()
work()
print(time.process_time() - started)
"""
LEARNING = """
import dataclasses, sys, gridpact
from gridpact.simulation.scenario import builtin_scenario
village = dataclasses.replace(builtin_scenario(), days=7)
members = [member.participant_id for member in village.members[: int(sys.argv[1])]]
env, steps = gridpact.parallel_env(village, members=members), 0
for seed in range(int(sys.argv[2])):
    _, infos = env.reset(seed=seed)
    while env.agents:
        *_, infos = env.step({name: infos[name]["default_action"] for name in env.agents})
        steps += 1
print(steps)
"""
EPISODES = 50
NETWORK = """
from gridpact.lab.benches import network
network._engines = lambda: ["pbft"]
figures = network.bench_network()["pbft, 4 validators"]
print(figures["orders_per_s"], figures["python_cpu_s"] + figures["client_cpu_s"])
"""
IDLE = """
from gridpact.lab.benches import idle
idle.SETTLE_S = 10  # CometBFT suspends no timers
print(idle.measure_idle("cometbft", 0.5)["mean_cpu_s_per_day"])
"""
COMMITS = """
import asyncio, statistics, tempfile
from pathlib import Path
from gridpact.lab.load import load_network, put_load, workload_of

async def measure(network):
    engine = await network.connect(next(iter(network.homes)))
    workload, medians = await workload_of(network, engine), []
    for pause_s in (0.7, 0):
        took_ms = []
        for order in workload.orders(25):
            await asyncio.sleep(pause_s)
            took_ms += (await put_load(engine, [order], clients=1, batch=1)).latencies_ms
        medians.append(statistics.median(took_ms))
    load = await put_load(engine, workload.orders(5000), clients=4, batch=500)
    assert not load.refused
    await engine.close()
    print(*medians, load.per_s)

with tempfile.TemporaryDirectory() as folder:
    network = load_network(Path(folder) / "network", "cometbft", 4)
    network.start()
    try:
        asyncio.run(measure(network))
    finally:
        network.stop()
"""

Figures = dict[str, float]
"""The results of one measurement, by unit."""


class Case(NamedTuple):
    """The same work, measured on this checkout and on a baseline."""

    ours: Callable[[], Figures]
    baseline: Callable[[], Figures]


def run_python(
    source: Path, *arguments: object, python: object = sys.executable, stderr: int | None = None
) -> str:
    """Run Python with the gridpact of a source folder, and return its output."""
    command = [str(python), *map(str, arguments)]
    environment = os.environ | {"PYTHONPATH": str(source), "TQDM_DISABLE": "1"}
    return subprocess.check_output(command, env=environment, text=True, stderr=stderr)


def time_command(source: Path, *arguments: object) -> Figures:
    """Return the processor time of a gridpact command and its children, and the elapsed time."""
    before_s, started = processor_s(), time.perf_counter()
    run_python(source, "-m", "gridpact", *arguments)
    return {"processor s": processor_s() - before_s, "elapsed s": time.perf_counter() - started}


def time_run(source: Path) -> Figures:
    """Trade the built-in day, with its ledger and reports."""
    return time_command(source, "run", "--out", "day", "--replace")


def time_study(source: Path, members: int = 99) -> Figures:
    """Compute the totals of the built-in day without a grid."""
    return {"processor s": float(run_python(source, "-c", STUDY, members))}


def time_sweep(source: Path) -> Figures:
    """Sweep eight seeds of the built-in village for a week, with its grid, carbon and batteries."""
    village = (source / "gridpact/data/scenarios/rural-day.toml").read_text(encoding="utf-8")
    Path("village.toml").write_text(village, encoding="utf-8")
    shutil.rmtree("sweep", ignore_errors=True)
    options = "--vary=days=7", "--vary=seed=1..8", "--jobs=2", "--out=sweep"
    return time_command(source, "sweep", "village.toml", *options)


def time_learning(source: Path, members: int) -> Figures:
    """Step through episodes of the built-in village with its grid, counting the start too."""
    before_s = processor_s()
    steps = int(run_python(source, "-c", LEARNING, members, EPISODES))
    return {"steps/s": steps / (processor_s() - before_s)}


def time_assume(operators: int) -> Figures:
    """Trade the net energy of the 100 members of `time_study` in ASSUME."""
    profiles = load_profiles(builtin_scenario())
    net_wh = (profiles.pv_wh - profiles.load_wh)[:, profiles.history :].tolist()
    Path("net.json").write_text(json.dumps([*net_wh, net_wh[-1]]), encoding="utf-8")
    script = ROOT / "tools/assume_day.py"
    result = json.loads(run_python(Path(), script, "net.json", operators, python=ASSUME))
    if not result["traded_wh"]:  # ASSUME logs its errors and carries on.
        sys.exit("ASSUME traded nothing, so its time is no baseline.")
    return {"processor s": result["processor_s"]}


def time_close(source: Path) -> Figures:
    """Close January for the 99 members of the built-in village, with an invoice for each."""
    imported = Path(f"imported-{source.parent.name}")
    if not imported.exists():
        import_month(source, imported)
    shutil.rmtree("community", ignore_errors=True)
    shutil.copytree(imported, "community")
    return time_command(source, "community", "close", "community", "2025-01", "--date=2025-02-01")


def import_month(source: Path, folder: Path) -> None:
    """Found a community with the given version, and import 31 days of quarter hours."""
    community = partial(run_python, source, "-m", "gridpact", "community")
    village = dataclasses.replace(builtin_scenario(), time_zone="+01:00")
    profiles = load_profiles(through_the_year(village, 31))
    net_wh = profiles.load_wh - profiles.pv_wh
    community("init", folder, "--name", "Village", "--unsealed", "--time-zone", "UTC")
    fill_in_sender(folder / "community.toml")
    write_members(Path("members.csv"), len(net_wh))
    community("members", folder, "members.csv")
    files = [Path(f"readings-{number:02}.csv") for number in range(len(profiles.days))]
    for number, (first, end) in enumerate(profiles.days):
        write_day(files[number], START + timedelta(days=number), net_wh[:, first:end])
    # Many homes have the same profile. An earlier version may not ask about that.
    try:
        community("import", folder, *files, stderr=subprocess.STDOUT)
    except subprocess.CalledProcessError as error:
        if not (answer := ANSWER.search(error.output)):
            raise
        community("import", folder, *files, *answer[0].split())


def time_network(source: Path) -> Figures:
    """Commit 20,000 signed orders on four PBFT validators."""
    *_, rate, spent_s = run_python(source, "-c", NETWORK).split()
    return {"orders/s": float(rate), "processor s": float(spent_s)}


def time_idle(source: Path) -> Figures:
    """Leave four CometBFT validators without work, and count all processes of each."""
    return {"s per day": float(run_python(source, "-c", IDLE).split()[-1])}


def time_commits(source: Path) -> Figures:
    """Commit orders on four CometBFT validators: after pauses, one after another, and in bulk."""
    figures = map(float, run_python(source, "-c", COMMITS).split()[-3:])
    return dict(zip(("ms, single", "ms, in turn", "orders/s"), figures, strict=True))


def list_cases(ours: Path, earlier: Path) -> dict[str, Case]:
    """Return all cases by name, given the two source folders."""
    timers = {
        "run": time_run,
        "study": time_study,
        "close": time_close,
        "pbft": time_network,
        "sweep": time_sweep,
        "learning": partial(time_learning, members=99),
        "learning-one": partial(time_learning, members=1),
        "cometbft-idle": time_idle,
        "cometbft-commits": time_commits,
    }
    cases = {name: Case(partial(f, ours), partial(f, earlier)) for name, f in timers.items()}
    cases["assume"] = Case(partial(time_study, ours, 100), partial(time_assume, 100))
    cases["assume-one-operator"] = Case(partial(time_study, ours, 100), partial(time_assume, 1))
    return cases


def print_comparison(name: str, case: Case, rounds: int) -> None:
    """Measure both sides alternately, and print a row for each unit."""
    _, *pairs = [(case.ours(), case.baseline()) for _ in range(1 + rounds)]
    for unit in pairs[0][0]:
        ours, baseline = ([pair[side][unit] for pair in pairs] for side in (0, 1))
        gains = [theirs / own for own, theirs in zip(ours, baseline, strict=True)]
        if unit.endswith("/s"):  # For a rate, more is better.
            gains = [1 / gain for gain in gains]
        print(
            f"{name:<20}{unit:<12}{median(ours):>10.4g}{median(baseline):>10.4g}"
            f"{median(gains):>8.2f}  {min(gains):.2f} to {max(gains):.2f}",
            flush=True,
        )


def main() -> None:
    """Unpack the earlier commit, and compare the chosen cases."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="by default, all but cometbft-*")
    parser.add_argument("--commit", default="d757e329f")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        sources = ROOT / "src", Path(folder) / options.commit / "src"
        archive = Path(folder) / "earlier.tar"
        git = ["git", "-C", ROOT, "archive", "--output", archive, options.commit, "src"]
        subprocess.run(git, check=True)
        shutil.unpack_archive(archive, options.commit)
        cases = list_cases(*sources)
        if unknown := set(options.cases) - set(cases):
            parser.error(f"unknown case {min(unknown)}; choose from {', '.join(cases)}")
        run_python(Path(), "-m", "compileall", "-q", *sources)
        print(f"{'case':<20}{'unit':<12}{'ours':>10}{'baseline':>10}{'gain':>8}  range")
        for name in options.cases or [name for name in cases if "cometbft" not in name]:
            print_comparison(name, cases[name], options.rounds)


if __name__ == "__main__":
    main()
