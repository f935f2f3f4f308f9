"""The Debian package in dist, on booted machines without the internet: `make try-package`.

A machine's journal stays in NAME/changes/root/journal.log, in pytest's temporary folder.
"""

import json
import os
import re
import shutil
import ssl
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import sync_playwright
from tests.package.machines import Machine, create_bridge
from tests.released import recordings
from tests.released.archives import unpack_archive
from tests.released.community import read_october
from tests.services import test_walkthrough as walkthrough
from tests.support.clock import use_system_clock
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.keyboard_user import KeyboardUser
from tests.support.waiting import HANG_S

from gridpact.apps.cli.output import EXIT_BAD_INPUT
from gridpact.community.actions.backups.before_update import locate_update_backup
from gridpact.community.backups.targets import local_state
from gridpact.core.version import __version__

ROOT = Path(__file__).parents[2]
RELEASE = "0.3.2"
INSTALL = "apt-get install -qq -o Dpkg::Use-Pty=0 --reinstall ./gridpact_*.deb"
PYTHON = "/usr/lib/gridpact/bin/python -I"
RUN = "gridpact server run sonnfeld community"
SECRET = {"GRIDPACT_PASSPHRASE": walkthrough.PASSPHRASE}
CADDY_ROOT = "/var/lib/caddy/.local/share/caddy/pki/authorities/local/root.crt"
PARTNERS = ("werk", "town", "bank")
PRINT_TRADES = """
import json, pathlib, sys
from gridpact.operations.view import read_ledger
with read_ledger(pathlib.Path(sys.argv[1])) as view:
    print(json.dumps({key: wh for key in view.keys("slot/") if (wh := view.value(key).traded_wh)}))
"""
CONNECT = """
from http.client import HTTPSConnection
from gridpact.core.tls import create_tls_context
HTTPSConnection("sonnfeld.test", context=create_tls_context()).connect()
"""

Boot = Callable[[str, list[Path]], Machine]


@pytest.fixture(autouse=True)
def _system_clock():
    """The booted machines have the system's time."""
    use_system_clock()


@pytest.fixture(scope="module", autouse=True)
def _bridge():
    create_bridge()


@pytest.fixture(scope="module", params=["12", "13"], ids="debian{}".format)
def debian(request: pytest.FixtureRequest) -> Path:
    """Return the root of a Debian release, which is named by its number."""
    return Path(os.environ["DEBIAN_ROOTS"], request.param)


@pytest.fixture(scope="module")
def fresh(debian: Path, tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """Return the layers of a server with the package's file, and Caddy's own certificates."""
    layer = tmp_path_factory.mktemp("fresh")
    for folder in ("root", "etc/caddy"):
        (layer / folder).mkdir(parents=True)
    (layer / "root").chmod(0o700)
    (package,) = ROOT.glob("dist/gridpact_*.deb")
    shutil.copy(package, layer / "root")
    (layer / "etc/caddy/Caddyfile").write_text("{\n\tlocal_certs\n\tskip_install_trust\n}\n")
    hosts = [f"10.0.0.{n} {name}.test\n" for n, name in enumerate(("sonnfeld", *PARTNERS), 1)]
    (layer / "etc/hosts").write_text("".join(["127.0.0.1 localhost\n", *hosts]))
    return [layer, debian]


@pytest.fixture(scope="module")
def installed(fresh: list[Path], tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """Install the package once on a server without Python, and return that server's layers."""
    machine = Machine(tmp_path_factory.mktemp("installed"), fresh)
    try:
        machine.boot()
        machine.run(f"apt-get purge -qq 'python3*-minimal'; {INSTALL}")
    finally:
        machine.power_off()
    (machine.folder / "changes/etc/machine-id").write_text("")  # Each copy then gets its own.
    return [machine.folder / "changes", *fresh]


@pytest.fixture
def boot(tmp_path: Path) -> Iterator[Boot]:
    numbers = iter(range(1, 254))

    def boot_next(name: str, layers: list[Path]) -> Machine:
        machine = Machine(tmp_path / name, layers, next(numbers))
        stack.callback(machine.power_off)
        machine.boot()
        return machine

    with ExitStack() as stack:
        yield boot_next


@pytest.fixture
def office(tmp_path: Path) -> Iterator[KeyboardUser]:
    with sync_playwright() as driver:
        browser = driver.chromium.launch(
            executable_path=shutil.which("chromium-headless-shell"),
            args=["--host-resolver-rules=MAP *.test 10.0.0.1", "--no-proxy-server"],
        )
        # `wait_for_site` checks the certificates.
        page = browser.new_page(locale="en-US", ignore_https_errors=True)
        page.set_default_timeout(HANG_S * 1000)
        yield KeyboardUser(page, tmp_path / "office")
        page.screenshot(path=tmp_path / "last-page.png", full_page=True)
        browser.close()


def wait_for_site(machine: Machine, name: str) -> None:
    """Wait until a web app responds through Caddy, with a valid certificate for its name."""
    host = f"{name}.test"
    options = {"headers": {"Host": host}, "extensions": {"sni_hostname": host}}

    def responds() -> bool:
        try:
            trust = ssl.create_default_context(cafile=machine.locate(CADDY_ROOT))
            with httpx.Client(verify=trust, trust_env=False) as client:
                response = client.get(f"https://{machine.address}/", **options)
        except OSError, httpx.TransportError:
            return False
        return response.status_code < 500

    machine.wait_until(responds, 1)


def hash_files(machine: Machine, folder: str) -> str:
    return machine.run(f"cd {folder}; find -type f -exec sha256sum {{}} + | sort | sha256sum")


def test_a_community_is_set_up_and_bills_after_a_restart(
    installed: list[Path], boot: Boot, office: KeyboardUser, tmp_path: Path
) -> None:
    server = boot("server", installed)
    server.run("install -d -m 1777 /media/backup/sonnfeld")
    output = server.run("gridpact server add sonnfeld --url https://sonnfeld.test")
    server.run("gridpact server add bergdorf --url https://bergdorf.test")
    wait_for_site(server, "sonnfeld")
    (link,) = re.findall(r"https://sonnfeld\.test/\S+", output)
    walkthrough.create_community(office, link, Path("/media/backup/sonnfeld"))
    add_members(office, tmp_path)
    walkthrough.finish_setup_with_readings(office, tmp_path)
    server.run("gridpact server add sonnfeld --store-passphrase", **SECRET)
    search = 'grep -rlF "$GRIDPACT_PASSPHRASE" /etc /var/lib/gridpact-* /var/log'
    assert server.try_run(search, **SECRET).returncode == 1

    server.restart()
    wait_for_site(server, "sonnfeld")
    wait_for_site(server, "bergdorf")
    office.page.reload()
    walkthrough.bill_may(office)  # A locked server could not sign the invoices.

    for user in ("sonnfeld", "bergdorf"):
        for owner in ("sonnfeld", "bergdorf"):
            listing = server.try_run(f"runuser -u gridpact-{user} ls /var/lib/gridpact-{owner}")
            assert (listing.returncode == 0) == (user == owner)
    communities = server.list_communities()
    assert communities["sonnfeld"]["health"] == "ok"
    assert communities["sonnfeld"]["last_copy"]
    assert communities["bergdorf"]["health"] == "not-set-up"

    documents = hash_files(server, "/var/lib/gridpact-sonnfeld/sonnfeld/documents")
    server.run("apt-get purge --quiet --yes gridpact")
    assert not server.locate("/usr/lib/gridpact").exists()
    assert not server.is_active("gridpact@sonnfeld")
    assert hash_files(server, "/var/lib/gridpact-sonnfeld/sonnfeld/documents") == documents
    server.run(INSTALL)
    wait_for_site(server, "sonnfeld")
    walkthrough.bill_june_with_a_correction(office, tmp_path)


def add_members(office: KeyboardUser, folder: Path) -> None:
    table = walkthrough.write_table(
        folder / "members.csv",
        "name;street;postcode;town;metering point;direction;plant (kW)",
        f"Ada Moser;Lindenweg 4;4020;Linz;{ADA};consumption;",
        f"Sun Farm;Feldweg 1;4020;Linz;{SUN};generation;10",
        f"Ben Huber;Lindenweg 2;4020;Linz;{BEN};consumption;",
    )
    office.press("Upload table", "Add or change many members")
    office.attach("Member table", table)
    office.press("Show preview", "This is a preview")
    office.press("Import the table", "Ben Huber")
    office.press("Back to the setup", "The community has 3 members")


def clean_temporary_folders(server: Machine) -> None:
    """Run Debian's own cleaning, as if nothing in /tmp and /var/tmp had been used for a month."""
    private = "$(find /tmp /var/tmp -path '*/systemd-private-*gridpact*/tmp')"
    find_unused = "find /tmp /var/tmp -name unused"
    assert server.run(f"for folder in {private}; do mkdir $folder/unused; done; {find_unused}")
    server.run(
        "sed -E 's/ [0-9]+d$/ 0/' /usr/lib/tmpfiles.d/tmp.conf >/etc/tmpfiles.d/tmp.conf\n"
        "systemctl start systemd-tmpfiles-clean"
    )
    assert not server.run(find_unused)


@pytest.mark.parametrize("debian", ["13"], indirect=True, ids=["debian13"])
def test_the_office_bills_after_the_temporary_folders_were_cleaned(
    installed: list[Path], boot: Boot, office: KeyboardUser, tmp_path: Path
) -> None:
    server = boot("server", installed)
    server.run("install -d -m 1777 /media/backup/sonnfeld")
    output = server.run("gridpact server add sonnfeld --url https://sonnfeld.test")
    (link,) = re.findall(r"https://sonnfeld\.test/\S+", output)
    wait_for_site(server, "sonnfeld")
    walkthrough.create_community(office, link, Path("/media/backup/sonnfeld"))
    add_members(office, tmp_path)
    walkthrough.finish_setup_with_readings(office, tmp_path)
    walkthrough.bill_may(office)
    show_process = "systemctl show --property MainPID gridpact@sonnfeld"
    process = server.run(show_process)

    clean_temporary_folders(server)
    walkthrough.import_statement(office, tmp_path)
    office.navigate("Readings", "Files of the grid operator")
    june = walkthrough.write_readings(tmp_path / "june.csv", walkthrough.JUNE, days=30)
    walkthrough.preview_readings(office, june)
    clean_temporary_folders(server)  # An upload that awaits its confirmation stays, on disk.
    find_upload = "find /tmp /var/tmp -name june.csv"
    assert server.run(find_upload).startswith("/var/")
    office.press("Import readings", "Readings imported")
    office.navigate("Billing", "Ready to bill")
    office.press("Preview invoices", "Drafts")
    office.press("Issue 3 documents", "3 documents issued")
    assert "240.0 €42.00" in office.read_row("Ada Moser")
    assert server.run(show_process) == process
    assert server.list_communities()["sonnfeld"]["health"] == "ok"

    office.navigate("Readings", "Files of the grid operator")
    walkthrough.preview_readings(office, june)
    assert server.run(find_upload)
    server.run("systemctl kill --signal KILL gridpact@sonnfeld")
    wait_for_site(server, "sonnfeld")
    assert not server.run(find_upload)


def place_released_folder(server: Machine, name: str, recording: str, port: int) -> str:
    """Lay a community out as the manual of 0.3.2 describes, and return its folder."""
    user, home = f"gridpact-{name}", f"/var/lib/gridpact-{name}"
    released = unpack_archive(RELEASE) / recording / "sonnfeld"
    recordings.copy_private(released, server.locate(f"{home}/{name}"))
    server.run(
        f"useradd --system {user}; chown -R {user}: {home}; mkdir -p /etc/gridpact\n"
        f"printf 'URL=https://{name}.test\\nPORT={port}\\n' >/etc/gridpact/{name}.env\n"
        f"printf '{name}.test {{\\nreverse_proxy 127.0.0.1:{port}\\n}}\\n' >>/etc/caddy/Caddyfile\n"
        f"systemctl reload caddy; systemctl enable gridpact@{name}"
    )
    return f"{home}/{name}"


def bill_october(server: Machine, folder: str, **variables: str) -> None:
    released = unpack_archive(RELEASE) / "contracts"
    shutil.copy(released / "october.csv", server.locate("october.csv"))
    readings = f"{RUN} import sonnfeld october.csv"
    readings += f" $({readings} 2>&1 | grep -o -e '--accept gross_values:[0-9a-f]*' || true)"
    server.run(f"{readings}; {RUN} close sonnfeld 2024-10", **variables)
    expected = json.loads((released / "expected.json").read_bytes())["october"]
    # The other invoice depends on an offer that had to be accepted in October.
    assert expected["2024-m2-0003"] in read_october(server.locate(folder).parent).values()


def test_an_update_migrates_released_folders_and_leaves_a_damaged_one(
    installed: list[Path], boot: Boot
) -> None:
    server = boot("server", installed)
    server.run("gridpact server add running --url https://running.test")
    show_process = "systemctl show --property MainPID gridpact@running"
    process = server.run(show_process)
    damaged = place_released_folder(server, "bergdorf", "community", 8431)
    intact = place_released_folder(server, "sonnfeld", "contracts", 8432)
    server.run(f"truncate --size 10000 {damaged}/office.sqlite")
    before = hash_files(server, damaged)

    server.run(INSTALL)
    assert server.run(show_process) != process
    wait_for_site(server, "running")
    wait_for_site(server, "sonnfeld")
    communities = server.list_communities()
    assert communities["sonnfeld"]["version"] == __version__
    assert communities["bergdorf"]["health"] == "update-failed"
    assert "office.sqlite" in communities["bergdorf"]["problems"][0]
    backup = locate_update_backup(Path(intact)) / __version__
    assert list(server.locate(str(backup)).glob("*/office.sqlite"))

    server.restart()
    wait_for_site(server, "sonnfeld")
    assert not server.is_active("gridpact@bergdorf")
    assert hash_files(server, damaged) == before

    bill_october(server, intact, GRIDPACT_PASSPHRASE=recordings.PASSPHRASE)

    database = unpack_archive(RELEASE) / "community/sonnfeld/office.sqlite"
    shutil.copy(database, server.locate(damaged))
    server.run("gridpact server add bergdorf")
    wait_for_site(server, "bergdorf")


def add_released_community(server: Machine) -> str:
    """Serve a community that can bill October, with a stored passphrase; return its folder."""
    folder = place_released_folder(server, "sonnfeld", "contracts", 8432)
    server.run(
        "gridpact server add sonnfeld --store-passphrase", GRIDPACT_PASSPHRASE=recordings.PASSPHRASE
    )
    return folder


def test_the_service_lets_go_of_its_backup_disk_and_finds_it_again(
    installed: list[Path], boot: Boot
) -> None:
    server = boot("server", installed)
    # The second mount keeps the disk's files while it is away.
    mount = "mount --bind /mnt /media/backup"
    make_target = "install -d -o gridpact-sonnfeld /media/backup/sonnfeld"
    server.run(f"mount -t tmpfs -o mode=755 disk /mnt; mkdir /mnt/sonnfeld /media/backup; {mount}")
    folder = add_released_community(server)
    server.run(f"{make_target}; {RUN} copy sonnfeld --to /media/backup/sonnfeld")
    failure = server.locate(f"{folder}/{local_state.FOLDER}/{local_state.FAILURE}")
    show_process = "systemctl show --value --property MainPID gridpact@sonnfeld"

    def list_heads() -> set[Path]:
        return set(server.locate("/mnt/sonnfeld").glob("*/heads/[0-9]*"))

    def miss_and_find_disk() -> None:
        process = server.run(show_process).strip()
        assert "disk /media/backup" not in server.run(f"grep disk /proc/{process}/mounts")
        heads = list_heads()
        server.run(f"echo '# changed' >>{folder}/community.toml")
        server.wait_until(failure.exists)
        assert not server.run("find /media/backup -mindepth 2")
        server.run(mount)
        server.wait_until(lambda: list_heads() - heads and not failure.exists())
        assert server.run(show_process).strip() == process

    server.run("umount /media/backup")
    miss_and_find_disk()
    # This time the service starts without its disk, and could write into the mount point.
    server.run(f"umount /media/backup; {make_target}; systemctl restart gridpact@sonnfeld")
    wait_for_site(server, "sonnfeld")
    miss_and_find_disk()

    assert "https://sonnfeld.test/" in server.run(f"{RUN} invite sonnfeld eve --role auditor")


def test_a_community_survives_the_upgrade_from_debians_python(
    debian: Path, fresh: list[Path], boot: Boot
) -> None:
    server = boot("server", fresh)
    (former,) = debian.with_name("former").glob(f"gridpact_0.7.0+deb{debian.name}_*.deb")
    shutil.copy(former, server.locate("."))  # Users may leave it beside the new file.
    server.run(f"apt-get install -qq -o Dpkg::Use-Pty=0 ./{former.name}")
    folder = add_released_community(server)
    wait_for_site(server, "sonnfeld")
    assert server.list_communities()["sonnfeld"]["version"] == "0.7.0"
    documents = hash_files(server, f"{folder}/documents")

    server.run("apt install --yes -o Dpkg::Use-Pty=0 ./gridpact_*.deb")
    wait_for_site(server, "sonnfeld")
    community = server.list_communities()["sonnfeld"]
    assert (community["version"], community["health"]) == (__version__, "ok")
    assert server.run("ls -d /usr/lib/gridpact/lib/python*").count("\n") == 1

    server.run("apt-get purge -qq 'python3*-minimal'")
    server.restart()
    wait_for_site(server, "sonnfeld")
    assert hash_files(server, f"{folder}/documents") == documents
    bill_october(server, folder)  # This needs the passphrase that the former release has stored.


def test_an_authority_that_is_added_to_the_system_is_trusted(
    installed: list[Path], boot: Boot
) -> None:
    server = boot("server", installed)
    server.run("gridpact server add sonnfeld --url https://sonnfeld.test")
    wait_for_site(server, "sonnfeld")
    connect = f'{PYTHON} -c "$CODE"'
    assert "CERTIFICATE_VERIFY_FAILED" in server.try_run(connect, CODE=CONNECT).stderr
    server.run(f"cp {CADDY_ROOT} /usr/local/share/ca-certificates/own.crt; update-ca-certificates")
    server.run(connect, CODE=CONNECT)


def test_a_time_zone_that_only_the_system_has_is_known(installed: list[Path], boot: Boot) -> None:
    server = boot("server", installed)
    init_command = "gridpact community init sonnfeld --name Sonnfeld --time-zone Test/Sonnfeld"
    assert server.try_run(init_command, **SECRET).returncode == EXIT_BAD_INPUT
    server.run("echo 'Zone Test/Sonnfeld 1:00 - SFT' | zic -")
    server.run(init_command, **SECRET)


def read_trades(machine: Machine) -> dict[str, int]:
    """Return the traded energy in Wh by slot, from a validator's own ledger."""
    name = machine.folder.name
    python = f"runuser -u gridpact-{name} -- {PYTHON}"
    ledger = f"/var/lib/gridpact-{name}/{name}/ledger"
    return json.loads(machine.run(f'{python} -c "$CODE" {ledger}', CODE=PRINT_TRADES))


def test_four_machines_found_a_consortium_and_trade(installed: list[Path], boot: Boot) -> None:
    """With the installation, the founding takes three commands of a partner, two of the office."""
    server = boot("sonnfeld", installed)
    partners = {name: boot(name, installed) for name in PARTNERS}
    fingerprints = []
    for name, partner in partners.items():
        output = partner.run(f"gridpact server apply {name} --host {name}.test")
        fingerprints.append(re.search(r"fingerprint.*: (.+)", output)[1])
        shutil.copy(partner.locate(f"{name}.candidate"), server.locate("."))
    founding = server.run(
        "gridpact server add sonnfeld --url https://sonnfeld.test --store-passphrase "
        "--name Sonnfeld --market auction --slot-minutes 60 --term gate=1h --start 2024-06-11 "
        "--rehearsal 600 " + " ".join(f"--validator {name}.candidate" for name in partners),
        **SECRET,
    )
    assert all(fingerprint in founding for fingerprint in fingerprints)
    for name, partner in partners.items():
        shutil.copy(server.locate("sonnfeld.genesis.json"), partner.locate("."))
        output = partner.run(f"gridpact server join {name} --genesis sonnfeld.genesis.json")
        assert re.search(r"[0-9a-f]{64}", output)[0] in founding

    wait_for_site(server, "sonnfeld")
    walkthrough.write_table(
        server.locate("members.csv"),
        "Name,metering point,direction,plant kW",
        "Ada,load_ada,consumption,",
        "Cleo,pv_cleo,generation,6",
    )
    server.run(
        "gridpact server run sonnfeld community members sonnfeld members.csv\n"
        "gridpact init village\n"
        "gridpact server run sonnfeld community import sonnfeld village/homes.csv"
    )
    # The agents order only if the node gets the stored passphrase after a restart.
    server.restart()
    partners["bank"].restart()
    earlier = read_trades(partners["werk"])
    server.wait_until(lambda: read_trades(server).keys() - earlier.keys(), 10)
    trades = read_trades(server).items()
    server.wait_until(
        lambda: all(read_trades(partner).items() >= trades for partner in partners.values()), 2
    )
    server.wait_until(lambda: "validator bank" not in server.run("gridpact server list"), 2)
    partners["bank"].run("gridpact server list; systemctl stop gridpact-node@bank")
    server.wait_until(lambda: "validator bank" in server.run("gridpact server list"), 2)


@pytest.mark.parametrize("debian", ["12"], indirect=True, ids=["debian12"])
def test_an_existing_community_moves_onto_validators(installed: list[Path], boot: Boot) -> None:
    """The commands are those of the operator's handbook."""
    server = boot("sonnfeld", installed)
    folder = add_released_community(server)
    documents = hash_files(server, f"{folder}/documents")
    partner = boot("werk", installed)  # One machine runs the validators of all partners.
    for name in PARTNERS:
        partner.run(f"gridpact server apply {name} --host werk.test")
        shutil.copy(partner.locate(f"{name}.candidate"), server.locate("."))
    options = " ".join(f"--validator {name}.candidate" for name in PARTNERS)
    move = f"{RUN} move sonnfeld --host sonnfeld.test {options}"
    server.run(
        f"systemctl stop gridpact@sonnfeld; {move} --dry-run; {move}\n"
        "gridpact server add sonnfeld --store-passphrase",
        GRIDPACT_PASSPHRASE=recordings.PASSPHRASE,
    )
    shutil.copy(server.locate("sonnfeld.genesis.json"), partner.locate("."))
    for name in PARTNERS:
        partner.run(f"gridpact server join {name} --genesis sonnfeld.genesis.json")
    server.run(f"{RUN} move sonnfeld; gridpact server add sonnfeld")
    wait_for_site(server, "sonnfeld")
    assert server.is_active("gridpact-node@sonnfeld")
    assert hash_files(server, f"{folder}/documents") == documents
    bill_october(server, folder)
    partner.run("gridpact server run werk ledger audit werk/ledger")
