"""A double auction in which no member gains by quoting anything but its true limit, [MUDA]."""
