"""The wording of a direct debit mandate, and the approval or rejection of an application."""

from gridpact.community.actions.members.registration.editing import Edit, plan_edit
from gridpact.community.actions.members.registration.field_reader import REQUIRED
from gridpact.community.actions.members.registration.update import apply_update
from gridpact.community.members.applications import (
    Application,
    delete_application,
    find_application,
    link_member,
)
from gridpact.community.members.cells import parse_day, parse_iban
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import Fields, count_points
from gridpact.community.office import Office
from gridpact.community.settings import Settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator
from gridpact.node.signer.keyfile import SigningKey


def compose_mandate(settings: Settings, translator: Translator) -> str:
    """Return the text of a SEPA Core mandate; empty if the community cannot collect debits."""
    sender = settings.sender
    if not (sender.creditor_id and settings.general_profile.sepa):
        return ""
    town = f"{sender.post_code} {sender.town}".strip()
    paragraphs = (
        Message(
            "By agreeing to this mandate, you authorise (A) {creditor} to send instructions to "
            "your bank to debit your account and (B) your bank to debit your account in "
            "accordance with the instructions from {creditor}.",
            creditor=settings.name,
        ),
        Message(
            "As part of your rights, you are entitled to a refund from your bank under the terms "
            "and conditions of your agreement with your bank. A refund must be claimed within 8 "
            "weeks starting from the date on which your account was debited."
        ),
        Message(
            "Creditor: {creditor}. Creditor identifier: {identifier}. Type of payment: recurrent. "
            "Your invoices state the mandate reference.",
            creditor=", ".join(
                filter(None, (settings.name, sender.street, town, settings.country))
            ),
            identifier=sender.creditor_id,
        ),
    )
    return "\n".join(map(translator.render, paragraphs))


def propose_fields(application: Application) -> dict[str, str]:
    """Return the fields with which the office's review starts."""
    signed = str(application.received.date()) if application.consent else ""
    return application.fields | {"signed": signed}


def plan_approval(office: Office, application: Application, fields: Fields) -> Edit:
    """Plan the admission of an applicant with the fields as the office has corrected them.

    Raises:
        InputError: as `plan_edit`, a first day is missing, or the mandate is for another account.
    """
    problems = [
        Problem(f"from-{index}", REQUIRED)
        for index in range(count_points(fields))
        if not fields.get(f"from-{index}")
    ]
    given_iban = parse_iban(application.fields.get("iban", ""))
    if (
        application.consent
        and parse_day(fields.get("signed") or "0000-") == application.received.date()
        and parse_iban(fields.get("iban", "")) != given_iban
    ):
        text = Message(
            "The mandate was given for {iban}. For another account, remove the mandate's date "
            "until the member has signed a new one.",
            iban=given_iban or "",
        )
        problems.append(Problem("iban", text))
    if problems:
        raise InputError(problems)
    return plan_edit(office, fields, _find_registered(office, application))


def approve_application(office: Office, number: int, fields: Fields, key: SigningKey) -> str:
    """Register an applicant and return the member's id. It can be repeated, also after a crash.

    Raises:
        InputError: as `plan_approval`, or the application was rejected meanwhile.
    """
    application = find_application(office.folder, number)
    if application is None:
        raise InputError([Problem("", Message("This application no longer exists."))])
    if application.is_approved:
        return application.member_id
    person, update = plan_approval(office, application, fields)
    # The link comes first, so that a second attempt continues this member instead of adding one.
    link_member(office.folder, number, person, is_approved=False)
    apply_update(office, update, key)
    link_member(office.folder, number, person, is_approved=True)
    return person.id


def reject_application(office: Office, number: int) -> None:
    """Delete an application.

    Raises:
        InputError: the applicant has become a member.
    """
    application = find_application(office.folder, number)
    if application is None:
        return
    if application.is_approved or _find_registered(office, application):
        text = Message("The applicant is already a member. End the membership instead.")
        raise InputError([Problem("", text)])
    delete_application(office.folder, number)


def _find_registered(office: Office, application: Application) -> str:
    """Return the id of the member that an interrupted approval has stored, if there is one."""
    identities = {(person.id, person.public_key) for person in read_people(office.folder)}
    is_stored = (application.member_id, application.member_key) in identities
    return application.member_id if is_stored else ""
