"""Download a pretrained model once, verify it, and prepare it for jobs without a network."""

import argparse
import json

from cocon.config.load import parse_settings
from cocon.config.schema.published import PublishedExtraction
from cocon.features.text import prepare
from cocon.files import output_file, write_json
from cocon.files.hub import check_available, model_files
from cocon.registry.published_models import PINNED, is_student, published_model
from cocon.student.runtime import untaught_file
from cocon.text.terminal import printable, say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon download``."""
    add = parser.add_argument
    about = f"{', '.join(PINNED)}, owner/name or owner/name@revision on the Hugging Face Hub, or a folder"
    add("source", metavar="MODEL", help=about)
    add("--settings", default="{}", metavar="JSON", help="the section extraction.published of a recipe")
    add("--output", type=output_file, help="write the model's revision, licence and hashes to this JSON file")


def run(args: argparse.Namespace) -> None:
    """Fetch and prepare the model, and print where it is."""
    settings = parse_settings(args.settings, PublishedExtraction)
    check_available([args.source])
    files = model_files(args.source)
    model = published_model(args.source)
    if is_student(files.source):
        untaught_file()
    else:
        prepare(json.dumps(settings.in_use() | {"model": files.source}))
    size = sum(size for size, _ in files.states.values())
    if args.output:
        receipt = {"model": files.source, "licence": files.licence, "bytes": size, "sha256": files.files}
        write_json(args.output, receipt)
    say(
        printable(
            f"{model.title} ({size / 1e6:,.0f} MB, licence: {files.licence}) is ready in {files.folder}"
        )
    )
