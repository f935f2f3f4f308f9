"""Later dates for a rehearsal's office, without running its market through weeks of idle slots."""

from datetime import datetime
from unittest.mock import patch

from gridpact.community import clock


def date_rehearsals_by_wall_clock():
    """Return a context or decorator in which every office takes its date from the tests' clock."""
    return patch.object(clock, "now", lambda office, _=None: datetime.now(office.settings.zone))
