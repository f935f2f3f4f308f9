"""Settings, sites, passphrases and arguments of the server commands, without systemd."""

import json
import os
import socket
from base64 import b64encode
from contextlib import ExitStack, nullcontext
from functools import partial
from pathlib import Path

import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.apps.server import (
    PUBLIC_URL,
    caddy,
    communities,
    instance,
    passphrases,
    services,
    users,
)
from gridpact.apps.server.communities import add_community
from gridpact.apps.server.instance import Instance, choose_port, list_instances
from gridpact.apps.server.passphrases import replace_credential
from gridpact.apps.server.update import update_folder
from gridpact.apps.server.update_marks import read_failure
from gridpact.apps.server.users import copy_argument
from gridpact.apps.server.worker import try_passphrase
from gridpact.community.office import KEY, MOVE
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import CREDENTIAL, PASSPHRASE, find_passphrase, new_key

OWN_SITES = "# Mine\nblog.localhost {\n\treverse_proxy 127.0.0.1:8000\n}"


@pytest.fixture
def werk(tmp_path, monkeypatch):
    """A founded instance in a temporary root, with an administrator's Caddyfile."""
    monkeypatch.setattr(instance, "ROOT", tmp_path)
    monkeypatch.setattr(instance, "require_root", lambda: None)
    monkeypatch.setattr(caddy, "CADDYFILE", tmp_path / "etc/Caddyfile")
    monkeypatch.setenv("PATH", str(tmp_path))  # No test may reach this machine's services or users.
    caddy.CADDYFILE.parent.mkdir()
    caddy.CADDYFILE.write_text(OWN_SITES)
    werk = Instance("werk")
    (werk.folder / "ledger").mkdir(parents=True)
    werk.write_settings({"URL": "https://werk.localhost", "PORT": "8421"})
    return werk


def build_config(*hosts):
    server = {"listen": [":443"], "routes": [{"match": [{"host": [host]}]} for host in hosts]}
    return json.dumps({"apps": {"http": {"servers": {"srv0": server}}}})


def read_files(root):
    return {path: path.is_file() and path.read_bytes() for path in root.rglob("*")}


@pytest.mark.parametrize(
    ("name", "url", "options", "where"),
    [
        ("../a", "https://a.localhost", [], "NAME"),
        ("a" * 24, "https://a.localhost", [], "NAME"),
        ("a", "", [], "--url"),
        ("a", "http://a.localhost", [], "--url"),
        ("a", "https://a.localhost {\n", [], "--url"),
        ("a", "https://a..localhost", [], "--url"),
        ("a", "https://a.localhost:70000", [], "--url"),
        ("a", "https://WERK.localhost:443/", [], "--url"),
        ("werk", "", ["--market", "auction"], "--market"),
    ],
)
def test_bad_input_changes_nothing(werk, tmp_path, name, url, options, where):
    before = read_files(tmp_path)
    with pytest.raises(InputError) as caught:
        list(add_community(name, url, options, None, lambda _: b""))
    assert caught.value.problems[0].where == where
    assert read_files(tmp_path) == before


def test_a_removed_instance_keeps_its_port(werk):
    with socket.create_server(("127.0.0.1", 0)) as busy:
        first = busy.getsockname()[1]
        ports = range(first, first + 100)
        werk.write_settings({"PORT": str(first + 1)})
        werk.settings_file.rename(werk.removed_file)
        assert list_instances() == []
        assert int(choose_port(Instance("other"), "PORT", ports)) > first + 1
        assert int(choose_port(werk, "PORT", ports)) == first + 1


def test_only_a_validator_gets_the_node_service(werk):
    assert werk.list_units() == [werk.web_unit]
    (werk.folder / "node.json").touch()
    assert werk.list_units() == [werk.node_unit, werk.web_unit]
    werk.write_settings({"URL": None})
    assert werk.list_units() == [werk.node_unit]


def test_a_caddyfile_with_an_admin_option_only_gains_one_import(werk, monkeypatch):
    config = json.loads(build_config("blog.localhost")) | {"admin": {"disabled": True}}
    monkeypatch.setattr(caddy, "call", lambda *_: json.dumps(config))
    for name, port in (("a", "8422"), ("b", "8423"), ("blog", "8000")):
        with caddy.provide_site(name, f"https://{name}.localhost", port):
            pass
    directive, pattern = caddy.CADDYFILE.read_text().removeprefix(OWN_SITES).split()
    sites = {path.stem for path in caddy.CADDYFILE.parent.glob(pattern)}
    assert (directive, sites) == ("import", {"gridpact-a", "gridpact-b"})


@pytest.mark.parametrize("name", ["werk", "new"])
def test_the_address_of_another_site_is_rejected(werk, tmp_path, monkeypatch, name):
    monkeypatch.setattr(caddy, "call", lambda *_: build_config("blog.localhost"))
    caddy.CADDYFILE.with_name("gridpact-werk.caddy").write_text("werk.localhost {\n}")
    before = read_files(tmp_path)
    with pytest.raises(InputError), caddy.provide_site(name, "https://blog.localhost", "8421"):
        pass
    assert read_files(tmp_path) == before


def test_a_credential_replaces_the_plain_passphrase_and_no_other_line(werk):
    werk.settings_file.write_text(f'# Mine\n{PASSPHRASE}=secret\nPORT="8500"\n')
    replace_credential(werk, b"encrypted")
    assert werk.settings_file.read_text() == '# Mine\nPORT="8500"\n'
    assert werk.read_settings() == {"PORT": "8500"}
    assert werk.credential.stat().st_mode & 0o077 == 0


def test_a_service_opens_its_key_with_the_credential(tmp_path, monkeypatch):
    new_key(tmp_path / KEY, b"secret")
    monkeypatch.delenv(PASSPHRASE, raising=False)
    monkeypatch.setenv("CREDENTIALS_DIRECTORY", str(tmp_path))
    assert find_passphrase("", None, None) is None
    (tmp_path / CREDENTIAL).write_bytes(b"secret")
    assert not try_passphrase(tmp_path, find_passphrase("", None, None))
    assert try_passphrase(tmp_path, b"wrong")


def test_a_command_gets_copies_of_the_administrators_files_only(werk, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    own, memory, disk = werk.home / "own.csv", tmp_path / "run", tmp_path / "disk"
    for name, folder in (("RUN_FOLDER", memory), ("DISK_FOLDER", disk)):
        folder.mkdir()
        monkeypatch.setattr(users, name, folder)
    for path in (own, Path("status"), Path("coop.candidate")):
        path.write_text("content")
    Path("backup.zip").write_bytes(bytes(users.MEMORY_COPY_BYTES_MAX + 1))
    with ExitStack() as copies:
        copy = partial(users.copy_for_user, copies=copies, uid=os.getuid(), gid=os.getgid())
        for word in (str(own), "status", "missing.csv", "x." * 300):
            assert copy_argument(word, werk.home, copy) == word
        word = copy_argument("--admit=coop.candidate", werk.home, copy)
        (candidate,) = memory.glob("*/coop.candidate")
        assert word == f"--admit={candidate}"
        assert candidate.read_text() == "content"
        assert Path(copy_argument("backup.zip", werk.home, copy)).is_relative_to(disk)
    assert [*memory.iterdir(), *disk.iterdir()] == []


def test_a_copy_goes_only_where_the_services_can_write(werk, monkeypatch):
    monkeypatch.setattr(services, "read_property", lambda *_: "-/media/backup")
    for target in ("", "none", "https://cloud.localhost/dav", "/media/backup/werk/copy", "copy"):
        services.check_copy_target(werk, target)
    for target in ("/home/copy", "/media/backup2", "../copy"):
        with pytest.raises(InputError):
            services.check_copy_target(werk, target)


@pytest.mark.parametrize(
    ("stored", "given", "passed", "warns"),
    [
        (None, None, None, False),
        (" grün ", None, " grün ", False),
        (" grün ", "another", None, False),
        ("outdated", None, None, True),
    ],
)
def test_a_command_gets_the_address_and_a_stored_passphrase_that_fits(
    werk, monkeypatch, stored, given, passed, warns
):
    new_key(werk.folder / KEY, " grün ".encode())
    replace_credential(werk, stored and b"encrypted")
    variables = {}
    monkeypatch.setattr(passphrases, "call", lambda *_: b64encode(stored.encode()).decode())
    monkeypatch.setattr(passphrases, "run_task", lambda *args: try_passphrase(werk.folder, args[2]))
    monkeypatch.setattr(users, "run_gridpact", lambda *_, **values: variables.update(values) or 0)
    result = CliRunner().invoke(app, "server run werk community status", env={PASSPHRASE: given})
    assert result.exit_code == 0
    assert variables[PUBLIC_URL] == "https://werk.localhost"
    assert variables.get(PASSPHRASE) == passed
    assert bool(result.stderr) == warns


def begin_move(werk):
    (werk.folder / "node.json").touch()
    (werk.folder / MOVE).mkdir()
    (werk.folder / MOVE / "committed").touch()


def test_an_unfinished_move_starts_only_the_validator_and_is_not_updated(werk, monkeypatch):
    begin_move(werk)
    started = []
    monkeypatch.setattr(communities, "require_units", lambda _: None)
    monkeypatch.setattr(communities, "provide_user", nullcontext)
    monkeypatch.setattr(communities, "export_genesis", lambda _: ["the genesis file"])
    monkeypatch.setattr(communities, "start_services", lambda _, units: started.extend(units))
    assert "the genesis file" in list(add_community("werk", "", [], None, lambda _: b""))
    assert started == [werk.node_unit]


@pytest.mark.parametrize("is_enabled", [True, False])
def test_a_package_update_leaves_an_unfinished_move_its_validator(werk, monkeypatch, is_enabled):
    begin_move(werk)
    started = []
    monkeypatch.setattr(communities, "require_units", lambda _: None)
    monkeypatch.setattr(communities, "call", lambda *_: "")
    monkeypatch.setattr(communities, "run_task", lambda *_: update_folder(werk.folder))
    monkeypatch.setattr(communities, "is_enabled", lambda _: is_enabled)
    monkeypatch.setattr(communities, "start_services", lambda _, units: started.extend(units))
    assert list(communities.update_communities())
    assert not read_failure(werk.folder)
    assert started == ([werk.node_unit] if is_enabled else [])
