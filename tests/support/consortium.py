"""A trading community with four seats, whose ledger the embedded engine runs to save time."""

from tests.support.trading_community import init, run

from gridpact.community.office import LEDGER
from gridpact.community.trading.validators import locate_local_validators
from gridpact.node.duty_key import DUTY_KEY


def found_consortium(parent):
    """Return the community's folder; the seats are `operator` and `validator-2` to `-4`."""
    folder = init(parent, "auction", "--local-validators", 4, "--rehearsal", 1)
    (folder / "node.json").unlink()
    return folder


def key_of(folder, number):
    """Return the key file of a partner validator."""
    return locate_local_validators(folder) / f"validator-{number}" / DUTY_KEY


def approve_by_partners(folder, number):
    """Give a proposal of the office's validator the two further approvals that enact it."""
    for partner in (2, 3):
        out = run(
            "validator", "proposal", "approve", folder, number, "--key", key_of(folder, partner)
        )
    return out


def share_one_ledger(folder):
    """Let the office's and all partners' commands write the office's ledger, without any node."""
    (folder / "node.json").unlink()
    for partner in locate_local_validators(folder).iterdir():
        (partner / "node.json").unlink()
        # The link is relative, so that a copy of the parent folder has its own.
        (partner / LEDGER).symlink_to(f"../../{folder.name}/{LEDGER}")
