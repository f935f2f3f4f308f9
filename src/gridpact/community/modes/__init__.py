"""The three kinds of community: sharing, trading and contracts."""
