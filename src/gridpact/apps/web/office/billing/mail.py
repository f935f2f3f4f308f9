"""Send documents by e-mail, each once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.office.billing.drafts import PATH
from gridpact.apps.web.office.components import bullets, button, format_count
from gridpact.apps.web.office.context import now_of
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.reasons import reason
from gridpact.apps.web.request_context import get_context
from gridpact.community.periods.mail import by_hand, hand_over, letters_of, send_letters
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office
    from gridpact.community.periods.mail import Letter
    from gridpact.node.signer.keyfile import SigningKey


def letter_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes that e-mail a period's invoices and record manual delivery."""
    source = community.source

    @post("/closing/{name:str}/letters")
    async def send_documents(
        request: Request[Any, Any, Any], name: FromPath[str], again: FromQuery[str] = ""
    ) -> Redirect:
        """Send a period's documents by e-mail, each once."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, now = context.words, now_of(context, snapshot)

        def work(office: Office, _: SigningKey, tell: Callable[[int, int], None]) -> Html:
            letters = letters_of(office, name, [again] if again else [])
            mailed = [item for item in letters if item.documents and item.address]
            refused, sent = [], 0
            password = community.mail_password
            for letter, wrong in (
                send_letters(office, name, mailed, password, now) if mailed else ()
            ):
                if wrong:
                    text = words("office.letters.refused", letter.name)
                    refused.append(joined(text, " ", reason(words, wrong)))
                sent += not wrong
                tell(sent + len(refused), len(mailed))
            return joined(
                tag("p", words("office.letters.sent", format_count(words, "letters.number", sent))),
                bullets(refused, class_="problem"),
            )

        community.jobs.begin(words("office.letters.sending"), f"{PATH}/{name}", work)
        return to_job()

    @post("/closing/{name:str}/handed")
    async def note_handed(request: Request[Any, Any, Any], name: FromPath[str]) -> Redirect:
        """Record that the invoices not sent by e-mail were delivered by hand."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, now = context.words, now_of(context, snapshot)

        def work(office: Office, _: SigningKey, tell: Callable[[int, int], None]) -> Html:
            letters = by_hand(office, letters_of(office, name))
            hand_over(office, name, letters, now)
            number = sum(len(item.documents) for item in letters)
            return tag("p", words("office.letters.noted", format_count(words, "documents", number)))

        community.jobs.begin(words("office.letters.handed"), f"{PATH}/{name}", work)
        return to_job()

    return [send_documents, note_handed]


def sending(words: Words, snapshot: Snapshot, letters: Sequence[Letter], address: str) -> Html:
    """Render buttons to e-mail unsent invoices and to print those that cannot be e-mailed."""
    parts, has_mail = [], bool(snapshot.office.settings.mail.server)
    if not has_mail:
        parts.append(tag("p", words("office.letters.no_server"), class_="note"))
    elif mailed := sum(bool(letter.documents and letter.address) for letter in letters):
        text = words("office.letters.send", format_count(words, "letters.number", mailed))
        parts.append(button(text, f"{address}/letters"))
    if papers := by_hand(snapshot.office, letters):
        number = format_count(words, "documents", sum(len(letter.documents) for letter in papers))
        names = ", ".join(letter.name for letter in papers)
        text = words("office.letters.print", names) if has_mail else ""
        link = tag("a", words("office.letters.paper"), href=f"{address}/print.pdf?paper=true")
        parts.append(tag("p", text or words("office.letters.waiting", number), " ", link))
        parts.append(button(words("office.letters.handed"), f"{address}/handed", quiet=True))
    for letter in letters:
        for number in letter.unanswered:
            parts.append(tag("p", words("office.letters.unanswered", number, letter.name)))
            again = button(words("office.letters.again"), f"{address}/letters?again={number}")
            parts.append(again)
    return joined(*parts) if parts else tag("p", words("office.letters.all"))
