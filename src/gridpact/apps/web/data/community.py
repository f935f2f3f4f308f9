"""A community's records, and the services with which pages change them."""

from dataclasses import dataclass, field

from gridpact.apps.web.data.device_store import Devices
from gridpact.apps.web.data.jobs import Jobs
from gridpact.apps.web.data.uploads import Uploads
from gridpact.community.mail.password import read_mail_password
from gridpact.community.office import SETTINGS
from gridpact.community.settings import read_settings
from gridpact.community.views.snapshot import CommunitySource, Snapshot


@dataclass(frozen=True, slots=True)
class Community:
    """Everything that pages need of a folder with an office."""

    source: CommunitySource
    jobs: Jobs
    devices: Devices
    default_mail_password: str = ""
    """The e-mail password that the server was started with."""
    uploads: Uploads = field(default_factory=Uploads)
    is_for_members: bool = False
    """Whether `read` leaves out the documents that wait for the copy."""

    @property
    def mail_password(self) -> str:
        """The e-mail password that the office has stored, or else the default one."""
        if not self.jobs.can_write:
            return self.default_mail_password
        folder, key = self.source.folder, self.jobs.require_key()
        stored = read_mail_password(folder, read_settings(folder / SETTINGS).mail, key)
        return stored or self.default_mail_password

    def read(self) -> Snapshot:
        """Return the current records. This may read files, so call it from a worker thread."""
        return self.source.read_for_members() if self.is_for_members else self.source.read()
