"""The parts of the `community.toml` that a new community starts with."""

TEMPLATE = """\
# A community's settings. Change what you like; `gridpact community` reads them each time.
name = {name}
{country}
time_zone = {time_zone}
language = {language}          # of invoices: "de", "en" or one that you translate
{billing}
# first_billed_day = 2026-07-01  # if another program has billed the periods before this day
payout_after_collection = false  # true: pay out only once the direct debits are booked
minimum_amount = 0       # a smaller amount due is carried forward to the next document
{market}
wait_for_final_values = true  # false: also bill provisional values (L3) and a market's estimates
close_automatically = false   # true: `gridpact serve` bills a period without findings by itself
{vat}
notes = []               # sentences on every document, in quotation marks
# grid_co2_g_per_kwh =   # grams of CO2 for a kWh from the grid, to estimate members' carbon:
                         # electricity suppliers print theirs on the bill

{prices}
[sender]                 # {sender}
street = ""
post_code = ""
town = ""
{accounts}
account_holder = ""      # if the bank has another name than the community's
email = ""

[mail]                   # for `gridpact community send`
server = ""              # such as "smtp.example.org"
port = 587               # or 465; encrypted
user = ""
"""
ACCOUNTS = """\
tax_number = ""          # or vat_id
iban = ""
creditor_id = ""         # for direct debits"""
SWISS_ACCOUNTS = """\
vat_id = ""              # if you are registered for VAT, such as "CHE-123.456.789 MWST"
iban = ""
qr_iban = ""             # optional: the QR-IBAN of the same account"""
SHARING_KEYS = (
    "correction_days = 90     # days after an invoice for which its readings can be corrected"
)
SHARING_PRICES = """\
# Both sides gain if `shared` is above `feed_in` and, with VAT, below `retail` less `network_fee`.
[prices]                 # cents per kWh; without VAT, except `retail` and `network_fee`
shared = {shared}              # what members pay for energy of the community
delivered = {shared}           # what members get for it; the community keeps the difference
retail = 32              # for comparison, as the next two: own suppliers, with VAT and all fees
feed_in = 8              # what the grid pays, without VAT
network_fee = 5          # what the grid charges for energy from the community, with VAT
fee_per_month = 0        # {currency}, of each member

# Every price and fee can change from a date, as in `retail = {{2026-01-01 = 32, 2027-01-01 = 29}}`.
# If you change one without a date, `gridpact community status` asks for its first day.
# The manual page "Prices and fees" also covers prices by time of day and more kinds of fees.

[tariffs]                # cents per kWh in place of `shared` and `delivered`, by the member table's
# Haushalt = 14          # tariff; below what others get, the community pays the difference
# Firma = {{2026-01-01 = 13, 2027-01-01 = 15}}
"""
CONTRACT_PRICES = """\
[prices]                 # cents per kWh, for comparison; each contract has its own price
retail = 32              # buyers' own suppliers, with VAT and all fees
feed_in = 8              # what the grid pays, without VAT
network_fee = 5          # what the grid charges for energy from a neighbour, with VAT
fee_per_month = 0        # {currency}: the organiser's fee, of each member

[contracts]
notice_days = 30         # suggested for new offers
# law = "de-42b"         # in Germany, within one building; the default there is "de-42c"
"""
TRADING_KEYS = """\
market = {market}       # `gridpact community terms` shows its prices and timetable,
                         # whose `retail` and `network_fee` are without the VAT that you charge
certificates = {certificates}        # "granular", "eu-go" or "cn-gec"; fixed once it is set"""
TRADING_PRICES = """\
[prices]
fee_per_month = 0        # {currency}, of each member
"""
BILLING_KEYS = """\
billing = "month"        # or "two-months", "quarter", "year"; to change it from a date, write
                         # {2026-01-01 = "month", 2026-07-01 = "quarter"}
due_days = 14
netting = false          # true: only the difference of invoice and credit note is paid"""
CONTRACT_BILLING_KEYS = "due_days = 14"
