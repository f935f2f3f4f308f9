"""Duty, office, member and meter keys change while a community's node and web app keep running."""

import asyncio
import shutil
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from tests.support.node_runs import advance, at, read_value, wait_until
from tests.support.served_site import serving
from tests.support.trading_community import admit, found, run
from tests.unit.apps.cli.small_run import call

from gridpact import MemberClient
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.device_key import DeviceKeyFile
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.duties import add_duties
from gridpact.community.actions.backups import office_key
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.backups.running_key import NODE
from gridpact.community.actions.trading.node_key import NodeKey
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.model import Party, SlotOrders
from gridpact.ledger.rules.transactions import Kind, RotateKey
from gridpact.markets.bilateral.offers import OFFERS
from gridpact.node import audit_ledger
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import DUTY_KEY, create_next_key
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import SigningKey, new_key, public_key, unlock
from gridpact.operations.view import read_ledger

METER = (
    'device = "device.toml"\n[source]\nkind = "file"\npath = "x"\n[orders]\nkey = "member.key"\n'
)
OPEN_ORDERS = {
    "bilateral": ("m2", OFFERS),
    "blocks": ("m1", "placed"),
    "microgrid": ("m1", "bids"),
    "requests": ("m1", "requests"),
}


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    folder = found(tmp_path_factory.mktemp("keys")).folder
    advance(folder, at(1, -11), NodeKey(folder, unlock(folder / KEY)).list_agents)
    return folder


@pytest.fixture
def folder(prepared, tmp_path):
    return shutil.copytree(prepared, tmp_path / "c")


@pytest.fixture
def served(folder, tmp_path):
    """The web app with the node's duties; Ada has her own key and a meter."""
    site = add_duties(open_site(folder, unlock(folder / KEY)))
    with serving(site) as server:
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        run("meter", "key", key := tmp_path / "member.key")
        run("community", "key", folder, "--member", "m1", "--public-key", key)
        device = tmp_path / "device.toml"
        run("community", "meter", folder, "m1", "--server", server.address, "-o", device)
        (meter := tmp_path / "meter.toml").write_text(METER)
        client = MemberClient(server.address, "m1", key)
        yield SimpleNamespace(site=site, address=server.address, meter=meter, client=client)
    assert audit_ledger(folder / LEDGER).ok


def read_key(folder, party):
    return read_value(folder, f"party/{party}", Party).public_key


def count_orders(folder, member):
    with read_ledger(folder / LEDGER) as view:
        return len(view.scan(f"orders/{member}/", SlotOrders))


def send_rotation(folder, party, old, new):
    """Leave a rotation waiting for its barrier, as a killed command does."""
    written = TransactionRequest(Author(party, old.sign), Kind.ROTATE_KEY, RotateKey(new, 0), None)
    assert send(folder / LEDGER, [written]) == [0]


def test_every_key_rotates_beside_a_running_server(folder, served, tmp_path):
    old_duty, device = public_key(folder / DUTY_KEY), DeviceKeyFile(tmp_path / "device.toml")
    run("validator", "duty-key", "rotate", folder)
    assert read_key(folder, "operator") == public_key(folder / DUTY_KEY) != old_duty
    for passphrase in (b"first", b"second"):  # The server does not look in between.
        old = unlock(folder / KEY, b"first")
        office_key.replace_key(Office.open(folder), old, passphrase)
    jobs = served.site.folder.community.jobs
    with jobs.open_locked():
        assert jobs.require_key().public == read_key(folder, "office")
    # These take effect only if the node sends barriers with its new key.
    old_member, old_device = read_key(folder, "m1"), device.unlock(device.path)
    run("meter", "rotate", served.meter, "--member")
    run("meter", "rotate", served.meter)
    assert read_key(folder, "m1") == public_key(tmp_path / "member.key") != old_member
    assert served.client.fetch_account().orders  # It was opened with the old key.

    async def follow():
        async with Server(served.address) as server:
            signer = Signer("m1-meter1", old_device, await server.market(), device.find_key)
            await signer.last_nonce(server)
            return signer.key.public

    assert asyncio.run(follow()) == device.read_public_key(device.path) != old_device.public
    assert not [*tmp_path.glob("*.next"), *folder.glob("duty-key-*")]


def test_members_rotation_is_finished_after_an_interruption(folder, served, tmp_path):
    path = tmp_path / "member.key"
    new = new_key(tmp_path / "member.key.next", None)
    send_rotation(folder, "m1", unlock(path), new)
    wait_until(lambda: read_key(folder, "m1") == new)
    assert served.client.fetch_account().orders
    assert served.client.rotate_key() == new == public_key(path)


def test_suspended_key_neither_reads_nor_rotates_nor_trades(folder, served, tmp_path):
    for member in ("m1", "m3"):
        assert count_orders(folder, member)
        run("community", "key", folder, "--member", member, "--suspend")
    with pytest.raises(GridpactError, match="403"):
        served.client.fetch_account()
    assert call("meter", "rotate", served.meter, "--member").code == 2
    assert not list(tmp_path.glob("*.next"))
    assert call("community", "instruct", folder, "m3", "--set", "buy_below=20").code == 2
    assert "(m1) is suspended" in run("community", "status", folder)
    assert (count_orders(folder, "m1"), count_orders(folder, "m3")) == (0, 0)
    run("community", "key", folder, "--member", "m1", "--resume")
    assert served.client.fetch_account().orders == []
    run("community", "key", folder, "--member", "m3")
    wait_until(lambda: count_orders(folder, "m3"))


def test_one_computer_replaces_a_suspended_own_key_only_after_the_full_delay(folder):
    own, new = (SigningKey(bytes([number]) * 32).public for number in (1, 2))
    replace = "community", "key", folder, "--member", "m1"
    run(*replace, "--public-key", own.hex())
    advance(folder, at(1, 1))
    run(*replace, "--suspend")
    run(*replace, "--public-key", new.hex())
    for until_s, expected in ((at(8), own), (at(8, 1), new)):
        assert advance(folder, until_s) == []
        admit(folder)
        assert read_key(folder, "m1") == expected


def test_backup_during_a_duty_rotation_has_both_keys_encrypted(folder, tmp_path):
    new = create_next_key(folder, "operator")
    send_rotation(folder, "operator", unlock(folder / DUTY_KEY), new)
    Office.open(folder).finish(unlock(folder / KEY))
    copy, _ = back_up(folder, tmp_path / "backups", datetime.now(UTC))
    assert [path.suffix for path in copy.glob("duty-key*")] == [".sealed"] * 2
    office_key.unseal_duty_key(copy, unlock(copy / KEY))
    assert advance(copy, at(1, 1)) == []
    assert public_key(copy / DUTY_KEY) == new


def test_waiting_duty_key_is_not_installed_because_another_party_has_it(folder):
    old, new = public_key(folder / DUTY_KEY), create_next_key(folder, "operator")
    run("community", "key", folder, "--member", "m1", "--public-key", new.hex())
    assert advance(folder, at(1, -10)) == []
    assert public_key(folder / DUTY_KEY) == old


def test_office_key_that_waits_for_its_barrier_is_not_discarded(folder):
    old, node = unlock(folder / KEY), NodeKey(folder, unlock(folder / KEY))
    new = new_key(folder / office_key.NEXT, b"new")
    send_rotation(folder, "office", old, new)
    with pytest.raises(InputError):
        office_key.replace_key(Office.open(folder), old, b"another")
    office_key.replace_key(Office.open(folder), old, b"new")
    assert read_key(folder, "office") == public_key(folder / KEY) == node.refresh().public == new
    before = count_orders(folder, "m2")
    assert advance(folder, at(2, -11), node.list_agents) == []
    assert count_orders(folder, "m2") >= before > 0


def test_office_key_is_handed_only_to_a_program_that_had_the_old_one(folder):
    stranger = NodeKey(folder, SigningKey(bytes(32)))
    request = (folder / NODE).read_bytes()
    office_key.replace_key(Office.open(folder), unlock(folder / KEY), b"new")
    assert (folder / NODE).read_bytes() == request
    assert stranger.refresh().public != public_key(folder / KEY)


def test_records_stay_untouched_if_the_ledger_has_a_thiefs_key_for_the_office(folder):
    old = unlock(folder / KEY)
    new_key(folder / office_key.NEXT, b"new")
    send_rotation(folder, "office", old, SigningKey(bytes(32)).public)
    with pytest.raises(InputError):
        office_key.replace_key(Office.open(folder), old, b"new")
    assert public_key(folder / KEY) == old.public


def test_backup_from_before_the_office_key_continues_with_the_newer_file(folder, tmp_path):
    copy, _ = back_up(folder, tmp_path / "backups", datetime.now(UTC))
    (secret := tmp_path / "new").write_text("new")
    secret.chmod(0o600)
    run("community", "key", folder, "--new-passphrase-file", secret)
    shutil.rmtree(copy / LEDGER)
    shutil.copytree(folder / LEDGER, copy / LEDGER)  # as if it had caught up with the validators
    assert call("community", "key", copy, "--new-passphrase-file", secret).code == 2
    shutil.copy(folder / KEY, copy / office_key.NEXT)
    run("community", "key", copy, "--new-passphrase-file", secret)
    assert advance(copy, at(1, -10), NodeKey(copy, unlock(copy / KEY, b"new")).list_agents) == []


@pytest.mark.parametrize("market", ["bilateral", "blocks", "microgrid", "requests"])
def test_suspension_cancels_the_open_orders_of_each_mechanism(market, tmp_path):
    folder = found(tmp_path, market).folder
    member, prefix = OPEN_ORDERS[market]

    def list_open():
        with read_ledger(folder / LEDGER) as view:
            return view.keys(f"{prefix}/{member}/")

    advance(folder, at(1, -11), NodeKey(folder, unlock(folder / KEY)).list_agents)
    assert list_open()
    run("community", "key", folder, "--member", member, "--suspend")
    assert not list_open()
