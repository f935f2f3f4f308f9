"""Generate `docs/reference/python-actions.md` from the actions."""

import dataclasses
from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from tools.reference.markdown import format_docstring, read_field_docstrings

from gridpact.community.actions.types import DirectAction

PAGE = Path(__file__).resolve().parents[2] / "docs" / "reference" / "python-actions.md"
HEAD = """\
<!-- generated from the source by `make reference` -->
# Actions of a community

[`gridpact.Community`](python-community.md) plans and applies these actions. Import each from the
part of `gridpact.community.actions` that its heading names:

```python
from gridpact.community.actions.billing import ClosePeriod
```"""
ACTIONS = {
    "members": "ImportMembers SetSupplierPrices",
    "readings": "ImportReadings FillGaps ProcessInbox SendEdaRequest",
    "mail": "FetchMail",
    "billing": "ClosePeriod CancelDocument SendDocuments",
    "backups": "ReleaseFiles ReplaceCopy RecoverDocuments ReverseEntries",
    "corrections": "SetFirstDay AnswerDifferences CorrectPeriod LockYear AddManualRow "
    "WithdrawManualRow",
    "questions": "LeaveAsItIs",
    "payments": "CreateBankFiles BookPayments UndoBookings WithdrawBankFile WriteOff "
    "ConfirmRefunds RecordCashPayment EnterReturnReason MarkNotExecuted "
    "SetOpeningBalances SetShares Remind SendReminders",
    "books": "SetAccountBalances SaveAccountTable",
    "trading": "ChangeTerms",
}
"""The public actions by the package that exports them, in the order of the page."""
FIRST_INTERNAL_FIELDS = {
    "ImportReadings": "profiles",
    "SendDocuments": "only_again",
    "BookPayments": "references",
    "Remind": "selected",
    "SendReminders": "ids",
}
"""The field of an action from which on its fields are left out, and so not promised."""


def format_argument(field: dataclasses.Field[Any]) -> str:
    """Return a field as it appears in a signature."""
    if field.default_factory is not dataclasses.MISSING:
        return f"{field.name}={field.default_factory()!r}"
    return field.name if field.default is dataclasses.MISSING else f"{field.name}={field.default!r}"


def describe_action(action: type) -> Iterator[str]:
    """Yield the Markdown blocks with an action's signature, summary and documented fields."""
    end = FIRST_INTERNAL_FIELDS.get(action.__name__)
    fields = list(takewhile(lambda field: field.name != end, dataclasses.fields(action)))
    yield f"**`{action.__name__}({', '.join(map(format_argument, fields))})`**"
    summary = format_docstring(action).partition("\n\n")[0]
    if issubclass(action, DirectAction):
        summary += " It has no preview, and is checked only when it is applied."
    yield summary
    docstrings = read_field_docstrings(action)
    names = (field.name for field in fields if field.name in docstrings)
    yield "\n".join(f"- `{name}`: {' '.join(docstrings[name].split())}" for name in names)


def format_page() -> str:
    """Return the page with a section for each module."""
    blocks = [HEAD]
    for module, names in ACTIONS.items():
        blocks.append(f"## `{module}`")
        for name in names.split():
            blocks += describe_action(resolve_name(f"gridpact.community.actions.{module}:{name}"))
    return "\n\n".join(filter(None, blocks)) + "\n"
