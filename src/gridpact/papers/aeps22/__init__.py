"""[AEPS22]: Nash bargaining between microgrids, whose delegates commit it with SDBFT."""
