"""Actions on members' accounts, bank files and reminders."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.payments.bank import (
        BookPayments,
        ConfirmRefunds,
        RecordCashPayment,
        UndoBookings,
        WriteOff,
    )
    from gridpact.community.actions.payments.bank_files import CreateBankFiles, WithdrawBankFile
    from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
    from gridpact.community.actions.payments.reminders import Remind, SendReminders
    from gridpact.community.actions.payments.returns import EnterReturnReason
    from gridpact.community.actions.payments.shares import SetShares
    from gridpact.community.actions.payments.unexecuted import MarkNotExecuted
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = [
    "BookPayments",
    "ConfirmRefunds",
    "CreateBankFiles",
    "EnterReturnReason",
    "MarkNotExecuted",
    "RecordCashPayment",
    "Remind",
    "SendReminders",
    "SetOpeningBalances",
    "SetShares",
    "UndoBookings",
    "WithdrawBankFile",
    "WriteOff",
]
