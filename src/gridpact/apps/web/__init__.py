"""The web app and the HTTP API, served from the folder of a community, validator or simulation."""
