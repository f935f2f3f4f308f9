"""Error responses of the HTTP API."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec
from litestar.openapi import ResponseSpec

if TYPE_CHECKING:
    from litestar.exceptions import HTTPException

    from gridpact.core.errors import InputError


BODY = "data"
"""What Litestar calls the body as a whole."""


class ProblemText(msgspec.Struct):
    """One thing that is wrong."""

    where: str
    """Field, such as `keys[0]`; `data` for the whole body, `request` for the whole request."""
    message: str


class Problems(msgspec.Struct):
    """All that is wrong with a request."""

    problems: list[ProblemText]


def refusal(reason: str) -> ResponseSpec:
    """Describe an answer that names problems."""
    return ResponseSpec(Problems, description=reason)


RESPONSES = {
    400: refusal("The request is not of the form above."),
    422: refusal("The request asks for what is not allowed."),
}
"""What every request with a body may answer."""


def input_problems(error: InputError) -> Problems:
    """Return what is wrong with an input."""
    return Problems([ProblemText(problem.where, problem.message) for problem in error.problems])


def request_problems(error: HTTPException) -> Problems:
    """Return why a request was refused, by field where it has the wrong form."""
    fields = error.extra if isinstance(error.extra, list) else []
    problems = [ProblemText(field.get("key", BODY), field["message"]) for field in fields]
    if problems == [ProblemText(BODY, "'data'")]:  # Litestar's word for no body at all
        problems = [ProblemText(BODY, "is empty; send JSON")]
    return Problems(problems or [ProblemText("request", error.detail)])
