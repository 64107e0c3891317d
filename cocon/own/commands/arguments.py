"""Arguments for the tables and the other modalities of a user's data."""

from __future__ import annotations

import argparse
import os
import re
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cocon.commands.arguments import warn_if_given
from cocon.config.schema.datasets import MOST_MOTIFS, READING
from cocon.errors import ConfigError
from cocon.registry.views import VIEWS
from cocon.text.repeated_options import AppendByKey

if TYPE_CHECKING:
    from cocon.datasets.manifest import Video
    from cocon.own.labels.reader import LabelReader
    from cocon.own.partners.given_views import GivenViews


def add_columns(parser: argparse.ArgumentParser) -> None:
    """Declare ``--column``, which :func:`columns_of` reads."""
    about = "a table's unusual column, as label=Verhalten; repeatable"
    parser.add_argument("--column", action=AppendByKey, key=_column_key, metavar="KEY=NAME", help=about)


def _column_key(text: str) -> str | None:
    """Return the key that a value of ``--column`` replaces; None for labels, which add up."""
    key = text.partition("=")[0]
    return None if key == "label" else key


def columns_of(args: argparse.Namespace) -> dict[str, Any]:
    """Return the keys of ``columns`` that ``--column`` sets; an empty name restores the default."""
    from cocon.config.schema import Columns

    keys: dict[str, Any] = {}
    for given in getattr(args, "column", None) or ():
        key, equals, name = given.partition("=")
        if key not in Columns.model_fields or not equals:
            hint = f"write KEY=NAME; the keys are {', '.join(Columns.model_fields)}"
            raise ConfigError(f"--column {given} is not understood", hint)
        if key == "label":
            keys[key] = list(dict.fromkeys(filter(None, [*keys.get(key, ()), name])))
        else:
            keys[key] = name or Columns.model_fields[key].default
    Columns().changed_by(keys)
    return keys


def videos_of(
    args: argparse.Namespace, signals: bool = False, labels: LabelReader | None = None
) -> list[Video]:
    """Return the videos of the named files, folders and tables. ``--column`` and ``labels`` read tables."""
    from cocon.config.schema import Columns
    from cocon.own.tables.inputs import videos_from

    videos = videos_from(
        args.videos, columns=Columns().changed_by(columns_of(args)), signals=signals, labels=labels
    )
    if not any(video.origin for video in videos):
        warn_if_given(args, "--column", "no table is given")
    return videos


def readings(text: str) -> list[str]:
    """Return the readings of paths in the value of ``--group-by``."""
    names = [] if text == "none" else [name.strip().lower() for name in text.split(",")]
    for name in names:
        if not re.fullmatch(READING, name):
            forms = "letters and # as in subject#, word1, folder1, subfolder, beginning, same_take"
            raise argparse.ArgumentTypeError(f"'{name}' is none of: {forms}; for a column, call it 'group'")
    return names


def motif_count(text: str) -> int:
    """Parse the value of ``--motifs``."""
    if not text.isdecimal() or not 2 <= int(text) <= MOST_MOTIFS:
        raise argparse.ArgumentTypeError(f"give a number from 2 to {MOST_MOTIFS}, not '{text}'")
    return int(text)


def add_views(parser: argparse.ArgumentParser, *, training: bool = False) -> None:
    """Declare the options for observed views, which :func:`views_of` reads."""
    add = partial(parser.add_argument, action="append")
    add("--view", metavar="NAME=FOLDER", help="a second camera, tracks or a sensor; repeatable")
    if training:
        add("--training-view", metavar="NAME=FOLDER", help="like --view, but only for the pretraining")
    about = "frames or rows per second of files without times"
    add("--rate", action=AppendByKey, key=_name_before_value, metavar="[NAME=]HZ", help=about)
    add(
        "--read-as",
        action=AppendByKey,
        key=_name_before_value,
        metavar="COLUMN=ROLE",
        help="how to read a column of tracks or sensors: ignore, channel, keypoint, individual, "
        "sensor, frame, or a unit of time",
    )


def _name_before_value(text: str) -> str:
    return text.rpartition("=")[0]


def views_of(args: argparse.Namespace) -> GivenViews:
    """Return the tracks and sensors of the command line; raises ConfigError for a malformed option."""
    from cocon.own.partners.given_views import GivenViews

    def folders(option: str) -> dict[str, Path]:
        by_name: dict[str, Path] = {}
        for given in getattr(args, option.replace("-", "_"), None) or ():
            name, _, folder = given.partition("=")
            if option == "training-view" and name in VIEWS:
                raise ConfigError(
                    f"--training-view adds a folder of another modality, and {name} is a view of the video",
                    "name the views that the model keeps instead, as in --model-views rgb",
                )
            if not folder or name in by_name:
                raise ConfigError(
                    f"--{option} {given} needs a name of its own", "write NAME=FOLDER, as tracks=dlc/"
                )
            by_name[name] = Path(os.path.expanduser(folder))
        return by_name

    rates = {}
    for given in getattr(args, "rate", None) or ():
        name, _, hertz = given.rpartition("=")
        try:
            rates[name] = float(hertz.lower().removesuffix("hz"))
        except ValueError:
            raise ConfigError(
                f"--rate {given} is not understood", "write a number, as 29.97 or gyro=50"
            ) from None
    roles = {}
    for given in getattr(args, "read_as", None) or ():
        column, _, role = given.rpartition("=")
        roles[column] = role
    return GivenViews(folders("view"), folders("training-view"), rates, roles)
