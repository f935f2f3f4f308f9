"""An instance's system user, and the commands that run with its rights only."""

import json
import os
import pwd
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from gridpact.apps.server.instance import Instance
from gridpact.apps.server.services import call
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import write_atomically
from gridpact.core.scratch import DISK_FOLDER, scratch_folder

# Without -I, Python would import modules from the working directory, which the services can write.
PYTHON = (sys.executable, "-I")
_INHERITED = ("GRIDPACT_", "LANG", "LC_", "TERM", "COLUMNS", "NO_COLOR", "TZ", "SSL_CERT_")
RUN_FOLDER = Path("/run")
MEMORY_COPY_BYTES_MAX = 2**20
"""Largest file that is copied to /run. A password must not reach a disk, but a backup has to."""


@contextmanager
def provide_user(instance: Instance) -> Iterator[None]:
    """Create the user and its home, and take both back if the block fails before there is data."""
    with ExitStack() as undo:
        try:
            pwd.getpwnam(instance.user)
        except KeyError:
            options = "--system", "--user-group", "--shell=/usr/sbin/nologin"
            call("useradd", *options, "--home-dir", instance.home, instance.user)
            undo.callback(call, "userdel", instance.user)
        if not instance.home.exists():
            instance.home.mkdir()
            undo.callback(shutil.rmtree, instance.home)
        try:
            instance.home.chmod(0o700)
            # The administrator may have copied a folder here. No link inside it is followed.
            # A needless chown would change the files' times, as if the folder had been restored.
            home = instance.home.resolve()
            if call("find", home, "!", "-user", instance.user, "-print", "-quit"):
                call("chown", "-R", "-P", f"{instance.user}:", home)
            yield
            undo.pop_all()
        finally:
            if instance.has_data:
                undo.pop_all()


def build_process_options(instance: Instance, **variables: str) -> dict[str, Any]:
    """Return the arguments with which `subprocess` runs a program as an instance's user."""
    try:
        account = pwd.getpwnam(instance.user)
    except KeyError as error:
        text = f"this user does not exist; run `gridpact server add {instance.name}`"
        raise InputError([Problem(instance.user, text)]) from error
    inherited = {key: value for key, value in os.environ.items() if key.startswith(_INHERITED)}
    basics = {"HOME": str(instance.home), "PATH": "/usr/local/bin:/usr/bin:/bin"}
    return {
        "user": account.pw_uid,
        "group": account.pw_gid,
        "extra_groups": os.getgrouplist(instance.user, account.pw_gid),
        "umask": 0o077,
        "cwd": instance.home,
        "env": basics | instance.read_settings() | inherited | variables,
        "start_new_session": True,  # A process in root's session could type into root's shell.
    }


def run_task(instance: Instance, task: str, stdin: bytes = b"") -> Any:
    """Run a task of `worker.py` as an instance's user, and return its result."""
    command = [*PYTHON, "-m", "gridpact.apps.server.worker", task, str(instance.folder)]
    options = build_process_options(instance)
    result = subprocess.run(command, input=stdin, capture_output=True, check=False, **options)  # noqa: S603
    if result.returncode:
        reason = result.stderr.decode(errors="replace").strip().rpartition("\n")[2]
        raise GridpactError(f"cannot {task} {instance.folder}: {reason or 'it was killed'}")
    return json.loads(result.stdout.splitlines()[-1])


def run_gridpact(instance: Instance, words: Sequence[str], **variables: str) -> int:
    """Run a gridpact command as an instance's user on this terminal, and return its exit code."""
    options = build_process_options(instance, **variables)
    with ExitStack() as copies:
        copy = partial(copy_for_user, copies=copies, uid=options["user"], gid=options["group"])
        arguments = [copy_argument(word, instance.home, copy) for word in words]
        process = subprocess.Popen([*PYTHON, "-m", "gridpact", *arguments], **options)  # noqa: S603
        while True:
            try:
                return process.wait()
            except KeyboardInterrupt:
                process.terminate()  # Ctrl-C does not reach another session.


def copy_argument(word: str, home: Path, copy: Callable[[Path], Path]) -> str:
    """Replace a word that names one of the administrator's files by a copy that a user can read."""
    # The path may follow a prefix, as in `--admit=coop.candidate` or `pandapower:grid.json`.
    for text in (word, word.partition("=")[2], word.partition(":")[2]):
        # A word such as `status` is no path, even if a file has that name.
        if not set(text) & set("./") or not os.path.isfile(text):  # noqa: PTH113 - never raises
            continue
        path = Path(text).absolute()
        # Root reads nothing in the user's home, where a link could point to anybody's secrets.
        if not (path.is_relative_to(home) or path.is_relative_to(home.resolve())):
            path = copy(path)
        return word.removesuffix(text) + str(path)
    return word


def copy_for_user(path: Path, copies: ExitStack, uid: int, gid: int) -> Path:
    """Return a copy of a file that a user can read until `copies` is closed."""
    # Both parents are fixed, because the user may be unable to enter root's own temporary folder.
    parent = RUN_FOLDER if path.stat().st_size <= MEMORY_COPY_BYTES_MAX else DISK_FOLDER
    folder = copies.enter_context(scratch_folder(parent=parent))
    copy = shutil.copyfile(path, folder / path.name)
    os.chown(copy, uid, -1)
    copy.chmod(0o400)  # Writing to the copy must fail, because the result would be lost.
    os.chown(folder, -1, gid)
    folder.chmod(0o750)
    return copy


def export_file(instance: Instance, name: str, target: Path) -> None:
    """Copy a public file out of an instance's folder, reading it with the user's rights."""
    command = ["/bin/cat", str(instance.folder / name)]
    write_atomically(target, subprocess.check_output(command, **build_process_options(instance)))  # noqa: S603
