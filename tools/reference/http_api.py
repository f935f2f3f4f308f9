"""Reference of the HTTP API, from the route handlers that opt in to the OpenAPI description."""

from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any, get_type_hints

from tools.reference.fields import format_fields
from tools.reference.markdown import format_docstring

from gridpact.apps.web.api.contracts import contracts_api
from gridpact.apps.web.api.device import DEVICE_API
from gridpact.apps.web.api.household import HOUSEHOLD_API
from gridpact.apps.web.api.ledger import ledger_api
from gridpact.apps.web.api.member import member_api
from gridpact.apps.web.demo.routes import build_demo_parts
from gridpact.apps.web.network.parent_chain import PARENT_CHAIN


def describe_routes() -> Iterator[str]:
    """Yield the Markdown blocks of all routes."""
    for handler in _list_handlers():
        (path,), (method,) = handler.paths, handler.http_methods
        hints = get_type_hints(handler.fn)
        yield f"## `{method} {path.replace(':str}', '}')}`"
        yield format_docstring(handler.fn)
        for label, name in (("Request body", "data"), ("Response", "return")):
            if name in hints:
                yield f"**{label}**"
                yield format_fields(hints[name])
        for status, response in (handler.responses or {}).items():
            yield f"Status {status}: {response.description}"


def _list_handlers() -> list[Any]:
    # The handlers are only inspected, never called, so they need no ledger and no market.
    absent: Any = SimpleNamespace(is_demo=True)
    parts = [
        ledger_api(absent, absent),
        member_api(),
        contracts_api(),
        HOUSEHOLD_API,
        DEVICE_API,
        PARENT_CHAIN,
        *build_demo_parts(absent),
    ]
    # Two kinds of market have the route for challenges.
    handlers: dict[Any, None] = {handler: None for part in parts for handler in part.handlers}
    return [handler for handler in handlers if handler.include_in_schema is True]
