"""Connects the plain functions of :mod:`cocon.workflow` with Snakemake.

Begin at ``session``, the life cycle of a run. ``bindings`` turns functions into the inputs, parameters and
resources of rules, ``reruns`` decides which jobs are repeated, ``finished`` keeps their former results
meanwhile, ``metadata`` stores what later runs know the files by, and ``repairs`` deals with damaged ones.
``replacements`` stops a run that would replace costly results unasked, as with ``forgotten_settings``.
``own_folders`` follows a user's changing folder, and has no effect on a public data set.
These modules read Snakemake's objects; they change its internals only through :mod:`cocon.wiring.patches`.
"""

import functools
from collections.abc import Callable
from typing import ParamSpec, TypeVar

from snakemake_interface_common.exceptions import WorkflowError

from cocon.errors import CoConError
from cocon.text.terminal import printable

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")


def checked(function: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """Wrap a function so that Snakemake shows its ``CoConError`` as a message, without a traceback."""

    @functools.wraps(function)
    def call(*arguments: Arguments.args, **keywords: Arguments.kwargs) -> Result:
        try:
            return function(*arguments, **keywords)
        except CoConError as error:
            raise WorkflowError(printable(error, keep="\n")) from error

    return call
