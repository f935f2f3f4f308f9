"""What is said about settings that are wrong, and what the commands print."""

from __future__ import annotations

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.settings import read_device, read_meter
from gridpact.apps.meter.slots import Direction, Register
from gridpact.apps.meter.store import Kept
from gridpact.core.errors import InputError

DEVICE = (
    f'server = "https://example.org"\nowner = "ann"\ndevice = "ann.meter"\nkey = "{"ab" * 32}"\n'
)
SOURCE = '[source]\ntopic = "tele/meter/SENSOR"\n'


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "missing required field `source`"),
        ("time_zone = 'Vienna'\n" + SOURCE, "time_zone: 'Vienna' is no time zone"),
        ("slot_minutes = 7\n" + SOURCE, "7 minutes do not fill an hour"),
        ("devise = 'a'\n" + SOURCE, "has no key 'devise'; did you mean 'device'?"),
        (SOURCE + "unit = 'kwh'", r"\[source\] unit: has to be Wh, kWh or MWh"),
        (SOURCE + "topik = 'a'", "did you mean 'topic'"),
        ("[source]\nkind = 'mqt'", "'mqt' is none of mqtt, http, p1, mbus, file"),
        ("[source]\nkind = 'mbus'\nkey = 'ab'", "key: has to be the hexadecimal digits"),
        ("[mqtt]\nport = '1'\n" + SOURCE, r"\[mqtt\] port: Expected `int`"),
        ("device = 'none.toml'\n" + SOURCE, "none.toml: cannot be read"),
        ("a =", "is not TOML"),
    ],
)
def test_wrong_settings_are_named(tmp_path, text, words):
    path = tmp_path / "meter.toml"
    path.write_text(text)
    with pytest.raises(InputError, match=words):
        read_meter(path)


def test_a_key_that_others_can_read_is_refused(tmp_path):
    path = tmp_path / "device.toml"
    path.write_text(DEVICE)
    path.chmod(0o644)
    with pytest.raises(InputError, match="others can read the key in it; say: chmod 600"):
        read_device(path)
    path.chmod(0o600)
    assert "abab" not in repr(read_device(path))


def test_init_writes_settings_that_are_right_and_none_over_others(tmp_path):
    path = tmp_path / "meter.toml"
    assert f"next: gridpact meter run {path}" in call("meter", "init", path).out
    assert read_meter(path).settings.prices.retail == 28
    path.write_text("mine")
    assert "is there; edit it" in call("meter", "init", path).err
    assert path.read_text() == "mine"


def test_init_names_the_device_that_lies_beside(tmp_path):
    (tmp_path / "device.toml").touch()
    call("meter", "init", tmp_path / "meter.toml")
    assert '\ndevice = "device.toml"' in (tmp_path / "meter.toml").read_text()


def test_show_needs_something_to_show(tmp_path):
    path = tmp_path / "meter.toml"
    call("meter", "init", path)
    assert "nothing is kept yet; say: gridpact meter run" in call("meter", "show", path).err
    kept = Kept(tmp_path / "meter.sqlite", Limits(900, 100_000))
    kept.take(0, {Register(Direction.IMPORT, "1.8.0"): 0})
    kept.flush()
    kept.close()
    shown = call("meter", "show", path)
    assert (shown.code, shown.out.splitlines()[-1]) == (0, "Readings are kept here only.")
