"""Entry points for users: command line, web app, Python API, meter program and manual."""
