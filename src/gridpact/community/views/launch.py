"""The records of a community's public site: legal details, and the test of its address."""

from datetime import date, datetime
from pathlib import Path

import msgspec

from gridpact.community.json_lists import read_list
from gridpact.community.settings import Settings

LEGAL_DETAILS, ADDRESS_TEST = "legal-details.json", "address-test.json"
DISMISSED = "launch-dismissed"
"""Name of an empty file, which exists if the office wants no reminder to go live."""


class LegalDetails(msgspec.Struct, frozen=True):
    """The plain texts of the legal notice, the privacy page and the application form."""

    representatives: str = ""
    register: str = ""
    """The register with its authority and number; by default the number on invoices."""
    email: str = ""
    """The contact address; by default that on invoices."""
    phone: str = ""
    hosting: str = ""
    """The provider of the server, with its country."""
    validators: str = ""
    """The organisations that hold a copy of the ledger."""
    notice_text: str = ""
    privacy_text: str = ""
    terms: str = ""
    """The terms that an applicant must accept."""
    terms_summary: str = ""

    def complete(self, settings: Settings) -> LegalDetails:
        """Return the details with the defaults that the settings provide."""
        sender = settings.sender
        return msgspec.structs.replace(
            self, register=self.register or sender.register_id, email=self.email or sender.email
        )


class AddressTest(msgspec.Struct, frozen=True):
    """A test that the public address has passed."""

    address: str
    time: datetime
    certificate_until: date


def read_legal_details(folder: Path) -> LegalDetails:
    """Return the details as the office has entered them; they are empty until then."""
    return next(iter(read_list(folder / LEGAL_DETAILS, LegalDetails)), LegalDetails())


def has_legal_notice(details: LegalDetails, settings: Settings) -> bool:
    """Return whether the notice says who is responsible, and how to reach them."""
    has_address = settings.sender.street and settings.sender.town
    return bool(has_address and details.representatives and details.complete(settings).email)


def has_privacy_page(details: LegalDetails, settings: Settings, *, has_validators: bool) -> bool:
    """Return whether the privacy page names a contact, and everybody who stores the data."""
    has_partners = details.validators or not has_validators
    return bool(details.hosting and details.complete(settings).email and has_partners)


def read_address_test(folder: Path) -> AddressTest | None:
    """Return the latest test of the public address, unless it has failed."""
    return next(iter(read_list(folder / ADDRESS_TEST, AddressTest)), None)


def is_dismissed(folder: Path) -> bool:
    """Return whether the office wants no reminder to go live."""
    return (folder / DISMISSED).exists()
