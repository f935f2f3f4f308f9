"""Output folders lose only the files that gridpact has written."""

import pytest

from gridpact.core.output_files import FILE_LIST, replace_output


def write(folder, text, *names):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def replace(folder, text, *names):
    with replace_output(folder, lambda path: path.stem == "obsolete") as aside:
        write(aside, text, *names)
    paths = (path for path in folder.rglob("*") if path.is_file() and path.name != FILE_LIST)
    return {path.relative_to(folder).as_posix(): path.read_text() for path in paths}


def test_only_listed_files_are_replaced(tmp_path):
    replace(out := tmp_path / "out", "first", "a.pdf", "sub/b.pdf", "sub/c.pdf")
    write(out, "mine", "sub/d.pdf", "obsolete.csv", f"sub/{FILE_LIST}")
    mine = {"obsolete.csv": "mine", "sub/d-2.pdf": "mine"}
    second = replace(out, "second", "sub/b.pdf", "sub/d.pdf")
    assert second == {"sub/b.pdf": "second", "sub/d.pdf": "second", **mine}
    assert replace(out, "third", "a.pdf") == {"a.pdf": "third", **mine}
    assert (out / "sub" / FILE_LIST).read_text() == "mine"


@pytest.mark.parametrize("file_list", [None, "", '{"a.pdf": 1}'])
def test_without_a_readable_list_doubtful_files_stay(tmp_path, file_list):
    write(out := tmp_path / "out", "Typst 0.15", "a.pdf", "b.pdf", "obsolete.csv")
    write(out, "mine", "c.pdf", "d.html")
    if file_list is not None:
        write(out, file_list, FILE_LIST)
    new = dict.fromkeys(("a.pdf", "c.pdf", "d.html"), "new")
    kept = {"b.pdf": "Typst 0.15", "c-2.pdf": "mine", "d-2.html": "mine"}
    assert replace(out, "new", *new) == new | kept
