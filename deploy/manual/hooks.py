"""MkDocs hooks that turn the plain Markdown in docs into a website. Each warning fails the strict build."""

from __future__ import annotations

import logging
import os
import posixpath
import re
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urljoin, urlsplit

log = logging.getLogger("mkdocs.manual")

# This page is in the root of the repository, but the site has it beside the pages of docs.
CHANGELOG = "CHANGELOG.md"
FENCED_BLOCK = re.compile(r"(^ *```.*?^ *```$)", re.MULTILINE | re.DOTALL)
RELATIVE_LINK = re.compile(r"\[(?P<text>[^\[\]]*(?:\[\][^\[\]]*)*)\]\((?P<target>(?:\.\.|docs)/[^\s)]+)\)")
# These words tell the tests of the manual how to run a block.
RUN_MODE = re.compile(r"^( *```sh) (?:retry|background|skip)$", re.MULTILINE)
UNKNOWN_LEXERS = {"```jsonc": "```json", "```txt": "```text"}
UNRENDERED = re.compile(r"^(?:<p>)? *(?:```|\|---|- |\d+\. ).*|\]\([^\s)]+\)|<code>(?:sh|text|json)\b.*\n", re.MULTILINE)


def slugify(heading: str, separator: str) -> str:
    """Returns the anchor that Git hosts give a heading, so that one link works in both places."""
    return re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", separator)


def on_config(config: Any) -> None:
    config["mdx_configs"]["toc"]["slugify"] = slugify


def on_files(files: Any, config: Any) -> None:
    # The linters run without MkDocs, so its class File cannot be imported.
    file_class = type(files.get_file_from_path("README.md"))
    files.append(file_class(CHANGELOG, os.path.dirname(config["config_file_path"]), config["site_dir"], config["use_directory_urls"]))


def on_nav(nav: Any, config: Any, files: Any) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed:
            log.warning("%s is missing from nav in mkdocs.yml.", file.src_uri)


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    parts = FENCED_BLOCK.split(markdown)
    parts[::2] = [RELATIVE_LINK.sub(lambda link: rewrite_link(link, page.file.src_uri), prose) for prose in parts[::2]]
    parts[1::2] = map(rewrite_fence, parts[1::2])
    return "".join(parts)


def rewrite_link(link: re.Match[str], page: str) -> str:
    """A link to a file that the site lacks leads to ANALYTICS_SOURCE_URL, or shows the file's path as a tooltip."""
    site_folder = posixpath.dirname(page)
    folder = "" if page == CHANGELOG else posixpath.join("docs", site_folder)
    path = posixpath.normpath(posixpath.join(folder, link["target"]))
    if path.startswith(("docs/", CHANGELOG)):
        return f"[{link['text']}]({posixpath.relpath(path.removeprefix('docs/'), site_folder or '.')})"
    if source := os.environ.get("ANALYTICS_SOURCE_URL"):
        return f"[{link['text']}]({source.rstrip('/')}/{path})"
    return f'<abbr title="In the repository: {path}">{link["text"]}</abbr>'


def rewrite_fence(block: str) -> str:
    for unknown, known in UNKNOWN_LEXERS.items():
        block = block.replace(unknown, known, 1)
    return RUN_MODE.sub(r"\1", block)


def on_page_content(html: str, page: Any, **_: Any) -> None:
    """Python-Markdown is stricter than Git hosts, and prints a fence, a table or a list as text if it does not recognize it."""
    prose = re.sub(r"(?s:<pre>.*?</pre>)|<code>.*?</code>", "", html)
    if found := UNRENDERED.search(prose):
        log.warning("%s: Cannot render %r. Put a blank line before a block, and indent a nested block by four spaces.", page.file.src_uri, found[0])


def on_post_build(config: Any) -> None:
    """MkDocs checks that a linked page exists, but not that it has the linked heading."""
    site = Path(config["site_dir"])
    pages = {f"/{file.relative_to(site).as_posix()}".removesuffix("index.html"): file.read_text(encoding="utf-8") for file in site.rglob("index.html")}
    for url, html in pages.items():
        for link in set(re.findall(r'href="([^":]*#[^"]+)"', html)):
            target = urlsplit(urljoin(url, link))
            if f'id="{unquote(target.fragment)}"' not in pages.get(target.path, ""):
                log.warning("%s links to %s, which has no such heading.", url, link)
