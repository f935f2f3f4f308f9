"""Routes of the settings pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.settings import (
    allowances,
    entries,
    general,
    mail,
    mailbox,
    market,
    news,
    prices,
    unlock,
)
from gridpact.apps.web.office.settings.backups import copy_forms, page, schedule, stored


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`, and its background work."""
    handlers = [
        *(general.show_general, general.save_general, general.show_file, general.save_file),
        *(general.show_sender, general.save_sender, general.show_payments, general.save_payments),
        *(prices.show_prices, prices.save_prices, prices.withdraw_change),
        *(entries.show_entry, entries.save_entry, market.show_terms, market.save_terms),
        *(allowances.show_allowance_terms, allowances.save_allowance_terms),
        *(mail.show_mail, mail.save_mail, mail.send_test_mail),
        *(mailbox.show_mailbox, mailbox.save_mailbox, mailbox.fetch_now),
        *(*page.HANDLERS, *copy_forms.HANDLERS, *schedule.HANDLERS, *stored.HANDLERS),
        *(news.show_news, news.save_news, news.delete_news),
        *(unlock.show_unlock, unlock.unlock_server),
    ]
    return Part(handlers, schedule.run_schedule)
