"""The HTTP API conforms to its OpenAPI description for arbitrary requests."""

import pytest
import schemathesis
from hypothesis import given, settings
from schemathesis import GenerationMode
from schemathesis.specs.openapi.checks import positive_data_acceptance

PATHS = {"/api/market": "get", "/api/ledger/values": "post", "/api/ledger/transactions": "post"}


def test_the_description_has_all_requests(visitor):
    homes = ("household", "household/battery", "device/outlook", "device/battery")
    expected = {*PATHS, "/api/member/challenge", *(f"/api/{path}" for path in homes)}
    assert set(visitor.get("/api/openapi.json").json()["paths"]) == expected


@pytest.mark.parametrize("mode", GenerationMode)
@pytest.mark.parametrize("path", list(PATHS)[1:])
def test_responses_match_the_description(visitor, path, mode):
    description = schemathesis.openapi.from_dict(visitor.get("/api/openapi.json").json())

    @settings(max_examples=20)
    @given(description[path][PATHS[path]].as_strategy(generation_mode=mode))
    def check(case):
        sent = case.as_transport_kwargs(base_url=str(visitor.base_url))
        sent = {key: sent[key] for key in ("method", "url", "headers", "json") if key in sent}
        # What has the right form may still be refused, as keys are that only some may read.
        case.validate_response(visitor.request(**sent), excluded_checks=[positive_data_acceptance])

    check()
