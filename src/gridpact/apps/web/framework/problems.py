"""Error responses of the HTTP API."""

from typing import TYPE_CHECKING

import msgspec
from litestar.openapi import ResponseSpec

from gridpact.community.findings import list_stops
from gridpact.core.text.translation import select_browser_variant
from gridpact.node.client.outages import NodeDownError

if TYPE_CHECKING:
    from litestar.exceptions import HTTPException

    from gridpact.core.errors import InputError


BODY = "data"
"""Litestar's name for the whole request body."""


class ProblemText(msgspec.Struct):
    """A validation error."""

    where: str
    """Field, such as `keys[0]`; `data` for the whole body, `request` for the whole request."""
    message: str


class Problems(msgspec.Struct):
    """All validation errors of a request."""

    problems: list[ProblemText]


def describe_rejection(reason: str) -> ResponseSpec:
    """Describe an error response for OpenAPI."""
    return ResponseSpec(Problems, description=reason)


RESPONSES = {
    400: describe_rejection("The request is not of the form above."),
    422: describe_rejection("The request is well-formed but not allowed."),
}
"""The error responses of every request with a body."""


def input_problems(error: InputError) -> Problems:
    """Convert an InputError into a response body."""
    if isinstance(error, NodeDownError):  # The wording for commands names the server's folder.
        texts = (select_browser_variant(stop.message) for stop in list_stops(error))
        return Problems([ProblemText("request", str(text)) for text in texts])
    return Problems([ProblemText(problem.where, problem.message) for problem in error.problems])


def request_problems(error: HTTPException) -> Problems:
    """Convert an HTTP error into a response body, with one problem for each invalid field."""
    fields = error.extra if isinstance(error.extra, list) else []
    problems = [ProblemText(field.get("key", BODY), field["message"]) for field in fields]
    if problems == [ProblemText(BODY, "'data'")]:  # Litestar's word for no body at all
        problems = [ProblemText(BODY, "is empty; send JSON")]
    return Problems(problems or [ProblemText("request", error.detail)])
