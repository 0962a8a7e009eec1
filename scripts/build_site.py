#!/usr/bin/env python3
"""Builds the manual as a site in target/site, and checks every link and anchor in it.

Needs mdBook 0.5 (`cargo install mdbook`, or the conda-forge package `mdbook`). The site needs no server, and can be
hosted under any path.

mdBook knows only the pages below one folder. So this script copies docs/, and adds a page under repository/ for each
file outside of docs/ that a page links to. It writes the sidebar from the three tables of contents.
"""

from __future__ import annotations

import argparse
import os
import posixpath
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parent.parent
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
LAB_PAGE = "live-lab"
# The manual, the reference and the book for contributors.
CONTENTS = ("docs/README.md", "docs/reference/README.md", "docs/internals/README.md")
ENTRY = re.compile(r"(?P<indent> *)\* \[(?P<title>[^]]+)\]\((?P<target>[^)]+)\)")
# These show how to crash real servers, whose maintainers must hear of it first.
WITHHELD = ("upstream", "scripts/reproduce-bug")
# Fenced blocks and code spans come first, so that a link inside them is left alone.
CODE_OR_LINK = re.compile(r"^```.*?^```|`[^`\n]*`|\]\((?P<target>[^)\s]+)\)", re.DOTALL | re.MULTILINE)
# Text for the site only is a comment in plain Markdown.
SITE_ONLY = re.compile(r"<!-- on the site: (.*?) -->", re.DOTALL)
LANGUAGES = {".rs": "rust", ".py": "python", ".sh": "sh", ".json": "json", ".yaml": "yaml", ".mjs": "js", ".js": "js"}


def staged_path(path: str) -> str:
    """Maps a path in the repository to its path in the source of the book."""
    inside = path.removeprefix("docs/") if path.startswith("docs/") else f"repository/{path}"
    if (ROOT / path).is_dir():
        return f"{inside}/files.md"
    if posixpath.basename(path) == "README.md":
        return posixpath.join(posixpath.dirname(inside), "index.md")
    return inside if path.endswith((".md", ".png", ".gif", ".svg")) else f"{inside}.md"


def markdown_of(path: str) -> str:
    """Returns a page as it is, a folder as a list of names, and any other file as a code block."""
    source = ROOT / path
    if source.is_dir():
        return f"# `{path}/`\n\n" + "".join(f"* `{entry.name}`\n" for entry in sorted(source.iterdir()))
    text = source.read_text(encoding="utf-8")
    if source.suffix == ".md":
        return text
    return f"# `{path}`\n\n~~~~~~~~{LANGUAGES.get(source.suffix, 'text')}\n{text.rstrip()}\n~~~~~~~~\n"


def relink(path: str, text: str, linked: list[str]) -> str:
    """Rewrites the links of a page for the book, and appends their targets to `linked`."""

    def replace(match: re.Match[str]) -> str:
        url = urlsplit(match["target"] or "")
        if url.scheme or not url.path:
            return match[0]
        target = posixpath.normpath(posixpath.join(posixpath.dirname(path), url.path))
        if target.startswith("..") or not (ROOT / target).exists():
            sys.exit(f"error: {path} links to {target}, which is not in the repository")
        if target.startswith(WITHHELD):
            sys.exit(f"error: {path} links to {target}, which must stay off the site: remove the link")
        linked.append(target)
        relative = posixpath.relpath(staged_path(target), posixpath.dirname(staged_path(path)) or ".")
        return f"]({relative}{'#' if url.fragment else ''}{url.fragment})"

    return SITE_ONLY.sub(r"\1", CODE_OR_LINK.sub(replace, text))


def title_of(path: str) -> str:
    """Returns the first heading of a page."""
    return markdown_of(path).splitlines()[0].removeprefix("# ")


def entries_of(contents: str) -> Iterator[tuple[int, str, str | None]]:
    """Yields the depth, the title and the page of each line that a table of contents has in the sidebar."""
    yield 0, title_of(contents), contents
    for line in markdown_of(contents).splitlines():
        if line.startswith("## "):
            yield 1, line.removeprefix("## "), None
        elif entry := ENTRY.match(line):
            depth = 2 + len(entry["indent"]) // 2
            path = posixpath.normpath(posixpath.join(posixpath.dirname(contents), entry["target"]))
            yield depth, entry["title"], path
            # The rule book and the decisions list their numbered pages themselves.
            if path.endswith("/README.md"):
                for page in sorted((ROOT / path).parent.glob("[0-9]*.md")):
                    numbered = page.relative_to(ROOT).as_posix()
                    yield depth + 1, title_of(numbered), numbered


def stage(book: Path) -> None:
    """Writes the source of the book: the pages of the tables of contents, and all files that they link to."""
    shutil.rmtree(book, ignore_errors=True)
    (book / "src").mkdir(parents=True)
    for name in ["book.toml", "site.css"]:
        shutil.copy(ROOT / "docs" / name, book)
    entries = [entry for contents in CONTENTS for entry in entries_of(contents)]
    listed = [path for _, _, path in entries if path]
    summary = "# Contents\n\n"
    for depth, title, page in entries:
        summary += f"{'  ' * depth}- [{title}]({staged_path(page) if page else ''})\n"
    pages = {page.relative_to(ROOT).as_posix() for page in (ROOT / "docs").rglob("*.md")}
    if missing := sorted(pages - set(listed)):
        sys.exit(f"error: list these pages in one of {', '.join(CONTENTS)}: {', '.join(missing)}")
    # Backwards, so that a table of contents is read first, and its broken link gets the error.
    pending = listed[::-1]
    done: set[str] = set()
    while pending:
        path = pending.pop()
        if path in done:
            continue
        done.add(path)
        destination = book / "src" / staged_path(path)
        destination.parent.mkdir(parents=True, exist_ok=True)
        if destination.suffix != ".md":
            shutil.copy(ROOT / path, destination)
        else:
            text = markdown_of(path)
            destination.write_text(relink(path, text, pending) if path.endswith(".md") else text, encoding="utf-8")
    files = sorted(path for path in done - set(listed) if staged_path(path).endswith(".md"))
    summary += "- [Files that the manual links to]()\n"
    summary += "".join(f"  - [`{path}`]({staged_path(path)})\n" for path in files)
    # A placeholder gives the lab its entry in the sidebar. The lab then replaces the generated page.
    summary += f"\n---\n\n[Open the lab]({LAB_PAGE}.md)\n"
    (book / "src" / f"{LAB_PAGE}.md").write_text("# Open the lab\n", encoding="utf-8")
    (book / "src/SUMMARY.md").write_text(summary, encoding="utf-8")


class Page(HTMLParser):
    """The anchors and links of one HTML file."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Collects the anchor and the links of an element."""
        self.anchors.update(value for name, value in attrs if name == "id" and value)
        self.links.extend(value for name, value in attrs if name in ("href", "src") and value and tag != "base")


def broken_links(site: Path) -> list[str]:
    """Lists the links inside the site whose file or anchor is missing. Links to other sites are not followed."""
    pages = {path: Page(path) for path in sorted(site.rglob("*.html"))}
    broken = []
    for path, page in pages.items():
        for link in page.links:
            url = urlsplit(link)
            if url.scheme:
                continue
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            if not target.is_file() or not target.is_relative_to(site):
                broken.append(f"{path.relative_to(site)}: {link}: no such file in the site")
            elif url.fragment and target in pages and unquote(url.fragment) not in pages[target].anchors:
                broken.append(f"{path.relative_to(site)}: {link}: no such anchor")
    return broken


def main() -> None:
    """Builds and checks the site, and then adds the lab."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mdbook", default="mdbook", metavar="PATH", help="the mdbook program")
    parser.add_argument("--lab", type=Path, metavar="FILE", help="use this lab instead of running `cargo xtask lab`")
    arguments = parser.parse_args()
    if not shutil.which(arguments.mdbook):
        sys.exit(f"error: cannot find {arguments.mdbook}: install mdBook, or name it with --mdbook")
    if arguments.lab and not arguments.lab.is_file():
        sys.exit(f"error: cannot find {arguments.lab}: build it with `cargo xtask lab`")
    book, site = TARGET / "site-source", TARGET / "site"
    stage(book)
    command = [arguments.mdbook, "build", "--dest-dir", site, book]
    built = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False)
    # mdBook only warns of text that it drops, such as <node> outside of backticks.
    warnings = [line for line in built.stderr.splitlines() if "WARN" in line and "search index" not in line]
    if built.returncode != 0:
        sys.exit(built.stderr)
    if problems := warnings + broken_links(site):
        sys.exit("\n".join(f"error: {problem}" for problem in problems))
    if not arguments.lab and subprocess.run(["cargo", "xtask", "lab"], cwd=ROOT, check=False).returncode != 0:
        sys.exit("error: `cargo xtask lab` failed")
    shutil.copy(arguments.lab or TARGET / "lab.html", site / f"{LAB_PAGE}.html")
    print(f"wrote {site}, and all its links work: open {site / 'index.html'}")


if __name__ == "__main__":
    main()
