"""Download a pretrained model once, verify it, and prepare it for jobs without a network.

Besides our four models, it takes image encoders of transformers with a fixed input size, and V-JEPA 2,
VideoMAE, TimeSformer, ViViT or VideoPrism, of which only V-JEPA 2 was run with its real weights. SigLIP
needs `pip install sentencepiece`. Such a model stays at the revision of its first download, so name
@revision to get the same weights everywhere. If you have moved a model's folder, run this command once on
it.

Examples:
    cocon download xclip
    cocon download facebook/dinov2-base

The models see evenly spaced full frames of each segment of 2.4 s. X-CLIP is used without its transformer
across frames and its prompt generator. V-JEPA 2's tokens are averaged with a weight that favours unusual
ones, so the background counts little. On a CPU, it runs in int8; with AMX in bfloat16, and on ARM in float32.
MobileNet always runs on the CPU in float32, and its shards hold frames.
"""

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
