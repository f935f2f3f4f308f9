"""Actions on meter readings, and on the messages of the grid operator."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.readings.eda import SendEdaRequest
    from gridpact.community.actions.readings.meter_files import (
        FillGaps,
        ImportReadings,
        ProcessInbox,
    )
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["FillGaps", "ImportReadings", "ProcessInbox", "SendEdaRequest"]
