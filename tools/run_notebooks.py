"""Execute the papers' notebooks, and store them with their outputs; `make pictures` runs this.

Arguments name single notebooks, such as `wang24`. Each figure is also saved in `out/notebooks`.
"""

import base64
import sys
from pathlib import Path

import nbformat
from nbclient import NotebookClient

ROOT = Path(__file__).resolve().parent.parent
FOLDER = ROOT / "examples" / "papers"
FIGURES = ROOT / "out" / "notebooks"


def execute_notebook(path: Path) -> nbformat.NotebookNode:
    """Run a notebook in its folder, and return it with outputs that name no time or machine."""
    notebook = nbformat.read(path, as_version=4)
    resources = {"metadata": {"path": str(path.parent)}}
    NotebookClient(
        notebook,
        kernel_name="python3",
        resources=resources,
        record_timing=False,
        coalesce_streams=True,
    ).execute()
    notebook.metadata["language_info"] = {"name": "python"}
    return notebook


def main() -> None:
    """Rewrite the notebooks that the arguments name, or all."""
    paths = [FOLDER / f"{key}.ipynb" for key in sys.argv[1:]] or sorted(FOLDER.glob("*.ipynb"))
    FIGURES.mkdir(parents=True, exist_ok=True)
    for path in paths:
        notebook = execute_notebook(path)
        nbformat.write(notebook, path)
        for output in (item for cell in notebook.cells for item in cell.get("outputs", ())):
            if picture := output.get("data", {}).get("image/png"):
                (FIGURES / f"{path.stem}.png").write_bytes(base64.b64decode(picture))


if __name__ == "__main__":
    main()
