"""Validation of the settings, and the commands `init` and `show`."""

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.settings import read_device, read_meter
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources import SOURCES
from gridpact.apps.meter.store import MeterStore
from gridpact.core.errors import InputError
from gridpact.operations.agents.history import Direction

DEVICE = (
    f'server = "https://example.org"\nowner = "ann"\ndevice = "ann.meter"\nkey = "{"ab" * 32}"\n'
)
SOURCE = '[source]\ntopic = "tele/meter/SENSOR"\n'


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "missing required field `source`"),
        ("time_zone = 'Vienna'\n" + SOURCE, "time_zone: 'Vienna' is not a time zone"),
        ("slot_minutes = 7\n" + SOURCE, "7 does not divide an hour"),
        ("devise = 'a'\n" + SOURCE, "has the unknown key 'devise'; did you mean 'device'?"),
        (SOURCE + "unit = 'kwh'", r"\[source\] unit: must be Wh, kWh or MWh"),
        (SOURCE + "topik = 'a'", "did you mean 'topic'"),
        ("[source]\nkind = 'mqt'", "'mqt' is not one of mqtt, http, p1, mbus, hdlc, sml, file"),
        ("[source]\nkind = 'mbus'\nkey = 'ab'", "key: must be the complete key"),
        ("[mqtt]\nport = '1'\n" + SOURCE, r"\[mqtt\] port: Expected `int`"),
        ("device = 'none.toml'\n" + SOURCE, "none.toml: cannot be read"),
        ("a =", "is not valid TOML"),
    ],
)
def test_invalid_settings_are_rejected(tmp_path, text, message):
    path = tmp_path / "meter.toml"
    path.write_text(text)
    with pytest.raises(InputError, match=message):
        read_meter(path)


@pytest.mark.parametrize("kind", SOURCES)
@pytest.mark.parametrize("factor", ["0", "-40", "nan", "inf", "1e7", "true", "'200/5'"])
def test_invalid_factor_is_rejected(tmp_path, kind, factor):
    path = tmp_path / "meter.toml"
    path.write_text(f"[source]\nkind = '{kind}'\nfactor = {factor}")
    with pytest.raises(InputError) as caught:
        read_meter(path)
    assert caught.value.problems[0].where == "meter.toml [source] factor"


def test_device_file_readable_by_others_is_rejected(tmp_path):
    path = tmp_path / "device.toml"
    path.write_text(DEVICE)
    path.chmod(0o644)
    with pytest.raises(InputError, match="Run: chmod 600"):
        read_device(path)
    path.chmod(0o600)
    assert "abab" not in repr(read_device(path))


def test_init_writes_valid_settings_and_never_overwrites(tmp_path):
    path = tmp_path / "meter.toml"
    assert f"next: gridpact meter run {path}" in call("meter", "init", path).out
    assert read_meter(path).settings.prices.retail == 28
    path.write_text("mine")
    assert "already exists" in call("meter", "init", path).err
    assert path.read_text() == "mine"


def test_init_enables_an_existing_device_file(tmp_path):
    (tmp_path / "device.toml").touch()
    call("meter", "init", tmp_path / "meter.toml")
    assert '\ndevice = "device.toml"' in (tmp_path / "meter.toml").read_text()


def test_show_requires_a_reading(tmp_path):
    path = tmp_path / "meter.toml"
    call("meter", "init", path)
    assert "First run: gridpact meter run" in call("meter", "show", path).err
    store = MeterStore(tmp_path / "meter.sqlite", Limits(900, 100_000))
    assert "has no reading yet" in call("meter", "show", path).err
    store.take(900_000, {Register(Direction.IMPORT, "1.8.0"): 0})
    store.flush()
    store.close()
    outcome = call("meter", "show", path)
    assert (outcome.code, outcome.out.splitlines()[-1]) == (0, "Readings are only stored locally.")
