"""Administration of the communities and validators on a server with systemd and Caddy."""

MANAGED = "_GRIDPACT_MANAGED"
"""Environment variable that tells a founding command to leave the next steps to `server`."""
PUBLIC_URL = "_GRIDPACT_URL"
"""Environment variable in which `server run` gives a command the address of the web app."""
