"""A community's records, and the services with which pages change them."""

from __future__ import annotations

from dataclasses import dataclass, field

from gridpact.apps.web.data.device_store import Devices
from gridpact.apps.web.data.jobs import Jobs
from gridpact.apps.web.data.snapshot import CommunitySource, Snapshot
from gridpact.apps.web.data.uploads import Uploads


@dataclass(frozen=True, slots=True)
class Community:
    """Everything that pages need of a folder with an office."""

    source: CommunitySource
    jobs: Jobs
    devices: Devices
    mail_password: str = ""
    """Password of the community's e-mail account."""
    uploads: Uploads = field(default_factory=Uploads)

    def read(self) -> Snapshot:
        """Return the current records. This may read files, so call it from a worker thread."""
        return self.source.read()
