"""Routes of a member's own pages, and of every user's account."""

from functools import cache

from litestar import Router
from litestar.handlers import HTTPRouteHandler
from litestar.types import ExceptionHandlersMap

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.member import (
    account,
    allowances,
    certificates,
    daily_bills,
    devices,
    grid_limits,
    investment,
    invoices,
    meters,
    overview,
    sales,
    schedule,
    statements,
)
from gridpact.apps.web.member.access import NoMemberError, explain_missing_member
from gridpact.apps.web.member.energy_table import send_energy
from gridpact.apps.web.member.supply import details, listing, offers
from gridpact.apps.web.member.trading import page as trading


def build_member_parts(folder: MarketFolder) -> list[Part]:
    """Return the routes of the members' pages, and of every user's account."""
    handlers = [
        overview.show_overview,
        trading.show_trading,
        trading.open_section,
        trading.set_limits,
        grid_limits.show_grid_limits,
        schedule.show_schedule,
        send_energy,
        devices.show_device,
        devices.connect_device,
        devices.disconnect_device,
        account.show_account,
        account.change_password,
        account.sign_out_everywhere,
        account.create_token,
        account.revoke_token,
        account.send_export,
    ]
    if folder.has_contracts:
        handlers += [
            listing.list_supplies,
            offers.show_offer_form,
            offers.make_offer,
            details.show_supply,
            details.send_contract,
            details.accept_offer,
            details.withdraw_offer,
            details.announce_price,
            details.end_contract,
            sales.show_sales,
            sales.download_statement,
            sales.download_invoice,
            sales.mark_invoice,
            sales.unmark_invoice,
        ]
    else:
        handlers += [trading.open_orders, trading.save_instructions]
    if folder.node is not None and folder.has_market:
        handlers += [certificates.show_certificates, certificates.save_certificate_instructions]
        handlers += [certificates.download_certificate_statement]
        handlers += [allowances.show_allowances, allowances.save_allowance_prices]
    if folder.community is not None:
        handlers += [invoices.list_invoices, invoices.show_invoice, invoices.send_document]
        handlers += [statements.show_statements, statements.download_own_statement]
        handlers += [meters.show_meters, meters.name_meters, overview.edit_supplier_prices]
        if folder.has_market:
            handlers += [trading.cast_vote, trading.set_supplier_prices]
        handlers.append(schedule.choose_automation)
        handlers.append(investment.show_investment)
    else:
        handlers += [daily_bills.show_daily_bills, daily_bills.send_proof]
    return [Part([_build_router(tuple(handlers))])]


@cache
def _build_router(handlers: tuple[HTTPRouteHandler, ...]) -> Router:
    errors: ExceptionHandlersMap = {NoMemberError: explain_missing_member}
    return Router("/", route_handlers=handlers, exception_handlers=errors)
