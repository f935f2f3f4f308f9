"""WebAuthn routes for registering a passkey and signing in with it."""

from typing import Any

import webauthn
from litestar import Response, post
from litestar.exceptions import PermissionDeniedException
from litestar.params import FromQuery, JSONBody
from litestar.response import Redirect
from webauthn.helpers import base64url_to_bytes, options_to_json_dict, parse_client_data_json
from webauthn.helpers.exceptions import WebAuthnException
from webauthn.helpers.structs import (
    AuthenticatorSelectionCriteria,
    PublicKeyCredentialDescriptor,
    ResidentKeyRequirement,
    UserVerificationRequirement,
)

from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials.accounts import Account
from gridpact.apps.web.credentials.passkeys import (
    Passkey,
    find_passkey,
    list_passkeys,
    remove_passkeys,
    save_passkey,
)
from gridpact.apps.web.credentials.second_factors import has_authenticator
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import SESSION, WebRequest, get_context, signed_in
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.sign_in.auth import (
    SECOND_FACTOR,
    is_guest,
    require_account,
    require_fresh_sign_in,
    start_session,
)
from gridpact.apps.web.sign_in.second_factor import ENROLMENT_S, HANDLERS, reject_removal
from gridpact.core.text.translation import Message

ACCOUNT = "/account"
GUARDS = [signed_in]
ANYBODY = 0
"""Account id for challenges of users who are not signed in yet."""
_PASSKEY_CRITERIA = AuthenticatorSelectionCriteria(
    resident_key=ResidentKeyRequirement.REQUIRED,
    user_verification=UserVerificationRequirement.REQUIRED,
)
"""Require a discoverable credential and user verification, so that a passkey alone suffices."""


@post(f"{ACCOUNT}/passkey/options", guards=GUARDS, status_code=200)
async def new_passkey_options(request: WebRequest) -> dict[str, Any]:
    """Return the WebAuthn registration options."""
    site, account = get_context(request).site, _current_account(request)
    passkeys = list_passkeys(site.accounts.file, account.id)
    options = webauthn.generate_registration_options(
        rp_id=_host(request),
        rp_name=site.name,
        user_name=account.name,
        challenge=site.challenges.new(account.id, site.now_s()),
        authenticator_selection=_PASSKEY_CRITERIA,
        exclude_credentials=[PublicKeyCredentialDescriptor(id=passkey.id) for passkey in passkeys],
    )
    return options_to_json_dict(options)


@post(f"{ACCOUNT}/passkey", guards=GUARDS)
async def add_passkey(request: WebRequest, data: JSONBody[dict[str, Any]]) -> Redirect:
    """Verify and store a new passkey of the current user."""
    account = _current_account(request)
    try:
        registration = webauthn.verify_registration_response(
            credential=data,
            expected_challenge=_consume_challenge(request, data, account.id),
            expected_rp_id=_host(request),
            expected_origin=_origin(request),
            require_user_verification=True,
        )
    except (WebAuthnException, ValueError, RecursionError) as error:
        raise PermissionDeniedException from error
    passkey = Passkey(
        registration.credential_id,
        account.id,
        registration.credential_public_key,
        registration.sign_count,
    )
    accounts = get_context(request).site.accounts
    save_passkey(accounts.file, passkey)
    accounts.verify_session(request.cookies[SESSION])
    return Redirect(SECOND_FACTOR, status_code=303)


@post(f"{ACCOUNT}/passkey/remove", guards=GUARDS, sync_to_thread=True)
def remove_all(request: WebRequest) -> Response[Any]:
    """Delete all passkeys of the current user."""
    accounts, account = get_context(request).site.accounts, _current_account(request)
    if policy.is_second_factor_required(accounts, account) and not has_authenticator(
        accounts, account
    ):
        return reject_removal(request)
    remove_passkeys(accounts.file, account.id)
    return redirect(request, SECOND_FACTOR, Message("Your passkeys are removed."))


@post("/sign-in/passkey/options", status_code=200)
async def sign_in_options(request: WebRequest) -> dict[str, Any]:
    """Return the WebAuthn authentication options, which allow any passkey of this server."""
    site = get_context(request).site
    options = webauthn.generate_authentication_options(
        rp_id=_host(request),
        challenge=site.challenges.new(ANYBODY, site.now_s()),
        user_verification=UserVerificationRequirement.REQUIRED,
    )
    return options_to_json_dict(options)


@post("/sign-in/passkey")
async def sign_in_with_passkey(
    request: WebRequest, data: JSONBody[dict[str, Any]], back: FromQuery[str] = ""
) -> Redirect:
    """Verify a passkey assertion and start a session."""
    accounts = get_context(request).site.accounts
    try:
        passkey = find_passkey(accounts.file, base64url_to_bytes(data.get("id", "")))
        if passkey is None:
            raise PermissionDeniedException
        authentication = webauthn.verify_authentication_response(
            credential=data,
            expected_challenge=_consume_challenge(request, data, ANYBODY),
            expected_rp_id=_host(request),
            expected_origin=_origin(request),
            credential_public_key=passkey.public_key,
            credential_current_sign_count=passkey.uses,
            require_user_verification=True,
        )
    except (WebAuthnException, ValueError, RecursionError) as error:
        raise PermissionDeniedException from error
    save_passkey(accounts.file, passkey._replace(uses=authentication.new_sign_count))
    account = next(
        candidate for candidate in accounts.list_all() if candidate.id == passkey.account
    )
    return start_session(request, account, back, is_verified=True)


def _current_account(request: WebRequest) -> Account:
    """Return the account whose passkeys the user may change, which excludes guests."""
    if is_guest(get_context(request)):
        raise PermissionDeniedException
    # Otherwise a stolen session could add a passkey, and sign in with it.
    require_fresh_sign_in(request, ENROLMENT_S)
    return require_account(request)


def _consume_challenge(request: WebRequest, data: dict[str, Any], account: int) -> bytes:
    """Consume and return the signed challenge, if it is valid for the account."""
    answer = data.get("response")
    sent = answer.get("clientDataJSON", "") if isinstance(answer, dict) else ""
    challenge = parse_client_data_json(base64url_to_bytes(sent)).challenge
    site = get_context(request).site
    if not site.challenges.take(challenge, account, site.now_s()):
        raise PermissionDeniedException
    return challenge


def _host(request: WebRequest) -> str:
    return request.base_url.hostname or ""


def _origin(request: WebRequest) -> str:
    return str(request.base_url).rstrip("/")


PASSKEYS = Part(
    [
        *HANDLERS,
        new_passkey_options,
        add_passkey,
        remove_all,
        sign_in_options,
        sign_in_with_passkey,
    ]
)
