"""The metadata of a release and of its dependencies."""

import re
from pathlib import Path

import pytest
import yaml
from packaging.version import Version
from tools.licences import COPYLEFT, PERMISSIVE, allowed, installed, licence_of, required

import gridpact

ROOT = Path(__file__).resolve().parent.parent


def test_licences_of_all_packages_are_allowed_and_copyleft_is_documented() -> None:
    found, missing = installed(required())
    assert missing <= {"simbench"}  # which `make release` installs
    licences = {name: licence_of(package) for name, package in found.items()}
    refused = {name: it for name, it in licences.items() if not allowed(it, PERMISSIVE | COPYLEFT)}
    assert refused == {}
    page = (ROOT / "docs" / "how-to/installation.md").read_text(encoding="utf-8")
    copyleft = {name for name, it in licences.items() if not allowed(it, PERMISSIVE)}
    assert copyleft
    assert {name for name in copyleft if name not in page} == set()


@pytest.mark.parametrize(
    ("licence", "fine"),
    [
        ("MIT", True),
        ("MIT AND BSD-3-Clause", True),
        ("GPL-3.0-only OR MIT", True),
        ("GPL-3.0-only", False),
        ("MIT AND GPL-3.0-only", False),
        ("(GPL-3.0-only OR MIT) AND AGPL-3.0-only", False),
        ("", False),
    ],
)
def test_one_unknown_licence_is_refused_unless_there_is_a_choice(licence: str, fine: bool) -> None:
    assert allowed(licence, PERMISSIVE) == fine


def test_changelog_starts_with_this_version_and_citation_names_the_latest_release() -> None:
    changelog = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    sections = re.findall(r"^## (\d\S+) \((.+)\)$", changelog, re.MULTILINE)
    ours = Version(gridpact.__version__)
    assert sections[0][0] == ours.base_version
    assert (sections[0][1] == "unreleased") == ours.is_prerelease
    latest = sections[1 if ours.is_prerelease else 0]
    citation = yaml.safe_load((ROOT / "CITATION.cff").read_text(encoding="utf-8"))
    assert (citation["version"], str(citation["date-released"])) == latest


def test_citation_has_the_five_papers() -> None:
    citation = yaml.safe_load((ROOT / "CITATION.cff").read_text(encoding="utf-8"))
    sources = (ROOT / "docs" / "reference/sources.md").read_text(encoding="utf-8")
    _, _, papers = sources.partition("## The five papers\n")
    papers, _, _ = papers.partition("\n## ")
    cited = citation["references"]
    assert len(cited) == len(re.findall(r"^\| \[", papers, re.MULTILINE)) == 5
    for paper in cited:
        assert paper["title"] in papers
        assert paper.get("doi", "") in papers
