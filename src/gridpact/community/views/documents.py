"""Issued documents as commands and pages read them, with their design and delivery."""

from gridpact.community.invoicing.labels import name_kind, name_set_off
from gridpact.community.invoicing.logo import BYTES_MAX, convert_logo
from gridpact.community.invoicing.payment_code import draw_payment_code
from gridpact.community.invoicing.pdf import (
    MissingFontError,
    draw_first_page,
    format_address,
    page_of,
)
from gridpact.community.invoicing.qr_bill import accepts_qr_bills, is_qr_iban, make_qr_bill
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.periods.billing import Prices
from gridpact.community.periods.design import Design, build_sample, read_design, read_logo
from gridpact.community.periods.issue_log import (
    DOCUMENTS,
    MemberDocument,
    Numbering,
    issued_documents,
    read_closed_bills,
)
from gridpact.community.periods.mail import (
    SENT,
    DeliveryRecord,
    Letter,
    by_hand,
    compose_body,
    letters_of,
    list_paper_members,
)
from gridpact.community.periods.pdf_files import repair_bics

__all__ = [
    "BYTES_MAX",
    "DOCUMENTS",
    "SENT",
    "DeliveryRecord",
    "Design",
    "Letter",
    "MemberDocument",
    "MissingFontError",
    "Numbering",
    "Prices",
    "accepts_qr_bills",
    "build_sample",
    "by_hand",
    "compose_body",
    "convert_logo",
    "draw_first_page",
    "draw_payment_code",
    "format_address",
    "is_qr_iban",
    "issued_documents",
    "letters_of",
    "list_paper_members",
    "make_qr_bill",
    "name_kind",
    "name_set_off",
    "page_of",
    "parse_issuer",
    "read_closed_bills",
    "read_design",
    "read_logo",
    "repair_bics",
]
