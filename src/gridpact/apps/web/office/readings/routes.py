"""Routes of the readings pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.readings import (
    estimates,
    inbox,
    mapping,
    overview,
    replacement,
    upload,
)
from gridpact.apps.web.office.readings.watcher import InboxWatcher


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    handlers = [
        overview.show_readings,
        overview.download_differences,
        upload.upload_readings,
        upload.preview_import,
        upload.import_readings,
        mapping.show_mapping,
        mapping.save_mapping,
        estimates.preview_estimates,
        estimates.store_estimates,
        replacement.preview_replacement,
        replacement.replace_readings,
        inbox.check_inbox,
        inbox.preview_held_file,
        inbox.reject_held_file,
        inbox.forget_file_format,
    ]
    return Part(handlers, InboxWatcher(community).running)
