"""MkDocs hook: a link that leaves docs/ goes to the repository, since the site lacks those files."""

import posixpath
import re
from typing import Any


def on_page_markdown(markdown: str, page: Any, config: Any, **_: Any) -> str:
    def rewrite(link: re.Match[str]) -> str:
        directory = posixpath.dirname(page.file.src_uri)
        target = posixpath.normpath(posixpath.join("docs", directory, link[1]))
        if target.startswith("docs/"):
            return link[0]
        return f"]({config.repo_url}/blob/main/{target})"

    return re.sub(r"\]\((\.\./[^)\s]+)\)", rewrite, markdown)
