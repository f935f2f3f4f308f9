"""An independent model of fees by quarter, year, group and role. It imports nothing from gridpact.

All of the model's days lie in one quarter. Only the founders have groups, and their first day never
moves, so each fee whose amount or VAT can be corrected belongs to one month.
"""

from calendar import monthrange
from collections import Counter
from datetime import date
from fractions import Fraction

START = date(2026, 1, 1)
FIRST_GROUPS = {1: {START: "Full"}, 2: {START: "Reduced"}, 3: {START: "Full"}, 4: {START: "-"}}


def write_fees(cents, point_cycle):
    """Return the tables of the fees, two of whose amounts follow a value that is often wrong."""
    fees = {
        "dues": ("member-year", 1000 + cents, 'group = "Full"'),
        "reduced": ("member-quarter", 500 + cents, 'group = "Reduced"\noutside_vat = true'),
        "help": ("member-month", 620, 'group = "Reduced"\nrole = "consumer"\noutside_vat = true'),
        "setup": ("meter-joining", 400, 'role = "consumer"\noutside_vat = true'),
        "plant": (f"meter-{point_cycle}", 900, 'role = "producer"\noutside_vat = true'),
    }
    return "".join(
        f'[fees.{key}]\ntext = "{key}"\nper = "{per}"\namount = {{{START} = {own / 100}}}\n{more}\n'
        for key, (per, own, more) in fees.items()
    )


def write_groups(groups):
    return "; ".join(f"{name} from {day}" for day, name in groups.items())


def sum_fees(day, facts, holders, plants):
    """Return by member number a day's cents with the community's VAT, and those outside VAT."""
    taxed, untaxed = Counter(), Counter()
    held = {(point, number) for (point, on), number in holders.items() if on == day and number}
    earlier = {(point, number) for (point, on), number in holders.items() if on < day}
    for point, number in held - earlier:
        untaxed[number] += 900 if point in plants else 400
    for number in {number for _, number in held} & FIRST_GROUPS.keys():
        groups = facts["group", number]
        group = groups[max(start for start in groups if start <= day)]
        if day == min(on for _, on in holders):
            taxed[number] += (1000 + facts["fees"]) * (group == "Full")
            untaxed[number] += (500 + facts["fees"]) * (group == "Reduced")
        if group == "Reduced" and any(n == number and p not in plants for p, n in held):
            untaxed[number] += Fraction(620, monthrange(day.year, day.month)[1])
    return taxed, untaxed
