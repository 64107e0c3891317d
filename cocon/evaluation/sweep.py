"""Joins the ablations of a sweep's variants in one table, and compares each variant with the first."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from cocon.evaluation.ablation import (
    FIRST_VARIANT,
    REFERENCES,
    AblationCell,
    AblationResult,
    gather,
    measures_of,
    read_hits,
    with_hits,
)
from cocon.evaluation.accuracy_table import rank
from cocon.evaluation.gate import Gate
from cocon.evaluation.intervals import Hits
from cocon.evaluation.paired import compare
from cocon.evaluation.summary import read_results

#: A variant's label, a measure, a pretraining and a view.
_Place = tuple[str, str, str, str]


@dataclass(frozen=True)
class VariantFiles:
    """The label of a variant, its files as :func:`~cocon.evaluation.ablation.gather` takes them, and the
    value that it has for each swept key.
    """

    label: str
    metrics: Sequence[Path]
    relations: Sequence[Path] = ()
    neighbours: Sequence[Path] = ()
    values: Mapping[str, str] = field(default_factory=dict)


def gather_sweep(
    variants: Sequence[VariantFiles],
    sizes: Sequence[Path],
    groups: Mapping[str, str],
    seen: dict[str, tuple[int, int]],
    gate: Gate,
    references: Sequence[str] = REFERENCES,
) -> AblationResult:
    """Return the cells of all variants, with their paired differences.

    A cell that is made of its reference's own files gets no difference to it.

    Args:
        variants: at least one; all have the same seeds and splits.
        sizes: what ``cocon sizes`` wrote, a file per split.
        groups: the group of each test video; a video without one is its own group.
        seen: by split, how many test videos the encoders were pretrained on, and of how many.
        gate: the single test videos that do not count.
        references: a pretraining is the reference within each variant; a variant, by its label or as
            ``first_variant``, that of each pretraining; and a row, named by both, that of all rows.

    Raises:
        DatasetError: a file cannot be used.
    """
    cells = []
    rows = []
    relations = []
    hits: dict[_Place, Hits] = {}
    files: dict[_Place, set[Path]] = defaultdict(set)
    tested_groups = dict(groups)
    for variant in variants:
        label = variant.label
        ablation = gather(
            variant.metrics, variant.relations, variant.neighbours, sizes, groups, seen, gate, references
        )
        cells += [replace(cell, variant=label) for cell in ablation.cells]
        rows += [row | {"variant": label} for row in ablation.rows]
        relations += [row | {"variant": label} for row in ablation.relations]
        results = gate.results(read_results(variant.metrics))
        its_hits, its_groups = read_hits(results, groups, seen, gate)
        hits |= {(label, *key): value for key, value in its_hits.items()}
        tested_groups |= its_groups
        for path, result in results.items():
            for measure in measures_of(result):
                files[label, measure, result.task.pretraining, result.task.view].add(path)

    def compared(cell: AblationCell) -> AblationCell:
        mine = _place_of(cell)
        differences = [
            compare(reference, hits[mine], hits[other], tested_groups, cell.seeds[0])
            for reference, other in _places_of(references, cell, [variant.label for variant in variants])
            if mine in hits and other in hits and files[mine] != files[other]
        ]
        return replace(cell, comparisons=(*cell.comparisons, *differences))

    cells = sorted(map(compared, cells), key=lambda cell: rank("pretraining", cell.pretraining))
    values = {variant.label: dict(variant.values) for variant in variants}
    ablation = replace(ablation, cells=cells, rows=rows, relations=relations, variants=values)
    return with_hits(ablation, [hits.get(_place_of(cell)) for cell in cells], tested_groups)


def _place_of(cell: AblationCell) -> _Place:
    return cell.variant, cell.measure, cell.pretraining, cell.view


def _places_of(
    references: Collection[str], cell: AblationCell, labels: Sequence[str]
) -> Iterator[tuple[str, _Place]]:
    """Yield each reference that names a variant or a row, with the place that a cell is compared with."""
    for reference in references:
        label = labels[0] if reference == FIRST_VARIANT else reference
        pretraining, _, label_of_row = reference.partition(" ")
        if label in labels:
            yield reference, (label, cell.measure, cell.pretraining, cell.view)
        elif label_of_row in labels:
            yield reference, (label_of_row, cell.measure, pretraining, cell.view)
