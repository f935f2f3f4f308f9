"""Communities that settle whole days: members with dates, energies of a day, documents.

Nothing here needs slots, phases or meters with keys. What a day came to can change until it ends.
"""
