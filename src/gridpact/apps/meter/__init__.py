"""The meter program, which connects a smart meter to the market from a small computer beside it.

It reads the meter's registers, stores the energy of each slot, signs it with the device's key and
submits it. It needs neither numpy nor polars. Source: [WANG24], section 3.1.
"""
