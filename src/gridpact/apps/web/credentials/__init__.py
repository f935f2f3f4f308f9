"""The store of accounts, with their passwords, passkeys, tokens and invitations."""
