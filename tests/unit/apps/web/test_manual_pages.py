"""The manual inside the web app."""

import re
from pathlib import Path
from shutil import copytree, ignore_patterns

from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps import web


def test_signed_in_users_can_open_the_linked_pages_and_nothing_else(folder, tmp_path):
    templates = Path(web.__file__).with_name("templates").rglob("*.html")
    text = "".join(path.read_text("utf-8") for path in templates)
    with clicking(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.*"))) as client:
        for name in re.findall(r'ui\.manual\("(.*?)"', text):
            assert client.get(f"/manual/how-to/{name}.md").status_code == 200, name
        assert "Restore a backup" in words_of(client.get("/manual/how-to/backups.md"))
        upgrading = client.get("/manual/how-to/upgrading.md").text
        assert 'href="../reference/community-folder.md#files"' in upgrading
        assert not re.search(r'href="[^"]*CHANGELOG', upgrading)
        commands = client.get("/manual/reference/commands.md").text
        assert "gridpact community init" in commands
        assert "&lt;!--" not in commands
        assert 'href="community-book.md"' in client.get("/manual/index.md").text
        for name in ("how-to", "%2E%2E/pyproject.toml"):
            assert client.get(f"/manual/{name}").status_code == 404
        client.cookies.clear()
        assert "Restore a backup" not in client.get("/manual/how-to/backups.md").text
