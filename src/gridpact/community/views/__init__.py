"""Read-only views of a community, for commands, pages and programs.

`snapshot.py` is the server's current picture of a folder.
"""
