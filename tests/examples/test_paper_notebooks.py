"""A copy of the papers' notebooks runs against the wheel, and gives the stored results."""

import os
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import nbformat
import pytest
from tools.run_notebooks import FOLDER, ROOT, execute_notebook

KEYS = ("xiong23", "wang24", "sun23", "cesdt23", "aeps22")
NUMBER = re.compile(r"-?\d+(?:\.\d+)?")


@pytest.fixture(scope="module")
def wheel(tmp_path_factory) -> Path:
    """Return a folder with the unpacked wheel, which is all that installing it adds."""
    folder = tmp_path_factory.mktemp("wheel")
    command = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "-d", folder]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True)
    (path,) = folder.glob("*.whl")
    with zipfile.ZipFile(path) as archive:
        archive.extractall(folder / "site")
    return folder / "site"


def read_result(notebook) -> list[float]:
    (cell,) = (cell for cell in notebook.cells if "result" in cell.metadata.get("tags", ()))
    text = "".join(output.text for output in cell.outputs if output.get("name") == "stdout")
    return list(map(float, NUMBER.findall(text)))


def list_output_kinds(notebook) -> list[str]:
    outputs = (output for cell in notebook.cells for output in cell.get("outputs", ()))
    return [kind for output in outputs for kind in output.get("data", [output.get("name")])]


@pytest.mark.parametrize("key", KEYS)
def test_a_notebook_gives_its_stored_result(key, wheel, tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(wheel), prepend=os.pathsep)
    path = shutil.copytree(FOLDER, tmp_path / "papers") / f"{key}.ipynb"
    stored = nbformat.read(path, as_version=4)
    expected = read_result(stored)
    stored.cells.append(nbformat.v4.new_code_cell("import gridpact; print(gridpact.__file__)"))
    nbformat.write(stored, path)
    executed = execute_notebook(path)
    assert Path(executed.cells[-1].outputs[0].text.strip()).is_relative_to(wheel)
    assert expected
    # The last printed digit may round the other way with another solver.
    assert read_result(executed) == pytest.approx(expected, rel=0.005, abs=0.011)
    assert "image/png" in list_output_kinds(executed)


@pytest.mark.parametrize("key", KEYS)
def test_a_notebook_is_stored_with_its_figure_and_linked(key):
    path = FOLDER / f"{key}.ipynb"
    kinds = list_output_kinds(nbformat.read(path, as_version=4))
    assert "image/png" in kinds
    assert "stderr" not in kinds
    assert path.stat().st_size < 150_000
    for page in ("README.md", f"docs/papers/{key}.md"):
        assert f"examples/papers/{key}.ipynb" in (ROOT / page).read_text("utf-8")


def read_first_example(page):
    return re.search(r"(?s)```python\n(.*?)```", (ROOT / page).read_text("utf-8"))[1]


def test_the_first_example_of_the_python_guide_runs(monkeypatch):
    monkeypatch.chdir(ROOT)
    names = {}
    exec(read_first_example("docs/how-to/python.md"), names)  # noqa: S102
    trades = names["trades"] if "trades" in names else names["tables"]["trades"]
    assert trades["energy_kwh"].to_list() == [3, 1, 1]


def test_the_example_of_the_readme_prints_what_its_comment_says(capsys):
    code = read_first_example("README.md")
    exec(code, {})  # noqa: S102
    assert capsys.readouterr().out == code.rpartition("# ")[2]
