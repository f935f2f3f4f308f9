"""Outgoing messages: CMRequest 01.30, CPRequest 01.12, CMRevoke 01.10, ECMPList 01.20."""

import zlib
from base64 import b32encode
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from email.message import EmailMessage
from email.policy import SMTP
from email.utils import make_msgid
from html import escape
from secrets import randbelow
from typing import TYPE_CHECKING, NamedTuple
from zoneinfo import ZoneInfo

from gridpact.community.eda.events import (
    CHANGE_FACTOR,
    OPEN_END,
    REGISTER,
    REQUEST_DATA,
    REQUEST_LIST,
    REVOKE,
)
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from gridpact.community.eda.events import Event
    from gridpact.community.member_types import Holding
    from gridpact.community.settings import Eda

ZONE, DOMAIN = ZoneInfo("Europe/Vienna"), "edanet.at"
_SCHEMATA = "http://www.ebutilities.at/schemata"
_SCHEMAS = {
    REGISTER: ("CMRequest", "customerconsent/cmrequest/01p30", "01.30"),
    REQUEST_DATA: ("CPRequest", "customerprocesses/cprequest/01p12", "01.12"),
    REVOKE: ("CMRevoke", "customerconsent/cmrevoke/01p10", "01.10"),
    REQUEST_LIST: ("CPRequest", "customerprocesses/cprequest/01p12", "01.12"),
    CHANGE_FACTOR: ("ECMPList", "customerprocesses/ecmplist/01p20", "01.20"),
}
_DATA_TYPE = "EnergyCommunityRegistration"


class Draft(NamedTuple):
    """The content of a request, which a person confirms. Sending adds the time and the ids."""

    code: str
    member: str
    point: str
    """The metering point, or the community id in a request for the participation list."""
    holding: Holding
    first_day: date | None
    last_day: date | None
    consent_id: str
    eda: Eda
    mode: str
    """`PROD`, or `SIMU` in a rehearsal."""
    operator: str
    """The grid operator's id."""
    community_id: str
    listing: Event | None
    """The metering point's entry in a participation list, which a change of its factor repeats."""

    @property
    def recipient(self) -> str:
        """The grid operator's address at EDA's e-mail gateway."""
        return f"{self.operator}@{DOMAIN}"

    def describe(self) -> Message:
        """Return the request in words."""
        holding, first, last = self.holding, self.first_day or "", self.last_day or ""
        request = {
            REGISTER: Message(
                "Register {point} for {direction} in the community {community} from {first}, with "
                "a participation factor of {percent} %.",
                point=self.point,
                direction=Message("consumption") if holding.takes else Message("generation"),
                community=self.community_id,
                first=first,
                percent=holding.percent,
            ),
            REQUEST_DATA: Message(
                "Send the readings of {point} from {first} to {last}.",
                point=self.point,
                first=first,
                last=last,
            ),
            REVOKE: Message("End the consent for {point} on {last}.", point=self.point, last=last),
            REQUEST_LIST: Message(
                "Send today's participation list of the community {community}.",
                community=self.community_id,
            ),
            CHANGE_FACTOR: Message(
                "Change the participation factor of {point} to {percent} % from {first}, as in "
                "the member table.",
                point=self.point,
                percent=holding.percent,
                first=first,
            ),
        }[self.code]
        share: Message | str = ""
        if self.code == REGISTER and holding.share_ppm and holding.takes:
            percent = Decimal(holding.share_ppm) / 10_000
            share = Message("Its fixed share is {share} %.", share=percent)
        head = Message("Request to {address}:", address=self.recipient)
        return join_messages(" ", head, request, share)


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
    prefix = "cp" if root == "ECMPList" else "ct"  # Only this schema declares the ids itself.
    return f"""<?xml version="1.0" encoding="UTF-8"?>
<cp:{root} xmlns:cp="{_SCHEMATA}/{namespace}"
 xmlns:ct="{_SCHEMATA}/customerprocesses/common/types/01p20">
<cp:MarketParticipantDirectory DocumentMode="{draft.mode}" Duplicate="false"
 SchemaVersion="{version}">
<ct:RoutingHeader>{parties}{created}</ct:RoutingHeader>
{_write("ct", Sector="01")}{_write("cp", MessageCode=draft.code)}
</cp:MarketParticipantDirectory>
<cp:ProcessDirectory>
{_write(prefix, MessageId=message_id, ConversationId=message_id)}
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
        REQUEST_LIST: eda.list_process,
        CHANGE_FACTOR: eda.factor_process,
    }[draft.code]
    # RFC 2045, section 6.8, limits the lines of Base64.
    mail = EmailMessage(SMTP.clone(cte_type="7bit", max_line_length=76))
    mail["From"], mail["To"] = f"{eda.participant_id}@{DOMAIN}", draft.recipient
    mail["Subject"] = f"[{process} MessageId={message_id}]"
    mail["Date"], mail["Message-ID"] = now, make_msgid(domain=DOMAIN)
    mail.set_content(draft.code)
    xml = write_request(draft, message_id, now)
    mail.add_attachment(xml, "application", "xml", filename=f"{message_id}.xml")
    # The gateway reads the subject, so it must stay on one line. The parts are already encoded.
    mail.policy = mail.policy.clone(max_line_length=120)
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
    if draft.code in {REQUEST_DATA, REQUEST_LIST}:
        start, end = (
            datetime.combine(day, time(), ZONE).isoformat()
            for day in (draft.first_day or today, (draft.last_day or today) + timedelta(1))
        )
        span = _write("cp", DateTimeFrom=start, DateTimeTo=end, AssumptionOfCosts="false")
        head = _write("ct", ProcessDate=today, MeteringPoint=point)
        return f"{head}<cp:Extension>{span}</cp:Extension>"
    direction = "CONSUMPTION" if holding.takes else "GENERATION"
    if draft.code == CHANGE_FACTOR and draft.listing:
        terms = _write(
            "cp",
            DateFrom=draft.first_day,
            DateTo=draft.listing.last_day or OPEN_END,
            EnergyDirection=direction,
            ECPartFact=holding.percent,
            DataType=_DATA_TYPE,
            DateActivate=draft.listing.first_day,
        )
        head = _write("cp", ProcessDate=draft.first_day, ECID=draft.community_id)
        row = f"{_write('cp', MeteringPoint=point)}<cp:MPTimeData>{terms}</cp:MPTimeData>"
        return f"{head}<cp:MPListData>{row}</cp:MPListData>"
    percent, rest = divmod(holding.share_ppm, 10_000)
    details = _write(
        "cp",
        ReqDatType=_DATA_TYPE,
        DateFrom=draft.first_day,
        ECID=draft.community_id,
        ECPartFact=holding.percent,
        ECShare=f"{percent}.{rest:04}" if holding.share_ppm and holding.takes else None,
        EnergyDirection=direction,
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
