"""One command withdraws certificates that another registry has issued, with any signer."""

import asyncio
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from tests.support.trading_invoices import report, start, trade
from tests.unit.apps.cli.small_run import SCENARIO, call, write_scenario

from gridpact.community.office import KEY, LEDGER
from gridpact.ledger.rules.transactions import Claim, Kind
from gridpact.node import EmbeddedEngine, LedgerStore, SimulatedKeys
from gridpact.node.client import submission
from gridpact.node.rpc import LocalApi, NodeStatus, rpc_socket_path
from gridpact.node.signer.keyfile import new_key

SEED = 7
assert f"seed = {SEED}\n" in SCENARIO


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("import")
    told = call(
        "run", write_scenario(folder), "--certificates", "granular", "--out", folder / "out"
    )
    assert told.code == 0, told.err
    return folder / "out"


@pytest.fixture
def run(finished: Path, tmp_path: Path) -> Path:
    """A copy of the run, for a test to change."""
    shutil.copytree(finished, tmp_path / "run")
    return tmp_path / "run"


def official(run: Path, form: str) -> Path:
    """Export a member's certificates, and mark them as officially issued."""
    file = run / f"{form}.csv"
    told = call("ledger", "certificates", "export", "home-1", run, "--form", form, "-o", file)
    assert told.code == 0, told.err
    file.write_text(file.read_text().replace("internal claim", "official").replace("false", "true"))
    return file


@pytest.mark.parametrize("form", ["energytag", "eu-go"])
def test_export_import_and_compare_agree(run: Path, form: str) -> None:
    file = official(run, form)
    before = call("ledger", "certificates", "compare", run, file, "--json").json["twice_wh"]
    done = call("ledger", "certificates", "import", run, file, "--seed", SEED, "--json").json
    assert done["in_force"]
    assert done["devices"] == len(before)
    assert sum(before.values()) == done["withdrawn"] + done["deficit_wh"]
    after = call("ledger", "certificates", "compare", run, file, "--json").json["twice_wh"]
    assert sum(after.values()) == done["deficit_wh"], "what was sold or used stays"
    again = call("ledger", "certificates", "import", run, file, "--seed", SEED)
    assert (again.code, "nothing new" in again.out) == (0, True)
    assert call("ledger", "audit", run).code == 0


def test_in_a_real_market_any_issuer_signs(tmp_path: Path) -> None:
    folder = start(tmp_path, "auction", "--certificates", "granular")
    trade(folder, 30, 12)
    report(folder, 29)
    trade(folder, 31, 2)
    file, ledger = tmp_path / "official.csv", folder / LEDGER
    assert call("ledger", "certificates", "export", "m1", ledger, "-o", file).code == 0
    file.write_text(file.read_text().replace("internal claim", "official").replace("false", "true"))
    done = call("ledger", "certificates", "import", ledger, file, "--key", folder / KEY, "--json")
    assert (done.code, done.err) == (0, "")
    assert done.json["devices"] == 1


def test_what_changes_nothing_is_refused_by_name(run: Path, tmp_path: Path) -> None:
    file, claims, strange = official(run, "eu-go"), tmp_path / "claims.csv", tmp_path / "other.csv"
    claims.write_text(file.read_text().replace("true", "false"))
    strange.write_text(file.read_text().replace("pv.", "gsrn-"))
    key = tmp_path / "key.json"
    new_key(key, None)
    for arguments, said in (
        ((file,), "--seed for a simulated ledger or --key"),
        ((file, "--seed", SEED + 1), "seed of the scenario"),
        ((file, "--key", key), "is not the key of issuer"),
        ((claims, "--seed", SEED), "internal claims"),
        ((strange, "--seed", SEED), "'gsrn-1'; write the ids"),
        ((file, "--seed", SEED, "--time-zone", "Vienna"), "--time-zone"),
    ):
        told = call("ledger", "certificates", "import", run, *arguments)
        assert told.code == 2, arguments
        assert said in told.err
    assert call("ledger", "certificates", "compare", run, file).code == 1


@contextmanager
def serve_ledger(home: Path) -> Iterator[None]:
    """Serve a validator's RPC socket from a thread."""
    ready, over = threading.Event(), threading.Event()

    async def serve() -> None:
        engine = await EmbeddedEngine.start(LedgerStore.open(home / "ledger"))
        status = "validator-1", "embedded", engine.genesis_hash, 0, b"", b"", "", 0, 0
        rpc_server = LocalApi(engine, lambda number: NodeStatus(number, *status))
        try:
            await rpc_server.start(rpc_socket_path(home))
            ready.set()
            await asyncio.to_thread(over.wait)
        finally:
            ready.set()
            await rpc_server.close()
            await engine.close()

    thread = threading.Thread(target=asyncio.run, args=(serve(),))
    thread.start()
    ready.wait()
    try:
        yield
    finally:
        over.set()
        thread.join()


def test_an_issuer_with_its_own_key_on_a_validator_that_runs(
    run: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file, key = official(run, "eu-go"), tmp_path / "issuer.json"
    new_key(key, None, seed=SimulatedKeys(SEED).pair("issuer")[1][:32])
    (run / "node.json").write_text("{}")
    monkeypatch.setattr(submission, "ANSWER_S", 0.1)
    told = call("ledger", "certificates", "import", run, file, "--key", key)
    assert (told.code, "gridpact node" in told.err) == (2, True)
    monkeypatch.undo()
    with serve_ledger(run):
        told = call("ledger", "certificates", "import", run, file, "--key", key)
    assert told.code == 0, told.err
    assert "in force from the next phase on" in told.out
    store = LedgerStore.open(run / "ledger", writable=False)
    try:
        claims = [entry.value for _, entry in store.entries() if isinstance(entry.value, Claim)]
    finally:
        store.close()
    assert {claim.kind for claim in claims} == {Kind.REPORT_OFFICIAL}
