"""API documentation as an OpenAPI document and as an HTML page.

The page is rendered here because the usual OpenAPI viewers load scripts from other hosts.
"""

import json
from typing import Any

from litestar import Litestar, Request, Response, get

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.site import Part

DESCRIPTION = "/api/openapi.json"


@get(DESCRIPTION, include_in_schema=False)
async def send_description(request: Request[Any, Any, Any]) -> Response[Any]:
    """Send the OpenAPI description."""
    return Response(_build_schema(request.app))


@get("/api", include_in_schema=False)
async def show_description(request: Request[Any, Any, Any]) -> Response[Any]:
    """List all routes with their request and response bodies."""
    schema = _build_schema(request.app)
    routes = [
        _describe_route(schema, method, path, operation)
        for path, methods in schema["paths"].items()
        for method, operation in methods.items()
    ]
    return render(request, "api.html", routes=routes)


def _build_schema(app: Litestar) -> dict[str, Any]:
    schema: dict[str, Any] = app.openapi_schema.to_schema()
    return schema


def _describe_route(
    schema: dict[str, Any], method: str, path: str, operation: dict[str, Any]
) -> dict[str, str]:
    """Describe a route, with outlines of its request body and its response."""

    def format_body(body: dict[str, Any]) -> str:
        shape = body.get("content", {}).get("application/json", {}).get("schema")
        return "" if shape is None else json.dumps(_outline(schema, shape), indent=2)

    success = next(body for code, body in operation["responses"].items() if code.startswith("2"))
    return {
        "method": method.upper(),
        "path": path,
        "description": operation.get("description", ""),
        "request": format_body(operation.get("requestBody", {})),
        "response": format_body(success),
    }


def _outline(schema: dict[str, Any], shape: dict[str, Any]) -> Any:
    """Return an example value for a JSON schema, with type names in place of the values."""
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
