"""Administration of the communities and validators on a server with systemd and Caddy."""
