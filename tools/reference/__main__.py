"""Rewrite the generated text in `docs/reference`; `make reference` runs this module."""

from tools.reference.pages import FOLDER, regenerate_parts

for path in sorted(FOLDER.glob("*.md")):
    stored = path.read_text("utf-8")
    if (current := regenerate_parts(stored)) != stored:
        path.write_text(current, "utf-8")
        print(f"rewrote {path.name}")
