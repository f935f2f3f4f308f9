"""The transaction types of the certificate registry."""

from gridpact.core.model import Role
from gridpact.ledger.certificates import (
    ceilings,
    corrections,
    device_readings,
    devices,
    holdings,
    issuance,
    locks,
    premiums,
    retirement,
    zones,
)
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.transactions import Kind

CERTIFICATE_KINDS: dict[int, KindRule] = {
    Kind.OPEN_ZONE: KindRule(
        Role.OPERATOR, zones.open_zone, effect=zones.apply_open_zone, rank=72, since=5
    ),
    Kind.REGISTER_DEVICE: KindRule(
        Role.ISSUER, devices.register_device, effect=devices.apply_register_device, rank=74, since=5
    ),
    Kind.ENLARGE_DEVICE: KindRule(
        Role.ISSUER,
        devices.enlarge_device,
        effect=devices.apply_enlargement,
        rank=75,
        since=devices.ENLARGEMENT_SINCE,
    ),
    Kind.CERTIFICATE_CEILINGS: KindRule(
        Role.ISSUER,
        ceilings.state_ceilings,
        effect=ceilings.apply_ceilings,
        rank=76,
        since=ceilings.CEILINGS_SINCE,
        names=lambda stated: (stated.owner,),
    ),
    Kind.DEVICE_READINGS: KindRule(
        Role.METER | Role.METERING_OPERATOR, device_readings.report_device, since=5
    ),
    Kind.ISSUE_CERTIFICATES: KindRule(
        Role.ISSUER,
        issuance.issue_certificates,
        effect=issuance.apply_issue_certificates,
        rank=106,
        since=5,
    ),
    Kind.TRANSFER_CERTIFICATES: KindRule(
        Role.MEMBER,
        holdings.transfer_certificates,
        effect=holdings.apply_transfer,
        rank=102,
        since=5,
    ),
    Kind.RETIRE_CERTIFICATES: KindRule(Role.MEMBER, retirement.retire_certificates, since=5),
    Kind.LOCK_CERTIFICATES: KindRule(Role.MEMBER, locks.lock_certificates, since=5),
    Kind.FREE_CERTIFICATES: KindRule(Role.MEMBER, locks.free_certificates, since=5),
    Kind.CERTIFICATE_PREMIUM: KindRule(Role.MEMBER, premiums.state_premium, since=5),
    Kind.CORRECT_READING: KindRule(
        Role.METER | Role.METERING_OPERATOR,
        corrections.correct_reading,
        effect=corrections.apply_correction,
        rank=104,
        since=5,
    ),
    Kind.REPORT_OFFICIAL: KindRule(
        Role.ISSUER,
        corrections.report_official,
        effect=corrections.apply_official,
        rank=105,
        since=5,
    ),
    Kind.EXPIRE_CERTIFICATES: KindRule(
        Role.ISSUER, locks.expire_certificates, effect=locks.apply_expiry, rank=107, since=5
    ),
}
"""Certificate types. At a barrier, transfers precede corrections, which precede issuance; all of
these follow registrations and money movements and precede account closures.
"""
