"""The places for a community's encrypted copy: a folder on another disk, or a WebDAV server."""
