"""Each extra does its main job in an environment that has no other extra's libraries."""

import re
import shutil
import socket
import subprocess
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.error import URLError
from urllib.request import ProxyHandler, build_opener

import polars as pl
import pytest
from tests.released.recordings import unpack_recording
from tests.support.extra_environments import EXTRAS, create_environment
from tests.support.node_runs import wait_until
from tests.support.waiting import HANG_S

from gridpact.lab.invoice_sender import fill_in_sender

ROOT = Path(__file__).parents[2]
VILLAGE = ROOT / "src/gridpact/data/templates/village"
# One interpreter runs all commands of a test, because their imports take most of the time.
PROGRAM = """
import shlex, sys
from gridpact.apps.cli import main
for command in sys.argv[1:]:
    sys.argv = ["gridpact", *shlex.split(command)]
    try:
        main()
    except SystemExit as stop:
        if stop.code:
            sys.exit(f"gridpact {command} ended with {stop.code}")
"""
MEMBERS = """\
Name,metering point,direction,to
Ada,load_ada,consumption,2024-06-10
Ben,pv_ben,generation,2024-06-10
"""
UNTESTED = {"all", "grid", "simbench"}
"""`all` hides nothing, `node` covers `grid`, and the tests do not install SimBench."""


class Installation:
    def __init__(self, folder, extra):
        self.folder = folder
        self.python = create_environment(folder / "environment", extra)
        shutil.copytree(VILLAGE, folder / "village")

    def execute(self, *arguments):
        done = subprocess.run(
            [self.python, *arguments], cwd=self.folder, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def run(self, *commands):
        return self.execute("-c", PROGRAM, *commands)

    @contextmanager
    def start(self, command):
        arguments = [self.python, "-c", PROGRAM, command]
        with subprocess.Popen(arguments, cwd=self.folder, stdin=subprocess.DEVNULL) as process:
            try:
                yield process
            finally:
                process.kill()

    def edit(self, name, old, new):
        text = (self.folder / name).read_text("utf-8")
        assert old in text
        (self.folder / name).write_text(text.replace(old, new), "utf-8")


@pytest.fixture
def installation(request, tmp_path):
    """The environment of the extra that the test is named after."""
    return Installation(tmp_path, request.node.name.split("_")[1])


def test_every_extra_has_a_test():
    tested = {name.split("_")[1] for name in globals() if name.startswith("test_")}
    assert set(EXTRAS) - tested == UNTESTED


def test_run_trades_and_audits(installation):
    with pytest.raises(AssertionError, match="ModuleNotFoundError"):
        installation.execute("-c", "import stdnum")
    for name in ("trading", "consortium"):
        shutil.copytree(unpack_recording(f"0.5.0/{name}"), installation.folder / name)
    ledgers = [path.parent for path in installation.folder.glob("*/**/ledger/genesis.json")]
    assert len(ledgers) > 1
    output = installation.run(
        "init street",
        "run street/scenario.toml --out day",
        "ledger audit day/ledger",
        "ledger prove day/ledger --bill ada -o bill.proof",
        "ledger snapshot day/ledger -o day.snapshot",
        "sweep street --vary seed=1,2 --jobs 1",
        f"market clear auction {ROOT / 'examples/papers/orders.csv'}",
        *(f"ledger audit {ledger}" for ledger in (ledgers[0], ledgers[-1])),
    )
    installation.run(*re.findall(r"(?:check|restore) it with: gridpact (.+)", output))
    assert (installation.folder / "FOLDER/genesis.json").is_file()


def test_community_bills_a_month(installation):
    (installation.folder / "members.csv").write_text(MEMBERS, "utf-8")
    installation.run("community init office --name Sonnfeld --unsealed")
    fill_in_sender(installation.folder / "office/community.toml")
    installation.run(
        "community members office members.csv",
        "community import office village/homes.csv",
        "community close office 2024-06 --date 2024-07-01",
        "community status office",
        "community backup office backup",
        "ledger audit office/ledger",
    )
    assert len(list(installation.folder.glob("office/documents/2024-06/*.pdf"))) == 2


def test_web_serves_an_office(installation):
    installation.run("community init office --name Sonnfeld --unsealed")
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    opener, statuses = build_opener(ProxyHandler({})), []

    def has_answered():
        assert server.poll() is None
        with suppress(URLError), opener.open(f"http://127.0.0.1:{port}/sign-in") as response:
            statuses.append(response.status)
        return statuses

    with installation.start(f"serve office --port {port}") as server:
        wait_until(has_answered)
    assert statuses == [200]


def test_node_runs_and_governs_validators(installation):
    shutil.copytree(unpack_recording("0.5.0/consortium"), installation.folder / "consortium")
    partner = "consortium/sonnfeld-validators/validator-2"
    installation.run(
        "validator devnet --engine pbft --validators 4 --seconds 1",
        "ledger audit out/devnet/validator-1/ledger",
        f"validator proposal list {partner}",
        f"validator approval list {partner}",
    )


def test_meter_polls_a_device(installation):
    installation.run("meter init meter.toml")
    with socket.create_server(("127.0.0.1", 0)) as device:
        device.settimeout(HANG_S)
        url = f"http://127.0.0.1:{device.getsockname()[1]}/"
        with socket.create_server(("127.0.0.1", 0)) as broker:
            broker.settimeout(HANG_S)
            mqtt = f'host = "127.0.0.1"\nport = {broker.getsockname()[1]}'
            installation.edit("meter.toml", 'host = "localhost"', mqtt)
            installation.edit("meter.toml", 'kind = "mqtt"', 'kind = "http"')
            installation.edit("meter.toml", 'topic = "tele/meter/SENSOR"', f'url = "{url}"')
            with (
                installation.start("meter run meter.toml"),
                device.accept()[0] as request,
                broker.accept()[0] as connection,
            ):
                assert request.recv(3, socket.MSG_WAITALL) == b"GET"
                assert b"MQTT" in connection.recv(8, socket.MSG_WAITALL)


def test_agents_forecast_and_plan(installation):
    installation.edit(
        "village/scenario.toml", 'forecast = "seasonal_naive"', 'forecast = "learned"'
    )
    installation.edit("village/scenario.toml", '= "self_consumption"', '= "optimised"')
    installation.run("run village/scenario.toml --out day")


def test_microgrid_bargains(installation):
    installation.run("market clear microgrid")


def test_outsourcing_traces_a_flow(installation):
    network = ROOT / "tests/grid_cases/pandapower_3/net.json"
    factors = "--factor import=0.4 --factor generation=0"
    installation.run(f"market outsource {network} {factors} --out traced", "ledger audit traced")


def test_lab_fuzzes(installation):
    installation.run("lab fuzz --count 20", "lab fuzz --frames --count 20")


def test_learning_steps_an_environment(installation):
    program = """
import gridpact
env = gridpact.parallel_env("village/scenario.toml", members=["ben"], days=[0])
env.reset(seed=1)
print(*env.step({"ben": env.action_space("ben").sample()})[1])
"""
    assert installation.execute("-c", program).split() == ["ben"]


def test_cluster_sweeps_on_a_worker(installation):
    program = f"""
import sys, distributed
options = dict(processes=False, n_workers=1, host="127.0.0.1", dashboard_address=None)
with distributed.LocalCluster(protocol="tcp", **options) as cluster:
    sys.argv[1:] = [f"sweep village --vary seed=1,2 --dask {{cluster.scheduler_address}}"]
    exec({PROGRAM!r})
"""
    installation.execute("-c", program)


def test_xlsx_reads_a_workbook(installation):
    pl.read_csv(VILLAGE / "homes.csv").write_excel(installation.folder / "homes.xlsx")
    installation.run("init street --from homes.xlsx --set unit=kwh")


def test_parquet_reads_profiles(installation):
    pl.read_csv(VILLAGE / "homes.csv").write_parquet(installation.folder / "village/homes.parquet")
    installation.edit("village/scenario.toml", 'source = "csv"', 'source = "parquet"')
    installation.edit("village/scenario.toml", 'file = "homes.csv"', 'file = "homes.parquet"')
    installation.run("validate village/scenario.toml")
