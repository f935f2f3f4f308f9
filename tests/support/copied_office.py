"""The community of `sepa_office` with a folder as its target, on a day that the test sets."""

from contextlib import closing, contextmanager
from datetime import date, timedelta

import pytest
from tests.support.clock import ClockDate
from tests.support.folder_templates import copy_office
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import build_office

from gridpact import Community
from gridpact.community.actions.backups.copier import finish_copy
from gridpact.community.actions.backups.office_copy import ChooseTarget
from gridpact.community.actions.backups.office_key import decrypt_with_recovery_code, new_code
from gridpact.community.actions.backups.restoration import stage_copy
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.edits import EditMember
from gridpact.community.backups.targets.local_state import read_choice, read_target_status
from gridpact.community.backups.targets.store import TargetStore, connect, name_folder
from gridpact.community.backups.targets.types import Target
from gridpact.community.findings import list_stops
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import KEY, Office
from gridpact.community.views.backups.office_copy import list_held_back
from gridpact.core.errors import InputError
from gridpact.node.office_copy.encryption import read_copy

JUNE = ["2026-0001.pdf", "2026-0002.pdf", "2026-0003.pdf"]


def build_with_code(parent, profile=None):
    folder = build_office(parent, profile=profile).folder
    (parent / "code.txt").write_text(new_code(folder / KEY, None))


def build_with_june(parent):
    build_with_code(parent)
    Community(parent / "c").apply(ClosePeriod("2026-06"))


class CopiedOffice:
    """The folder `parent/c` with its target `parent/disk`, on 3 July 2026 at first."""

    today = ClockDate()

    def __init__(self, parent, build=build_with_code, *arguments):
        self.parent, self.disk = parent, parent / "disk"
        self.today = date(2026, 7, 3)
        self.folder = copy_office(build, parent, *arguments).folder
        self.code, self.target = (parent / "code.txt").read_text(), Target(str(self.disk))
        self.apply(ChooseTarget(self.target))

    def apply(self, action, folder=None, accept=()):
        """Apply an action, and return the codes of its findings."""
        receipt = AnsweringCommunity(folder or self.folder).apply(action, accept=accept)
        return {finding.code for finding in receipt.findings}

    def copy(self, folder=None):
        """Copy as the end of a command does, and return the codes of the findings."""
        return {finding.code for finding in finish_copy(folder or self.folder)}

    def pass_days(self, days):
        self.today += timedelta(days=days)

    def move_member(self, street, folder=None, index=0):
        """Give a member another street, which marks a generation."""
        folder = folder or self.folder
        person = read_people(folder)[index]
        site = get_mode(Office.open(folder)).read_sites([person])[person.id]
        fields = format_member(person.member, site) | {"street": street}
        return self.apply(EditMember(fields, person.id), folder)

    @contextmanager
    def unplug(self):
        """Take the disk away. Nothing may be written to the mount point that it leaves."""
        away = self.disk.rename(self.parent / "away")
        self.disk.mkdir()
        yield
        assert list(self.disk.iterdir()) == []
        self.disk.rmdir()
        away.rename(self.disk)

    def restore(self, name="restored", *, day=None, is_complete=True):
        """Restore the copy; return the new folder and the codes of all findings."""
        restoration = stage_copy(self.parent / name, self.target, self.code, day)
        findings = [*restoration.findings, *restoration.install(is_complete=is_complete)]
        return self.parent / name, {finding.code for finding in findings}

    def list_heads(self):
        """Return the files of the target's heads, the oldest first."""
        return sorted(self.disk.glob("*/heads/*"))

    def list_parts(self):
        return set(self.disk.glob("*/parts/*/*"))

    def read_generations(self, folder=None):
        """Return the files of each generation that the recovery code opens, the oldest first."""
        folder, generations = folder or self.folder, []
        key = decrypt_with_recovery_code(folder, self.code)
        name = name_folder(read_choice(folder).identity)
        with connect(self.target) as storage, closing(TargetStore(storage, name)) as remote:
            for signed in filter(None, map(remote.read_head, remote.list_heads())):
                if key.public in dict(signed.head.readers):
                    generations.append(files := {})
                    for file, piece in read_copy(remote, signed.head, key):
                        files[file] = files.get(file, b"") + piece
        return generations


def read_state(folder):
    return read_target_status(folder).state


def read_street(folder):
    return read_people(folder)[0].member.party.street


def list_held(folder):
    return [path.name for path in list_held_back(folder)]


def list_stop_codes(function, *arguments):
    """Call a function that must raise InputError, and return the codes of its problems."""
    with pytest.raises(InputError) as error:
        function(*arguments)
    return {stop.code for stop in list_stops(error.value)}
