"""Members, applications and invitations."""
