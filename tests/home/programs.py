"""Real Home Assistant and EMHASS with the manual's recipes, listening only on loopback."""

import json
import os
import re
import shutil
import socket
import sqlite3
import subprocess
import time
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import httpx
from tests.support.node_runs import wait_until
from tests.support.tutorials import DOCS

from gridpact.node.runtime.ports import free_ports

ENVIRONMENTS = Path(os.environ.get("GRIDPACT_HOME_PROGRAMS", ".venv/home")).absolute()
PACKAGES = DOCS.parent / "examples/home-assistant/packages"
REFRESH_TOKEN = "0" * 128
DEVICES = """
input_number:
  battery_power: {min: -10, max: 10, step: 0.001, initial: 0}
  export_limit: {min: 0, max: 30, step: 0.001, initial: 30}
  surplus: {min: -30, max: 30, step: 0.001, initial: 0}
  stored: {min: -1, max: 100, step: 0.001, initial: -1}
  heat_pump: {min: 0, max: 10, step: 0.001, initial: 0}
input_boolean:
  boost: {initial: false}
template:
  - switch:
      - name: Heat pump boost
        state: "{{ is_state('input_boolean.boost', 'on') }}"
        turn_on: [{action: input_boolean.turn_on, data: {entity_id: input_boolean.boost}}]
        turn_off: [{action: input_boolean.turn_off, data: {entity_id: input_boolean.boost}}]
  - number:
      - name: Battery power
        state: "{{ states('input_number.battery_power') }}"
        min: -10
        max: 10
        step: 0.001
        set_value:
          - action: input_number.set_value
            data: {entity_id: input_number.battery_power, value: "{{ value }}"}
      - name: Inverter export limit
        state: "{{ states('input_number.export_limit') }}"
        min: 0
        max: 30
        step: 0.001
        set_value:
          - action: input_number.set_value
            data: {entity_id: input_number.export_limit, value: "{{ value }}"}
  - sensor:
      - name: Battery state of charge
        state: "{{ states('input_number.stored') }}"
        availability: "{{ states('input_number.stored') | float(-1) >= 0 }}"
        unit_of_measurement: "%"
      - {name: Heat pump power, state: "{{ states('input_number.heat_pump') }}"}
      - {name: Home surplus, state: "{{ states('input_number.surplus') }}"}
      - {name: Power photovoltaics, state: "5500", unit_of_measurement: W}
      - {name: Power load no var loads, state: "1000", unit_of_measurement: W}
recorder: {commit_interval: 0}
history:
"""
"""The entities that the devices' integrations would provide, and the history that EMHASS reads."""


def read_recipe(name):
    """Return the manual's code blocks that have a file name."""
    page = (DOCS / "how-to/home-automation.md").read_text("utf-8")
    blocks = re.findall(rf"```yaml {re.escape(name)}\n(.*?)```", page, re.DOTALL)
    assert blocks, name
    return "".join(blocks)


class HomeAssistant:
    """A running Home Assistant, through its REST API."""

    def __init__(self, folder, http):
        self.folder, self.http = folder, http

    def add_history(self):
        """Record the power sensors for the last hours too, without which EMHASS does not plan."""
        select = (
            "SELECT metadata_id, state, attributes_id FROM states JOIN states_meta "
            "USING (metadata_id) WHERE states_meta.entity_id LIKE 'sensor.power_%' "
            "AND state GLOB '[0-9]*' GROUP BY metadata_id"
        )
        insert = (
            "INSERT INTO states (metadata_id, state, attributes_id, last_updated_ts) "
            "VALUES (?, ?, ?, ?)"
        )
        with closing(sqlite3.connect(self.folder / "home-assistant_v2.db", timeout=60)) as db, db:
            wait_until(lambda: len(db.execute(select).fetchall()) == 2)
            rows = db.execute(select).fetchall()
            db.executemany(insert, [(*r, time.time() - 900 * n) for r in rows for n in range(1, 9)])

    def read(self, entity):
        """Return an entity's state, as a number if it is one; None if it does not exist."""
        state = self.http.get(f"/api/states/{entity}").json().get("state")
        with suppress(TypeError, ValueError):
            return float(state)
        return state

    def wait_for(self, entity, value):
        wait_until(lambda: self.read(entity) == value, pause_s=0.25)

    def call(self, action, **data):
        self.http.post(f"/api/services/{action.replace('.', '/')}", json=data).raise_for_status()

    def run_automation(self, name):
        """Run an automation to its end, so that a test can check that it changes nothing."""
        self.call("automation.trigger", entity_id=f"automation.gridpact_{name}")

    def set_surplus(self, power_kw):
        self.call("input_number.set_value", entity_id="input_number.surplus", value=power_kw)

    def set_charge(self, percent):
        self.call("input_number.set_value", entity_id="input_number.stored", value=percent)


@contextmanager
def run_home_assistant(folder, recipes, *, broker=None, secrets=None):
    """Run Home Assistant with packages of the manual.

    Args:
        secrets: replacements for the example addresses and the token in `secrets.yaml`.
    """
    (port,) = free_ports("127.0.0.1", 1)
    (folder / "packages").mkdir(parents=True)
    (folder / "configuration.yaml").write_text(read_recipe("configuration.yaml"))
    text = read_recipe("secrets.yaml").replace("https://energy.example.org", "SERVER")
    text = text.replace("http://localhost:5000", "EMHASS")
    for example, value in (secrets or {}).items():
        text = text.replace(example, value)
    (folder / "secrets.yaml").write_text(text)
    (folder / "packages/devices.yaml").write_text(DEVICES)
    for recipe in recipes:
        shutil.copy(PACKAGES / f"gridpact_{recipe}.yaml", folder / "packages")
    _write_storage(folder / ".storage", port, broker)
    command = [ENVIRONMENTS / "ha/bin/hass", "--config", folder, "--skip-pip"]
    with _run(command, folder, port) as http:
        grant = {"grant_type": "refresh_token", "refresh_token": REFRESH_TOKEN}
        wait_until(lambda: http.post("/auth/token", data=grant).is_success, pause_s=0.5)
        token = http.post("/auth/token", data=grant).json()["access_token"]
        http.headers["authorization"] = f"Bearer {token}"
        wait_until(lambda: "RUNNING" in http.get("/api/core/state").text.split('"'), pause_s=0.5)
        assert not http.get("/api/config").json()["recovery_mode"], folder / "output.log"
        yield HomeAssistant(folder, http)


def _write_storage(folder, port, broker):
    """Write what a user would enter in the browser. Onboarding would add weather services."""

    def write(key, data):
        stored = {"version": 1, "minor_version": 1, "key": key, "data": data}
        (folder / key).write_text(json.dumps(stored))

    def describe_entry(domain, data, **options):
        entry = {"entry_id": domain, "version": 1, "domain": domain, "title": domain}
        return entry | {"source": "user", "data": data, **options}

    folder.mkdir()
    write("http", {"server_host": ["127.0.0.1"], "server_port": port})
    user = {"id": "u", "name": "Ada", "group_ids": ["system-admin"], "system_generated": False}
    token = {
        "id": "t",
        "user_id": "u",
        "client_id": None,
        "token_type": "long_lived_access_token",
        "created_at": "2026-01-01T00:00:00+00:00",
        "access_token_expiration": 86_400,
        "token": REFRESH_TOKEN,
        "jwt_key": "1" * 128,
    }
    users = [user | {"is_owner": True, "is_active": True}]
    write("auth", {"users": users, "groups": [], "credentials": [], "refresh_tokens": [token]})
    # These two are set up by default, and would use the internet.
    entries = [
        describe_entry(name, {}, disabled_by="user") for name in ("analytics", "marketplace")
    ]
    if broker is not None:
        entries.append(
            describe_entry("mqtt", {"broker": "127.0.0.1", "port": broker, "protocol": "5"})
        )
    write("core.config_entries", {"entries": entries})


@contextmanager
def run_emhass(folder, port, home, settings):
    """Run EMHASS for a home that takes 1 kW and generates 5.5 kW, without a weather service."""
    folder.mkdir()
    home.add_history()
    forecasts = {"weather_forecast_method": "csv", "load_forecast_method": "csv"}
    for name, power_w in (("weather", 5500), ("load", 1000)):
        (folder / f"data_{name}_forecast.csv").write_text(
            "".join(f"{row},{power_w}\n" for row in range(200))
        )
    (folder / "config.json").write_text(json.dumps(settings | forecasts))
    secrets = {
        "hass_url": f"{home.http.base_url}/",
        "long_lived_token": home.http.headers["authorization"].removeprefix("Bearer "),
        "server_ip": "127.0.0.1",
        "time_zone": "UTC",
    }
    (folder / "secrets.yaml").write_text(json.dumps(secrets))
    environment = {
        "PORT": port,
        "DATA_PATH": folder,
        "CONFIG_PATH": folder / "config.json",
        "SECRETS_PATH": folder / "secrets.yaml",
        "OPTIONS_PATH": folder / "absent.json",
        "LEGACY_CONFIG_PATH": folder / "absent.yaml",
        "EMHASS_URL": secrets["hass_url"],
    }
    command = [ENVIRONMENTS / "emhass/bin/python", "-m", "emhass.web_server"]
    with _run(command, folder, port, environment) as http:
        yield http


@contextmanager
def _run(command, folder, port, environment=None):
    """Run a server with a clean environment until the block ends, and yield a client for it."""
    interfaces = [name for _, name in socket.if_nameindex()]
    assert interfaces == ["lo"], "Run `make test-home`, which keeps these programs off the network."
    variables = {"PATH": os.environ["PATH"], "HOME": folder} | (environment or {})
    variables = {name: str(value) for name, value in variables.items()}
    with (folder / "output.log").open("w") as log:
        process = subprocess.Popen(command, cwd=folder, env=variables, stdout=log, stderr=log)
    try:
        with httpx.Client(
            base_url=f"http://127.0.0.1:{port}", timeout=120, trust_env=False
        ) as http:

            def responds():
                assert process.poll() is None, (folder / "output.log").read_text()[-3000:]
                with suppress(httpx.TransportError):
                    return http.get("/healthz")

            wait_until(responds, pause_s=0.5)
            yield http
    finally:
        process.kill()
        process.wait()
