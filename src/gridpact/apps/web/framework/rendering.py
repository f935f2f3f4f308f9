"""Responses of pages: rendered templates, redirects with a confirmation, and downloads."""

from urllib.parse import quote

from litestar import MediaType, Response
from litestar.datastructures import Cookie
from litestar.response import Redirect

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.cash_audit import remove_closed_controls
from gridpact.apps.web.framework.form_filling import fill_form
from gridpact.apps.web.framework.help_topics import find_help_path
from gridpact.apps.web.framework.navigation import find_current, list_links
from gridpact.apps.web.framework.request_context import (
    BROWSER,
    SUBMISSION,
    TOAST,
    WebRequest,
    get_context,
)
from gridpact.apps.web.framework.submissions import SECTIONS, add_hidden_fields
from gridpact.apps.web.framework.templating import build_environment
from gridpact.apps.web.framework.toasts import Toast
from gridpact.core.text.translation import Message

TOAST_S = 60
_DRAFT_MARK = "<!-- draft -->"
"""The place in `layouts/notices.html` for the notice about a draft."""
_LAYOUTS = {None: "public", Role.MEMBER: "member"}
"""All other roles have the office's layout."""


def render(
    request: WebRequest, template: str, /, *, status: int = 200, **values: object
) -> Response[str]:
    """Render a page.

    Besides `values`, the template receives the request's `context`, its `site` and `folder`, and
    the name of the `layout` for the user's role.
    """
    context = get_context(request)
    links = list_links(context)
    # A page's own periodic refresh must not use up a confirmation that is meant for another tab.
    is_refresh = "x-refresh" in request.headers
    query = request.url.query
    page = build_environment(context.words).get_template(template)
    text = page.render(
        context=context,
        site=context.site,
        folder=context.folder,
        layout=f"layouts/{_LAYOUTS.get(context.role, 'office')}.html",
        is_nothing_owed=context.site.is_rehearsal,
        links=links,
        current_section=find_current(links, context.path),
        help_path=find_help_path(context),
        # After a rejected form, the page's own address may only accept POST.
        own_address=f"{context.path}?{query}".rstrip("?") if request.method == "GET" else "",
        toast=None if is_refresh else context.site.toasts.pop(request.cookies.get(TOAST, "")),
        **values,
    )
    if request.method == "GET" and not is_refresh and SECTIONS.match(context.path):
        text = _restore_draft(request, text)
    if context.role is Role.CASH_AUDITOR:
        text = remove_closed_controls(text, request)
    text = add_hidden_fields(text, context.path) if context.account else text
    return Response(text, media_type=MediaType.HTML, status_code=status)


def _restore_draft(request: WebRequest, page: str) -> str:
    """Fill in the form that the user had sent from this page before signing in again."""
    context, browser = get_context(request), request.cookies.get(BROWSER, "")
    site, account = context.site, context.account
    draft = account and site.drafts.take(account.id, browser, context.path, site.now_s())
    if not draft:
        return page
    page, texts = fill_form(page, context.path, draft.action, draft.values)
    notice = build_environment(context.words).get_template("access/draft.html")
    return page.replace(_DRAFT_MARK, notice.render(texts=texts), 1)


def redirect(
    request: WebRequest, path: str, confirmation: Message | None = None, undo: str = ""
) -> Redirect:
    """Redirect after a form, and confirm its result in a toast on the next page.

    Args:
        undo: path to which the toast's Undo button posts.
    """
    cookies = []
    if confirmation is not None:
        context = get_context(request)
        toast = Toast(context.translator.render(confirmation), undo)
        cookies.append(make_cookie(request, TOAST, context.site.toasts.add(toast), TOAST_S))
        if submission := request.scope["state"].get(SUBMISSION):
            submission.toast = toast
    return Redirect(path, cookies=cookies, status_code=303)


def download(data: bytes, name: str, media_type: str, *, inline: bool = False) -> Response[bytes]:
    """Send a file. Its name is percent-encoded, so it may contain any text."""
    disposition = f"{'inline' if inline else 'attachment'}; filename*=UTF-8''{quote(name, safe='')}"
    return Response(data, media_type=media_type, headers={"content-disposition": disposition})


def make_cookie(request: WebRequest, name: str, value: str, seconds: int) -> Cookie:
    """Return a cookie that scripts cannot read and cross-site forms do not send."""
    secure = request.url.scheme == "https"
    return Cookie(
        name, value=value, max_age=seconds, httponly=True, samesite="lax", secure=secure, path="/"
    )
