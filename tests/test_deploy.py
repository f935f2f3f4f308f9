"""The examples in `deploy/` fit the command that they start."""

import re
import shlex
from pathlib import Path
from string import Template

import pytest
from typer.main import get_group

from gridpact.apps.cli import app
from gridpact.apps.cli.output import EXIT_BAD_INPUT
from gridpact.apps.server.instance import Instance
from gridpact.apps.server.update_marks import FAILED
from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.server import Place
from gridpact.node.signer.keyfile import CREDENTIAL

DEPLOY = Path(__file__).parent.parent / "deploy"


@pytest.mark.parametrize("name", ["gridpact.service", "Containerfile", "Caddyfile", "nginx.conf"])
def test_the_server_takes_the_options_of_an_example(name, tmp_path):
    passphrase = tmp_path / "passphrase"
    passphrase.touch(0o600)
    text = re.sub(r"\\\n[# ]*", "", (DEPLOY / name).read_text("utf-8"))
    text = text.replace("/etc/gridpact/passphrase", str(passphrase))
    (line,) = re.findall(r"\bserve( [^`\n]*--url[^`\n]*)", text)
    command = get_group(app).commands["serve"]
    given = command.make_context("serve", shlex.split(line)).params
    place = Place(given["host"], given["port"], given["url"], tuple(given["proxy"]))
    place.check()
    assert place.proxies == ("127.0.0.1",)
    assert set(re.findall(r"127\.0\.0\.1:(\d+)", text)) <= {str(place.port)}


@pytest.mark.parametrize("name", ["gridpact@.service", "gridpact-node@.service"])
def test_a_template_uses_what_the_server_commands_create(name):
    instance = Instance("werk")
    text = re.sub(r"\\\n", "", (DEPLOY / name).read_text("utf-8")).replace("%i", instance.name)
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", text))
    line = Template(unit["ExecStart"]).substitute(URL="https://werk.example.org", PORT=8421)
    _, command, folder, *options = line.split()
    get_group(app).commands[command].make_context(command, [folder, *options])
    assert Path(folder) == instance.folder
    # The setup creates the folder beside its final place, so its parent must be writable.
    assert Path("/var/lib", unit["StateDirectory"]) == instance.folder.parent
    assert unit["ReadWritePaths"] == "-/media/backup"  # A folder below it would hold the disk.
    assert unit["User"] == instance.user
    assert Path(unit["EnvironmentFile"]) == instance.settings_file
    assert unit["LoadCredentialEncrypted"] == f"{CREDENTIAL}:{instance.credential.name}"
    assert f"ConditionPathExists=!{folder}{FAILED}" in text


def test_nginx_lets_the_office_send_its_files():
    text = (DEPLOY / "nginx.conf").read_text("utf-8")
    assert f"client_max_body_size {REQUEST_BYTES_MAX // 2**20}m;" in text


@pytest.mark.parametrize("name", sorted(path.name for path in DEPLOY.glob("*.service")))
def test_systemd_does_not_repeat_a_start_with_wrong_settings(name):
    text = (DEPLOY / name).read_text("utf-8")
    assert f"\nRestartPreventExitStatus={EXIT_BAD_INPUT}\n" in text
