"""The faults that the demo's guests inject into the partners' validators and the office."""

import re
from dataclasses import dataclass
from threading import Lock, Thread
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.lab.demo_village.false_reading import FalseReading
from gridpact.lab.demo_village.founding import PARTNERS
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.village import WITNESS
from gridpact.lab.faults.block_edits import double_first_price
from gridpact.lab.faults.equivocation import EQUIVOCATES
from gridpact.node.membership.layout import LEDGER
from gridpact.node.verification.audit import audit_ledger
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from datetime import datetime
    from pathlib import Path

    from gridpact.lab.faults.block_edits import BlockEdit
    from gridpact.node.devnet import Devnet


class Switch(NamedTuple):
    """The moment at which a validator was switched off or on."""

    validator: str
    is_on: bool
    time: datetime
    height: int
    """Height of the office's ledger at that moment."""


@dataclass(slots=True)
class Forgery:
    """An edit of a validator's copy of the ledger, and what the audit of that copy has found."""

    validator: str
    edit: BlockEdit
    violations: list[str] | None = None
    """None while the audit is running."""

    @property
    def found_height(self) -> int | None:
        """The first block that the audit names."""
        match = re.match(r"block (\d+)", self.violations[0]) if self.violations else None
        return int(match[1]) if match else None

    def audit(self) -> None:
        """Replay the edited copy, as `gridpact ledger audit` does."""
        self.violations = audit_ledger(self.edit.ledger).violations


class Faults:
    """The faults of one village, which all its guests share.

    The office's validator is spared, because the pages see the network through it.
    """

    targets = PARTNERS
    double_signer, forger, witness = "cooperative", "town", WITNESS

    def __init__(self, validators: Devnet, folder: Path) -> None:
        """Take over the running validators of the village whose office has this folder."""
        self._validators, self._folder, self._lock = validators, folder, Lock()
        self.latest: Literal["switch", "signature", "edit", "reading"] = "switch"
        """The kind of fault that was tried last."""
        self.last_switch: Switch | None = None
        self.forgery: Forgery | None = None
        self.false_reading = FalseReading(folder)
        self.can_sign_twice = read_preset(folder).engine == SCORE.name
        """Whether the engine bans a validator that equivocates. Raft would not even survive it."""

    def is_on(self, name: str) -> bool:
        """Return whether a validator's process is running."""
        with self._lock:
            return name in self._validators.running

    def list_failed(self) -> list[str]:
        """Return the validators that have stopped although nobody switched them off."""
        with self._lock:
            return self._validators.stopped

    def switch(self, name: str, time: datetime, *, is_on: bool) -> None:
        """Start a partner's validator, or kill it as a power cut would."""
        with self._lock:
            self.latest = "switch"
            if is_on == (name in self._validators.running):
                return  # Another guest was faster.
            (self._validators.start if is_on else self._validators.kill)(name)
            with read_ledger(self._folder / LEDGER) as view:
                self.last_switch = Switch(name, is_on, time, view.store.height())

    @property
    def signs_twice(self) -> bool:
        """Whether `double_signer` votes for two blocks at each height."""
        return (self._validators.homes[self.double_signer] / EQUIVOCATES).exists()

    def sign_twice(self) -> None:
        """Let `double_signer` equivocate until the demo ends."""
        self.latest = "signature"
        (self._validators.homes[self.double_signer] / EQUIVOCATES).touch()

    def edit_block(self) -> None:
        """Change an order in the ledger of `forger`, and start an audit of that copy."""
        with self._lock:
            self.latest = "edit"
            if self.forgery is None:
                edit = double_first_price(self._validators.ledger(self.forger))
                self.forgery = Forgery(self.forger, edit)
                Thread(target=self.forgery.audit, name="audit", daemon=True).start()

    def restore_block(self) -> None:
        """Undo `edit_block`, unless its audit is running, so that guests cannot pile audits up."""
        with self._lock:
            if self.forgery is not None and self.forgery.violations is not None:
                self.forgery.edit.undo()
                self.forgery = None
                if self.forger in self._validators.stopped:  # It has refused the edited copy.
                    self._validators.start(self.forger)

    def change_reading(self) -> None:
        """Let the office sign a reading that the grid operator's file does not have."""
        self.latest = "reading"
        self.false_reading.change()
