"""Joins the ablations of a sweep's variants in one table, and compares each variant with the first."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cocon.evaluation.ablation import FIRST_VARIANT, AblationResult, gather, read_hits
from cocon.evaluation.accuracy_table import rank
from cocon.evaluation.gate import Gate
from cocon.evaluation.paired import compare
from cocon.evaluation.summary import read_results


@dataclass(frozen=True)
class VariantFiles:
    """The label of a variant, and its files as :func:`cocon.evaluation.ablation.gather` takes them."""

    label: str
    metrics: Sequence[Path]
    relations: Sequence[Path] = ()
    neighbours: Sequence[Path] = ()


def gather_sweep(
    variants: Sequence[VariantFiles],
    sizes: Sequence[Path],
    groups: Mapping[str, str],
    seen: dict[str, tuple[int, int]],
    gate: Gate,
) -> AblationResult:
    """Return the cells of all variants, with their paired differences to the same cell of the first.

    A cell that is made of the first variant's own files gets no such difference.

    Args:
        variants: at least one; all have the same pretrainings, seeds and splits.
        sizes: what ``cocon sizes`` wrote, a file per split.
        groups: the group of each test video; a video without one is its own group.
        seen: by split, how many test videos the encoders were pretrained on, and of how many.
        gate: the single test videos that do not count.

    Raises:
        DatasetError: a file cannot be used.
    """
    first_results = gate.results(read_results(variants[0].metrics))
    first_hits, tested_groups = read_hits(first_results, groups, seen, gate)
    cells = []
    rows = []
    relations = []
    for variant in variants:
        ablation = gather(variant.metrics, variant.relations, variant.neighbours, sizes, groups, seen, gate)
        own_results = gate.results(
            read_results(path for path in variant.metrics if path not in first_results)
        )
        own_hits, _ = read_hits(own_results, groups, seen, gate)
        for cell in ablation.cells:
            key = (cell.measure, cell.pretraining, cell.view)
            comparisons = cell.comparisons
            if key in own_hits and key in first_hits:
                comparisons += (
                    compare(FIRST_VARIANT, own_hits[key], first_hits[key], tested_groups, cell.seeds[0]),
                )
            cells.append(replace(cell, variant=variant.label, comparisons=comparisons))
        rows += [row | {"variant": variant.label} for row in ablation.rows]
        relations += [row | {"variant": variant.label} for row in ablation.relations]
    cells.sort(key=lambda cell: rank("pretraining", cell.pretraining))
    return replace(ablation, cells=cells, rows=rows, relations=relations)
