"""The page of a member's trading: its results, orders, instructions, standing and vote."""
