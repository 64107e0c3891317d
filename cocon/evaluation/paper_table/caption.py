"""The sentences without which the figures of a table or of a chart would be misunderstood."""

from collections.abc import Iterator, Sequence

from cocon.config.schema import Clip
from cocon.evaluation.accuracy_table import named_splits, span
from cocon.evaluation.paper_table.figures import Figure, Origin, as_title, title_of_protocol
from cocon.evaluation.summary import INNER_STAGES, seen_sentence
from cocon.grouping import grouped


def setting_of(figures: Sequence[Figure]) -> str:
    """Return the sentences on what some figures are means of, and on what limits their comparison."""
    sentences = [_means(figures), *_pretraining(figures), *_other_videos(figures)]
    for figure in figures:
        sentences += _limits(figure, has_recipes=len({other.method.recipe for other in figures}) > 1)
    return " ".join(filter(None, dict.fromkeys(sentences)))


def shows_splits(figures: Sequence[Figure]) -> bool:
    """Return whether the ± of some figures is over the splits. One sign must not have two meanings."""
    return all(len(figure.cell.seeds) == 1 for figure in figures)


def _means(figures: Sequence[Figure]) -> str:
    splits = {figure.column.dataset: figure.cell.splits for figure in figures}
    if any(splits[figure.column.dataset] != figure.cell.splits for figure in figures):
        splits = {
            f"{f.column.dataset} ({title_of_protocol(f.column.protocol)})": f.cell.splits for f in figures
        }
    if len(set(splits.values())) == 1:
        tested = named_splits(next(iter(splits.values())))
    else:
        tested = " and ".join(f"{named_splits(names)} of {dataset}" for dataset, names in splits.items())
    if shows_splits(figures):
        has_deviation = any(len(names) > 1 for names in splits.values())
        return f"One seed; {'mean ± standard deviation over' if has_deviation else 'tested on'} {tested}."
    seeds = [len(figure.cell.seeds) for figure in figures]
    single = "; a row without ± has one seed" if 1 in seeds else ""
    return f"Mean ± standard deviation of {span([n for n in seeds if n > 1])} seeds, on {tested}{single}."


def _pretraining(figures: Sequence[Figure]) -> Iterator[str]:
    """Name the data set of the pretraining, unless each is the tested one or a column names it."""
    titles = {figure.method.pretrained_on for figure in figures}
    if len(titles) == 1 and (title := titles.pop()):
        yield f"Pretrained on {title}."


def _other_videos(figures: Sequence[Figure]) -> Iterator[str]:
    for dataset, of_dataset in grouped(figures, lambda figure: figure.column.dataset).items():
        ablations = {id(figure.ablation): figure.ablation for figure in of_dataset}.values()
        tested = [
            {(split, video) for split, videos in ablation.tested.items() for video in videos}
            for ablation in ablations
            if ablation.tested
        ]
        if tested and (others := tested[0].union(*tested) - tested[0].intersection(*tested)):
            yield f"The rows differ in {len(others):,} of their test videos of {dataset}."


def _limits(figure: Figure, has_recipes: bool) -> Iterator[str]:
    ablation = figure.ablation
    origin = Origin(ablation.settings)
    keys = origin.keys_of(origin.tested)
    if figure.method.pretraining in keys.get("checkpoints", {}):
        yield f"{figure.method.title} was trained elsewhere, maybe on the test videos."
    clip = ablation.settings.get("recipes", {}).get(keys.get("recipe"), {}).get("clip", {})
    followed = ablation.setting.get("framed_by") or Clip(framing=clip.get("framing", "centre")).follows
    subject = f"With the recipe {as_title(origin.recipe)}, the" if has_recipes else "The"
    if followed and "clip.framing" not in origin.section.get("sweep", {}):
        yield f"{subject} crops of all views follow the view {followed}."
    if ablation.setting.get("inner_stages") and "clip.pooling" not in origin.section.get("sweep", {}):
        yield f"{subject} {INNER_STAGES}"
    yield from ablation.setting.get("converted", ())
    if figure.method.labels in ablation.fewer_labels:
        yield "Where classes have fewer videos than labels were asked for, brackets give their true numbers."
    if not ablation.seen.keys().isdisjoint(figure.cell.splits):
        yield seen_sentence(ablation.seen)
