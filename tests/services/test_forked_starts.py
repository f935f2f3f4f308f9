"""The forked processes of the other tests behave like new interpreters."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.forked_starts import HASH_SEEDS, start_by_fork

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")

REPORT = """
import atexit, os, sys
atexit.register(print, "at exit", file=sys.stderr)
print(sys.argv[1:], input(), os.getcwd(), os.environ["COLOUR"], os.getppid(), sys.path[0])
print(os.getsid(0) == os.getpid(), flush=True)
"""


def run_script(folder: Path, text: str) -> tuple[int, str, list[str]]:
    """Return a script's exit code, its output and the last line of its standard error."""
    (folder / "script.py").write_text(text)
    result = subprocess.run(
        [sys.executable, folder / "script.py", "argument"],
        input="line\n",
        cwd=folder,
        env=os.environ | {"COLOUR": "green"},
        start_new_session=True,
        capture_output=True,
        text=True,
        check=False,
    )
    return result.returncode, result.stdout, result.stderr.splitlines()[-1:]


@pytest.mark.parametrize(
    ("ending", "code"),
    [("", 0), ("sys.exit(2)", 2), ("1 / 0", 1), ("os.kill(os.getpid(), 9)", -signal.SIGKILL)],
)
def test_a_fork_has_the_result_of_a_new_interpreter(fork, tmp_path, ending, code):
    expected = run_script(tmp_path, REPORT + ending)
    assert expected[0] == code
    with start_by_fork(fork, {"script.py"}):
        assert run_script(tmp_path, REPORT + ending) == expected


def test_successive_forks_have_the_imports_but_different_hash_seeds(fork, tmp_path):
    text = "import sys; print(hash(sys.modules['gridpact.node'].__name__))"
    with start_by_fork(fork, {"script.py"}):
        codes, hashes, _ = zip(
            *(run_script(tmp_path, text) for _ in range(HASH_SEEDS)), strict=True
        )
    assert set(codes) == {0}
    assert len(set(hashes)) == (1 if os.environ.get("PYTHONHASHSEED", "").isdigit() else HASH_SEEDS)


def test_a_fork_enters_the_network_of_its_host_and_its_own_process_group(fork, switch, tmp_path):
    (script := tmp_path / "script.py").write_text(
        "import os, sys\n"
        "print('gridpact' in sys.modules, os.getpgrp() == os.getpid())\n"
        "print(os.readlink('/proc/self/ns/net'))"
    )
    switch.add_host("a")
    network = subprocess.check_output(switch.wrap("a", ["readlink", "/proc/self/ns/net"]))
    with start_by_fork(fork, {"script.py"}):
        output = subprocess.check_output(
            switch.wrap("a", [sys.executable, script]), process_group=0
        )
    assert output == b"True True\n" + network
