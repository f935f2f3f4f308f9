"""Sign in without a password: with the fingerprint, face or PIN that opens a phone."""
