"""How make chooses the interpreter of `.venv`."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parent.parent


@pytest.fixture
def make(tmp_path):
    """Return a function that makes `.venv` in `tmp_path`, on a machine without Python or uv."""
    for name in ("Makefile", ".python-version"):
        shutil.copy(ROOT / name, tmp_path)
    programs = tmp_path / "bin"
    programs.mkdir()
    for name in ("cat", "grep", "make", "touch"):
        (programs / name).symlink_to(shutil.which(name))

    def run(*settings):
        command = [programs / "make", ".venv/.made", *settings]
        environment = {"PATH": str(programs)}
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, check=False
        )

    return run


def write_old_python(path):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("#!/bin/sh\necho Python 3.13.5\n")
    path.chmod(0o755)


def test_make_stops_without_python_or_uv(make, tmp_path):
    assert make().returncode != 0
    assert not (tmp_path / ".venv").exists()


def test_make_rejects_a_named_interpreter_of_another_version(make, tmp_path):
    write_old_python(tmp_path / "old")
    assert make("PYTHON=./old").returncode != 0
    assert not (tmp_path / ".venv").exists()


def test_make_notices_an_environment_of_another_version(make, tmp_path):
    python = tmp_path / ".venv/bin/python"
    python.parent.mkdir(parents=True)
    python.symlink_to(sys.executable)
    (tmp_path / ".venv/pyvenv.cfg").touch()
    (tmp_path / ".venv/.made").touch()
    assert make().returncode == 0
    python.unlink()
    write_old_python(python)
    assert make().returncode != 0
