"""The story of an organiser's market, through the web app's forms."""

import shutil

from litestar.testing import TestClient
from tests.support import contract_story
from tests.support.contract_story import (
    Server,
    double_energy,
    run_story,
)
from tests.support.http_user import HttpUser
from tests.unit.apps.cli.small_run import call

server = contract_story.server


def test_one_roof_supplies_three_buyers(server: Server) -> None:
    with TestClient(server.app) as client:
        client.headers["accept-language"] = "en-US"
        files = run_story(server, "", lambda name: HttpUser(client, server.home / name))

    shutil.rmtree(server.wizard.folder)  # Only the files and their check codes are left.
    for path, code in files:
        assert call("verify", path, "--root", code).code == 0, path
    for path, code in files[:6]:
        result = call("verify", double_energy(path, code), "--root", code)
        assert (result.code, "rejected" in result.err) == (1, True), path
