"""`gridpact.audit`: replay a stored ledger, with the function that cleared its market."""

from pathlib import Path

from gridpact.apps.api.functions import Function, hide_frames
from gridpact.core.arguments import PATH, check_types
from gridpact.core.user_functions import using_rule
from gridpact.node import audit_ledger
from gridpact.node.storage.store import GENESIS
from gridpact.node.verification.audit import AuditReport


@hide_frames
def audit(ledger: str | Path, root: str = "", *, market: Function | None = None) -> AuditReport:
    """Re-execute every block of a ledger; the report has `.ok` and `.violations`.

    Args:
        ledger: the ledger's folder, or the folder of its run.
        root: hash of the last block, from an independent source. Without it, an audit cannot
            detect that the last blocks were removed.
        market: the rule that was passed to `run`, with the same parameters. A ledger stores only
            its name, and the audit fails if this function clears any slot differently.

    Raises:
        InputError: the folder holds no ledger, or the ledger needs a function that is not given.
    """
    check_types(ledger=(ledger, PATH), root=(root, str))
    folder = Path(ledger)
    if (folder / "ledger" / GENESIS).is_file():
        folder /= "ledger"
    with using_rule(market):
        return audit_ledger(folder, expected_root=root)
