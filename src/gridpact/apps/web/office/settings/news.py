"""The tab on which the office writes news for its members."""

from typing import Any

from litestar import Response, get, post
from litestar.params import FromQuery

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.editing import PATH, render_tab
from gridpact.community.actions.mail.news import DeleteNews, SaveNews
from gridpact.community.views.mail.news import TEXT_MAX, list_news

NEWS = f"{PATH}/news"


@get("/settings/news", sync_to_thread=True)
def show_news(request: WebRequest, edit: FromQuery[str] = "") -> Response[Any]:
    """List the news, below the form for a new item or for the one to edit."""
    context = get_context(request)
    values = {"day": str(context.today)}
    for item in list_news(context.folder.path):
        if item.id == edit:
            values = {"id": item.id, "day": str(item.day), "text": item.text}
    return _render(request, Form(values))


@post("/settings/news", sync_to_thread=True)
def save_news(request: WebRequest) -> Response[Any]:
    """Add or replace an item."""
    form = get_form(request)
    day = form.read_date("day", required=True)
    text = form.read_text("text", required=True, max_length=TEXT_MAX, multiline=True)
    if day and form.is_valid:
        with form.catch_problems({"day": "day", "text": "text"}):
            outcome = perform(request, SaveNews(day, text, form.values.get("id", "")))
            return redirect(request, NEWS, outcome.summary)
    return _render(request, form)


@post("/settings/news/delete", sync_to_thread=True)
def delete_news(request: WebRequest) -> Response[Any]:
    """Delete an item."""
    outcome = perform(request, DeleteNews(get_form(request).values.get("id", "")))
    return redirect(request, NEWS, outcome.summary)


def _render(request: WebRequest, form: Form) -> Response[Any]:
    items = list_news(get_context(request).folder.path)
    # If the item was deleted meanwhile, the same form saves its text as a new one.
    edited = next((item.id for item in items if item.id == form.values.get("id")), "")
    return render_tab(request, "news", form, items=items, edited=edited, text_max=TEXT_MAX)
