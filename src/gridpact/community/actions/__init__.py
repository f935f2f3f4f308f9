"""Every change of a community, for commands, pages, the inbox and programs alike.

Each package exports the actions that the manual documents. It does so lazily, because its modules
and those of the other packages import each other.
"""
