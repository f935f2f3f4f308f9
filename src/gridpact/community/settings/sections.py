"""The tables of `community.toml` for addresses, e-mail accounts and contracts."""

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.ledger.supply.types import NOTICE_DAYS_MAX


class Sender(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The community's address and accounts, for documents."""

    street: str = ""
    """Street and house number on invoices."""
    post_code: str = ""
    """Postal code on invoices."""
    town: str = ""
    """Town on invoices."""
    register_id: str = ""
    """Number in the register of associations or companies."""
    tax_number: str = ""
    """Tax number assigned by the tax office."""
    vat_id: str = ""
    """VAT identification number."""
    email: str = ""
    """Contact address on invoices."""
    iban: str = ""
    """The community's bank account, for invoices and SEPA files."""
    bic: str = ""
    """BIC of the community's bank."""
    creditor_id: str = ""
    """SEPA creditor identifier, required for direct debits."""
    qr_iban: str = ""
    """Swiss QR-IBAN of the same account; QR-bills then name it, with a QR reference."""
    account_holder: Annotated[str, Meta(max_length=70)] = ""
    """Name on the account, which banks verify on a transfer; by default the community's name."""

    @property
    def compact_qr_iban(self) -> str:
        """The QR-IBAN in capitals and without spaces."""
        return "".join(self.qr_iban.split()).upper()


class Mail(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Settings of the e-mail account that sends invoices."""

    server: str = ""
    """Host name of the SMTP server."""
    port: Annotated[int, Meta(ge=1, le=65_535)] = 587
    """SMTP port: 465 uses implicit TLS; others use STARTTLS unless the server is local."""
    user: str = ""
    """Login name at the SMTP server; without it, no login is attempted."""
    sender: str = ""
    """Sender address; defaults to the address on the invoices."""


class Mailbox(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Settings of the e-mail account from which meter files are fetched."""

    server: str = ""
    """Host name of the IMAP server; without it, nothing is fetched."""
    port: Annotated[int, Meta(ge=1, le=65_535)] = 993
    """IMAP port with implicit TLS."""
    user: str = ""
    """Login name at the IMAP server."""
    folder: Annotated[str, Meta(min_length=1)] = "INBOX"
    """The folder on the server that is read."""
    senders: list[str] = []
    """From addresses whose attachments are fetched; `@example.org` lists a whole domain."""
    statement_senders: list[str] = []
    """From addresses whose bank statements are booked without review; written like `senders`."""


class Eda(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Settings of Austria's EDA processes, which use the mailbox's account."""

    participant_id: str = ""
    """The community's market participant id, such as RC100123; without it, EDA is not used."""
    community_id: str | list[str] = ""
    """The community's id at the grid operator (Gemeinschafts-ID), or a list of its ids."""
    operator_id: str = ""
    """The grid operator's id; by default the first eight characters of the metering point."""
    smtp_port: Annotated[int, Meta(ge=1, le=65_535)] = 587
    """Port at which the mailbox's server takes outgoing e-mail."""
    register_process: str = "EC_REQ_ONL_02.40"
    """Process and version in the subject of a registration."""
    data_process: str = "CR_REQ_PT_03.00"
    """Process and version in the subject of a request for readings."""
    revoke_process: str = "CM_REV_SP_01.30"
    """Process and version in the subject of a revocation."""
    list_process: str = "EC_PODLIST_02.10"
    """Process and version in the subject of a request for the participation list."""
    factor_process: str = "EC_PRTFACT_CHANGE_01.10"
    """Process and version in the subject of a change of the participation factor."""

    @property
    def community_ids(self) -> list[str]:
        """The community's ids, each of them once."""
        ids = [self.community_id] if isinstance(self.community_id, str) else self.community_id
        # EDA writes its ids in capitals, whereas a Swiss id is compared as it is.
        ids = [name.upper() if name[:2].upper() == "AT" else name for name in ids if name]
        return list(dict.fromkeys(ids))


class ContractSettings(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The table `[contracts]` of an organiser's market."""

    notice_days: Annotated[int, Meta(ge=0, le=NOTICE_DAYS_MAX)] = 30
    """Notice period that new offers start with, for price changes and for ending."""
    law: Literal["", "at", "de-42c", "de-42b", "general"] = ""
    """The law whose contract text new offers use; by default that of the country."""
