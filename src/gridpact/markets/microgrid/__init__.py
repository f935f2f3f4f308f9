"""Nash bargaining among microgrids over a window of slots, [AEPS22]."""
