"""The table of the forms of data sets.

A data set's ``kind`` says where its videos come from. Its form says what is labelled in them, and so how they
are listed and evaluated. The pipeline has clips, each labelled as a whole; timelines add recordings.
"""

from pathlib import Path
from pkgutil import resolve_name
from typing import NamedTuple, TypeVar

from cocon.errors import ConfigError
from cocon.registry.plugins import load_built_in

CLIPS = "clips"
RECORDINGS = "recordings"

Code = TypeVar("Code")


class Form(NamedTuple):
    """What a form of data sets does differently from clips.

    Code is named as ``module:name``, so that only the process that needs it imports it. An empty name keeps
    the code for clips, see :func:`code_or`.

    Attributes:
        listing: takes a data set's settings, and returns its :class:`~cocon.datasets.listing.Listing`.
        jobs: its :class:`~cocon.workflow.stages.form_jobs.FormJobs`.
        chooser: a class that writes the settings of a new project.
        guide: a class that speaks for it in ``cocon run``.
        roles: counts its videos for a plan, like :func:`~cocon.planning.amount.count_clips`.
        plan: a :class:`~cocon.planning.stages.Plan`, which estimates the cost of its jobs.
        results: takes the folder of finished results, like :func:`~cocon.evaluation.ending.read_ending`.
        rules: files with further rules, which the Snakefile includes.
        rows: what messages call the rows of its tables of videos.
        lists: the :class:`~cocon.workflow.records.lists.VideoLists` of a run. That of clips serves all forms.
        follower: likewise its :class:`~cocon.wiring.follower.Follower`.
        relatives: likewise the class that tells which videos are copies of others.
        corrections: a tuple of the corrections that need its code; see :mod:`cocon.corrections.table`.
    """

    listing: str = ""
    jobs: str = ""
    chooser: str = ""
    guide: str = ""
    roles: str = ""
    plan: str = ""
    results: str = ""
    rules: tuple[Path, ...] = ()
    rows: str = "videos"
    lists: str = ""
    follower: str = ""
    relatives: str = ""
    corrections: str = ""


FORMS = {CLIPS: Form()}


def code_or(name: str, of_clips: Code) -> Code:
    """Return the code that an entry of a form names, or the code for clips if the entry is empty.

    Args:
        name: the entry, such as ``form.plan``.
        of_clips: the function, class or object that it replaces, and whose type it must have.
    """
    code: Code = resolve_name(name) if name else of_clips
    return code


def all_forms() -> list[Form]:
    """Return the forms in the order in which a folder is offered to them: clips, which take any, are last."""
    load_built_in()
    return list(reversed(FORMS.values()))


def form_named(name: str) -> Form:
    """Return a form. Raises ConfigError if its code has been taken out of this copy of CoCon."""
    load_built_in()
    if name not in FORMS:
        raise ConfigError(f"this copy of CoCon lacks the code for {name}", "install the whole package")
    return FORMS[name]


def rule_files() -> list[str]:
    """Return the files of the rules that the forms add to the workflow."""
    return [str(path) for form in all_forms() for path in form.rules]
