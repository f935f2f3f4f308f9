"""Passwordless sign-in with passkeys (WebAuthn)."""
