"""The `community.toml` that `init` writes for a new community."""

import msgspec

from gridpact.community.invoicing.tax_profile import TaxProfile, get_shipped_profile
from gridpact.community.settings import template
from gridpact.community.settings.types import CONTRACTS, SHARING
from gridpact.community.tariffs.prices import SHARED_CENTS

PROFILE_FILE = "tax-profile.toml"
"""Name under which a new community keeps its own tax profile."""


def example(
    name: str,
    time_zone: str,
    language: str,
    profile: TaxProfile | None = None,
    *,
    own_profile: bool = False,
    market: str = SHARING,
    certificates: str = "",
) -> str:
    """Write the settings of a new community, by default in Austria.

    Args:
        own_profile: whether the profile is the file PROFILE_FILE in the community's folder.
    """
    profile = profile or get_shipped_profile("AT")
    country = f'country = "{profile.country}"'
    if own_profile:
        country += f'\ntax_profile = "{PROFILE_FILE}"'
    elif profile.currency != "EUR":
        country += f'\ncurrency = "{profile.currency}"'
    status = "small_business" if "small_business" in profile.vat else next(iter(profile.vat))
    vat = f"vat = {msgspec.json.encode(status).decode()}"
    texts = {"name": name, "time_zone": time_zone, "language": language}
    keys, prices = template.SHARING_KEYS, template.SHARING_PRICES
    billing, sender = template.BILLING_KEYS, "on documents"
    if market == CONTRACTS:
        keys, prices = f'market = "{CONTRACTS}"\n{keys}', template.CONTRACT_PRICES
        billing = template.CONTRACT_BILLING_KEYS
        sender = "the organiser; needed only for a fee, or to collect payments"
    elif market != SHARING:
        keys = template.TRADING_KEYS.format(market=f'"{market}"', certificates=f'"{certificates}"')
        prices = template.TRADING_PRICES
    return template.TEMPLATE.format(
        billing=billing,
        sender=sender,
        accounts=template.SWISS_ACCOUNTS if profile.qr_bill else template.ACCOUNTS,
        market=keys,
        prices=prices.format(shared=SHARED_CENTS, currency=profile.currency),
        country=country,
        vat=f'{vat:24} # or another status of the tax profile, such as "standard"',
        **{key: msgspec.json.encode(text).decode() for key, text in texts.items()},
    )
