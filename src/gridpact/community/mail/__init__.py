"""The community's e-mail accounts, for sending documents and for fetching files."""
