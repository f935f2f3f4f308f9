"""Outgoing messages: ebUtilities CMRequest 01.30, CPRequest 01.12 and CMRevoke 01.10."""

from __future__ import annotations

import zlib
from base64 import b32encode
from datetime import date, datetime, time, timedelta
from email.message import EmailMessage
from email.policy import SMTP
from email.utils import make_msgid
from html import escape
from secrets import randbelow
from typing import TYPE_CHECKING, NamedTuple
from zoneinfo import ZoneInfo

from gridpact.community.eda.events import REGISTER, REQUEST_DATA, REVOKE

if TYPE_CHECKING:
    from gridpact.community.member_types import Holding
    from gridpact.community.settings import Eda

ZONE, DOMAIN = ZoneInfo("Europe/Vienna"), "edanet.at"
_SCHEMATA = "http://www.ebutilities.at/schemata"
_SCHEMAS = {
    REGISTER: ("CMRequest", "customerconsent/cmrequest/01p30", "01.30"),
    REQUEST_DATA: ("CPRequest", "customerprocesses/cprequest/01p12", "01.12"),
    REVOKE: ("CMRevoke", "customerconsent/cmrevoke/01p10", "01.10"),
}


class Draft(NamedTuple):
    """The content of a request, which a person confirms. Sending adds the time and the ids."""

    code: str
    member: str
    point: str
    holding: Holding
    first_day: date | None
    last_day: date | None
    consent_id: str
    eda: Eda
    mode: str
    """`PROD`, or `SIMU` in a rehearsal."""

    @property
    def operator(self) -> str:
        """The grid operator's id, with which its metering points begin."""
        return self.eda.operator_id or self.point[:8]

    @property
    def recipient(self) -> str:
        """The grid operator's address at EDA's e-mail gateway."""
        return f"{self.operator}@{DOMAIN}"


def make_message_id(participant_id: str, now: datetime) -> str:
    """Return an id of 35 characters: the sender, the time in milliseconds, and ten digits."""
    return f"{participant_id}{now:%Y%m%d%H%M%S}{now.microsecond // 1000:03}{randbelow(10**10):010}"


def derive_request_id(message_id: str) -> str:
    """Return the CMRequestId: the id's CRC-32, followed by its CRC-8/DVB-S2, in Base32.

    >>> derive_request_id("AT999999201812312359598880000000001")
    'IWRN74PW'
    """
    checksum, crc = zlib.crc32(message_id.encode()).to_bytes(4), 0
    for byte in checksum:
        crc ^= byte
        for _ in range(8):
            crc = (crc << 1) ^ 0x1D5 if crc & 0x80 else crc << 1
    return b32encode(checksum + bytes([crc])).decode()


def write_request(draft: Draft, message_id: str, now: datetime) -> bytes:
    """Return the XML of a request, which begins a conversation with the same id."""
    root, namespace, version = _SCHEMAS[draft.code]
    now = now.astimezone(ZONE)
    parties = "".join(
        f'<ct:{role} AddressType="ECNumber">{_write("ct", MessageAddress=address)}</ct:{role}>'
        for role, address in (("Sender", draft.eda.participant_id), ("Receiver", draft.operator))
    )
    created = _write("ct", DocumentCreationDateTime=now.isoformat(timespec="seconds"))
    return f"""<?xml version="1.0" encoding="UTF-8"?>
<cp:{root} xmlns:cp="{_SCHEMATA}/{namespace}"
 xmlns:ct="{_SCHEMATA}/customerprocesses/common/types/01p20">
<cp:MarketParticipantDirectory DocumentMode="{draft.mode}" Duplicate="false"
 SchemaVersion="{version}">
<ct:RoutingHeader>{parties}{created}</ct:RoutingHeader>
{_write("ct", Sector="01")}{_write("cp", MessageCode=draft.code)}
</cp:MarketParticipantDirectory>
<cp:ProcessDirectory>
{_write("ct", MessageId=message_id, ConversationId=message_id)}
{_write_process(draft, message_id, now.date())}
</cp:ProcessDirectory>
</cp:{root}>
""".encode()


def build_mail(draft: Draft, message_id: str, now: datetime) -> EmailMessage:
    """Return the e-mail that carries a request through EDA's gateway."""
    eda = draft.eda
    process = {
        REGISTER: eda.register_process,
        REQUEST_DATA: eda.data_process,
        REVOKE: eda.revoke_process,
    }[draft.code]
    # The gateway reads the subject, so it must stay on one line.
    mail = EmailMessage(SMTP.clone(cte_type="7bit", max_line_length=120))
    mail["From"], mail["To"] = f"{eda.participant_id}@{DOMAIN}", draft.recipient
    mail["Subject"] = f"[{process} MessageId={message_id}]"
    mail["Date"], mail["Message-ID"] = now, make_msgid(domain=DOMAIN)
    mail.set_content(draft.code)
    xml = write_request(draft, message_id, now)
    mail.add_attachment(xml, "application", "xml", filename=f"{message_id}.xml")
    return mail


def _write_process(draft: Draft, message_id: str, today: date) -> str:
    point, holding = draft.point, draft.holding
    if draft.code == REVOKE:
        return _write(
            "cp",
            ConsentId=draft.consent_id,
            MeteringPoint=point,
            ConsentEnd=draft.last_day,
            ReasonKey=0,  # This key stands for the reason that follows as text.
            Reason="Ende der Teilnahme",
        )
    if draft.code == REQUEST_DATA and draft.first_day and draft.last_day:
        start, end = (
            datetime.combine(day, time(), ZONE).isoformat()
            for day in (draft.first_day, draft.last_day + timedelta(1))
        )
        span = _write("cp", DateTimeFrom=start, DateTimeTo=end, AssumptionOfCosts="false")
        head = _write("ct", ProcessDate=today, MeteringPoint=point)
        return f"{head}<cp:Extension>{span}</cp:Extension>"
    percent, rest = divmod(holding.share_ppm, 10_000)
    details = _write(
        "cp",
        ReqDatType="EnergyCommunityRegistration",
        DateFrom=draft.first_day,
        ECID=draft.eda.community_id,
        ECPartFact=holding.percent,
        ECShare=f"{percent}.{rest:04}" if holding.share_ppm and holding.takes else None,
        EnergyDirection="CONSUMPTION" if holding.takes else "GENERATION",
    )
    request_id = derive_request_id(message_id)
    head = _write("cp", ProcessDate=today, MeteringPoint=point, CMRequestId=request_id)
    return f"{head}<cp:CMRequest>{details}</cp:CMRequest>"


def _write(prefix: str, **values: object) -> str:
    """Return an element for each value that is not None."""
    return "".join(
        f"<{prefix}:{name}>{escape(str(value))}</{prefix}:{name}>"
        for name, value in values.items()
        if value is not None
    )
