"""API documentation as an OpenAPI document and as an HTML page.

The page is rendered here because the usual OpenAPI viewers load scripts from other hosts.
"""

from __future__ import annotations

import json
from typing import Any

from litestar import Litestar, Request, Response, get

from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import visit_of
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag

DESCRIPTION = "/api/openapi.json"


@get(DESCRIPTION, include_in_schema=False)
async def send_description(request: Request[Any, Any, Any]) -> Response[Any]:
    """Send the OpenAPI description."""
    return Response(_build_schema(request.app))


@get("/api", include_in_schema=False)
async def show_description(request: Request[Any, Any, Any]) -> Response[Any]:
    """List all requests with what they take and answer."""
    visit, schema = visit_of(request), _build_schema(request.app)
    requests = (
        _render_request(schema, method, path, operation)
        for path, methods in schema["paths"].items()
        for method, operation in methods.items()
    )
    link = tag("p", tag("a", "OpenAPI", href=DESCRIPTION))
    return page(visit, visit.words("api.title"), tag("p", visit.words("api.what")), link, *requests)


def _build_schema(app: Litestar) -> dict[str, Any]:
    schema: dict[str, Any] = app.openapi_schema.to_schema()
    return schema


def _render_request(schema: dict[str, Any], method: str, path: str, about: dict[str, Any]) -> Html:
    """Write one request with an outline of its body and its answer."""
    shapes = []
    body = about.get("requestBody", {}).get("content", {}).get("application/json", {})
    answers = [content for code, content in about["responses"].items() if code.startswith("2")]
    answer = answers[0].get("content", {}).get("application/json", {})
    for mark, content in (("→", body), ("←", answer)):
        if "schema" in content:
            text = json.dumps(_outline(schema, content["schema"]), indent=2)
            shapes.append(tag("pre", f"{mark} {text}"))
    return tag(
        "section",
        tag("h2", tag("code", f"{method.upper()} {path}")),
        tag("p", about.get("description", "")),
        *shapes,
    )


def _outline(schema: dict[str, Any], shape: dict[str, Any]) -> Any:
    """Show a shape by an example that has its types as values."""
    if "$ref" in shape:
        return _outline(schema, schema["components"]["schemas"][shape["$ref"].rpartition("/")[2]])
    if "properties" in shape:
        return {
            name: _outline(schema, property_schema)
            for name, property_schema in shape["properties"].items()
        }
    if "items" in shape:
        return [_outline(schema, shape["items"])]
    if "oneOf" in shape:
        return _outline(schema, shape["oneOf"][0])
    return shape.get("type", "")


API_PAGES = Part([send_description, show_description])
