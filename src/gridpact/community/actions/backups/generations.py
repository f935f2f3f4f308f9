"""Finding the newest generation of a copy that can be unpacked and passes its checks."""

import shutil
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from gridpact.community.findings import build_stop
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.text.translation import Message
from gridpact.node.office_copy.encryption import DamagedCopyError
from gridpact.node.office_copy.heads import Head


def unpack_first_good(
    heads: Iterable[Head], staging: Path, unpack: Callable[[Head], None]
) -> tuple[Head | None, list[Message]]:
    """Return the generation that was unpacked, and the reason for each that was skipped.

    Args:
        unpack: writes a generation into `staging`, and raises InputError or DamagedCopyError if
            that generation is unusable.
    """
    failures: list[Message] = []
    for head in heads:
        try:
            unpack(head)
        except (DamagedCopyError, InputError) as error:
            reason: Message | str = str(error)
            if isinstance(error, DamagedCopyError):
                reason = Message("A part of it is missing or damaged.")
            text = Message(
                "The daily version of {time} cannot be restored. {reason}",
                time=head.made.astimezone(),
                reason=reason,
            )
            failures.append(text)
            shutil.rmtree(staging)
            staging.mkdir(0o700)
        else:
            return head, failures
    return None, failures


@contextmanager
def report_damage(staging: Path) -> Iterator[None]:
    """Turn the errors of a check into an InputError whose paths leave out the staging folder."""
    try:
        yield
    except InputError as error:
        problems = [
            Problem(
                item.where.replace(f"{staging}/", "").replace(str(staging), ""), item.message_source
            )
            for item in error.problems
        ]
        raise build_stop("copy_damaged", problems) from error
    except StoreError as error:
        raise build_stop("copy_damaged", [Problem("", str(error))]) from error
