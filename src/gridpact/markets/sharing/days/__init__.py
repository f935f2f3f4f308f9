"""Daily settlement for energy communities: dated memberships, daily readings and invoices.

It needs no slots, phases or meter keys. A day's settlement can be corrected until the day is final.
"""
