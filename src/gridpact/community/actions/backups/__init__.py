"""Verified backups of a community: as folders, as archives, and on a schedule."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.backups.office_copy import ReleaseFiles, ReplaceCopy
    from gridpact.community.actions.backups.unrecorded import RecoverDocuments, ReverseEntries
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["RecoverDocuments", "ReleaseFiles", "ReplaceCopy", "ReverseEntries"]
