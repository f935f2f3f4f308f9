"""`python -m gridpact` is the command `gridpact`."""

from gridpact.apps.cli import main

main()
