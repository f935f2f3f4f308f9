"""Pages and an interface for programs, served from a community's folder or a market that trades."""
