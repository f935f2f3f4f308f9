"""Actions that give a changed value its first day, or correct an invoiced period."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.corrections.differences import AnswerDifferences
    from gridpact.community.actions.corrections.manual_rows import AddManualRow, WithdrawManualRow
    from gridpact.community.actions.corrections.past_periods import CorrectPeriod, LockYear
    from gridpact.community.actions.corrections.timeline import SetFirstDay
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = [
    "AddManualRow",
    "AnswerDifferences",
    "CorrectPeriod",
    "LockYear",
    "SetFirstDay",
    "WithdrawManualRow",
]
