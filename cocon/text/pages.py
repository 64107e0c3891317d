"""Fills the templates of HTML pages."""

from functools import cache
from typing import Any

from cocon.text.terminal import printable


def render_page(package: str, template: str, /, **values: Any) -> str:
    """Return a template in a package's ``assets/`` as HTML, with all that it includes; values are escaped."""
    return str(_environment(package).get_template(template).render(values))


@cache
def _environment(package: str) -> Any:
    from jinja2 import Environment, PackageLoader

    loader = PackageLoader(package, "assets")
    environment = Environment(loader=loader, autoescape=True, trim_blocks=True, keep_trailing_newline=True)
    environment.filters["printable"] = printable
    return environment
