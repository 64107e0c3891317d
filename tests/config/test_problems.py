"""The sentence for each mistake: its line, its key, and what was probably meant."""

import pytest

from tests.config.written import VALID, problem


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("blocks: 4", "blokcs: 4", "line 8: unknown key 'recipes.my.clip.blokcs'; did you mean 'blocks'?"),
        ("shards: 3", "shard: 3", "line 5: unknown key 'datasets.demo.shard'; did you mean 'shards'?"),
        ("recipes:", "recieps:", "line 6: unknown key 'recieps'; did you mean 'recipes'?"),
        ("shards: 3", "shards: 0", "line 5: 'datasets.demo.shards' must be 1 or more"),
        ("shards: 3", "shards: x\n    size: x", "0.yaml has 2 problems:\n    line 5: "),
        ("shards: 3", "shards: 3\n    splits: []", "'datasets.demo.splits' must have at least 1 item"),
        (
            "shards: 3",
            "shards: 3\n    splits: [1, '1']",
            "line 6: 'datasets.demo.splits': '1' is listed 2",
        ),
        ("predicted_blocks: 1", "predicted_blocks: 4", "smaller than blocks"),
        ("recipe: my", "recipe: me", "line 4: datasets.demo.recipe: no recipe 'me' (there are: my)"),
        ("kind: demo", "kind: ucf101", "line 2: 'datasets.demo.videos' is missing"),
        ("kind: demo", "kind: demmo", "line 3: 'datasets.demo.kind' is 'demmo'; it can be: demo, "),
        ("kind: demo", "kind:", "line 3: 'datasets.demo.kind' is empty; it can be: demo, "),
        ("kind: demo", "", "line 2: 'datasets.demo.kind' is missing; it can be: demo, ucf101, hmdb51, "),
        ("  demo:\n", "", "line 2: 'datasets.kind': indent 'kind' below a name"),
        (VALID, "", "'datasets' is missing"),
    ],
)
def test_a_mistake_is_named_with_its_line(old: str, new: str, expected: str) -> None:
    assert expected in problem(VALID.replace(old, new, 1))


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("results: $UNSET/results", "'results': the variable $UNSET is not set (it is '$UNSET/results')"),
        ("results: ~nobody-here/x", "'results': there is no user nobody-here"),
        ("results:", "'results' is empty; write a value, or leave the key out"),
        ("seed: 1,5", "'seed': a number has no comma; write 1.5"),
        ("seed: 10,000", "'seed': a number has no comma; write 10000 (it is '10,000')"),
        ("seed: 10.000", "'seed': write 10 or 10000: it can mean either (it is '10.000')"),
        ("seed: many", "'seed' must be a whole number (it is 'many')"),
        ("seed: 48:00:00", "'seed' must be a whole number (it is '48:00:00')"),
        ("device: gpu", "'device' must be 'auto', 'cpu' or 'cuda' (it is 'gpu')"),
        ("views: [rgb, rgb]", "'views': 'rgb' is listed 2 times"),
        ("views: [nose]", "'views.0' must be 'rgb', "),
        ("shard_storage: /data", "'shard_storage' cannot be '/data'; it is: s3://bucket/folder for"),
        ("jobs: 3", "'jobs' needs keys of its own; indent them below it"),
        ("jobs: {extract: {threads: yes}}", "'jobs.extract.threads' must be a whole number (it is 'yes')"),
        ("jobs: {finetune: {tf32: 3}}", "'jobs.finetune.tf32' must be true or false (it is '3')"),
        ("jobs: {finetune: {workers: x}}", "'jobs.finetune.workers' must be a whole number or 'auto' (it is"),
        ("other: {kind: demo, recipe: my, shards: 1}", "unknown key 'other'; indent it below 'datasets:'"),
        ("    stride: 2", "unknown key 'recipes.my.stride'; indent it below 'clip:'"),
    ],
)
def test_what_has_no_meaning_or_two_is_an_error(typed: str, expected: str) -> None:
    assert f"has 1 problem:\n    line 9: {expected}" in problem(VALID + typed)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("network: {layers: [1, 1, 1]}", "'recipes.my.network.layers' must have 4 values (it has 3)"),
        ("network: {layers: [1]}", "layers' must have 4 values (it has 1)"),
        ("network: {layers: 2}", "layers' must have 4 values (it has 1)"),
        ("network: {layers: [1, 1, 1, 1, 1]}", "layers' must have 4 values (it has 5)"),
        ("network: {views: {rgb: {layers: [1]}}}", "my.network.views.rgb.layers' must have 4 values"),
        ("network: {encoder: s3d, layers: 1 1 1 1}", "not read 'layers'; leave it out, or choose resnet2d3d"),
        ("network: {views: {rgb: {encoder: s3d, layers: 2 2 2 2}}}", "s3d does not read 'views.rgb.layers'"),
        ("network: {encoder: s3d, views: {rgb: {layers: 1 1 1 1}}}", "s3d does not read 'views.rgb.layers'"),
        ("network: {encoder: s3d, features: 3}", "the encoder s3d needs 4 features or more, not 3"),
        ("network: {features: 3, views: {mask: {encoder: s3d}}}", "needs 4 features or more"),
        ("network: {encoder: resnet}", "'recipes.my.network.encoder' must be 'resnet2d3d', "),
        ("extraction: {flow: {bound: .inf}}", "extraction.flow.bound' must be a finite number (it is inf)"),
        ("extraction: {flow: {tvl1: {lambda: .nan}}}", "extraction.flow.tvl1.lambda' must be a finite"),
        ("extraction: {rgb: {short_side: 127}}", "clip.crop.rgb: 128 px do not fit into the frames of demo"),
        ("extraction: {pose: {short_side: 63}}", "clip.crop.pose: 64 px do not fit into the frames of demo"),
        ("pretraining: {augmentation: {crop_area: [1]}}", "crop_area' must have 2 values (it has 1)"),
        ("pretraining: {stage1: {learning_rate: .inf}}", "stage1.learning_rate' must be a finite"),
        ("pretraining: {stage1: {epochs: 3, steps: 40}}", "stage1': epochs and steps exclude each other"),
        ("pretraining: {stage1: {epochs: none}}", "stage1': epochs or steps is missing"),
        ("pretraining: {stage2: {steps: 0}}", "pretraining.stage2.steps' must be 1 or more"),
        ("pretraining: {warmup_epochs: 1, warmup_steps: 9}", "warmup_epochs and warmup_steps exclude each"),
        ("pretraining: {result: best, validation_fraction: 0}", "must not be 0, or set best_by: probe"),
        ("evaluation: {finetune: {epochs: 3, steps: 40}}", "finetune': epochs and steps exclude each other"),
        ("evaluation: {ensemble: {rgb: 0}}", "evaluation.ensemble.rgb' must be more than 0"),
        ("evaluation: {ensemble: {rgb: .nan}}", "evaluation.ensemble.rgb' must be a finite number"),
        (
            "evaluation: {protocols: [finetun]}",
            "there is no 'finetun' (there are: linear, linear_last, linear_sgd",
        ),
        ("evaluation: {own: {finetune: {like: linear}}}", "'finetune' is a protocol already"),
        ("evaluation: {own: {mine: {like: finetune_dpc, epoch: 3}}}", "did you mean 'epochs'"),
        ("evaluation: {own: {mine: {epochs: 3}}}", "own.mine.like' is missing; it can be: linear, "),
    ],
)
def test_what_would_fail_after_hours_fails_at_once(typed: str, expected: str) -> None:
    found = problem(f"{VALID}    {typed}")
    assert expected in found
    assert "has 1 problem:\n    line 8: " in found or "has 1 problem:\n    line 9: " in found


@pytest.mark.parametrize(
    "name", ["my demo", "..", "a/b", "-rf", "{x}", "a$b", "a;b", "48:00", "ä", "x" * 41, "a\\nb", ""]
)
@pytest.mark.parametrize(
    "place",
    [
        "datasets: {NAME: {kind: demo, recipe: my, shards: 1}}",
        "datasets: {demo: {splits: [NAME]}}",
        "recipes: {NAME: {}}",
        "recipes: {my: {evaluation: {own: {NAME: {like: linear}}}}}",
        "ablations: {NAME: {dataset: demo}}",
    ],
)
def test_names_become_parts_of_paths_and_targets(place: str, name: str) -> None:
    assert "a name has at most 40 characters, A-Z," in problem(VALID, place.replace("NAME", f'"{name}"'))


@pytest.mark.parametrize(
    "name", ["stage1", "stage2", "stage2_rgb_flow", "persons", "shards", "backends", "pairs", "pairs_demo"]
)
def test_steps_of_the_workflow_are_no_names_of_data_sets(name: str) -> None:
    found = problem(VALID.replace("  demo:", f"  {name}:"))
    assert f"line 2: datasets.{name}: a step of the workflow has this name" in found


@pytest.mark.parametrize("image", ["my image.sif", "{view}.sif", "-x", "a;b", "$(a)"])
def test_what_a_shell_would_take_apart_is_no_image(image: str) -> None:
    assert "'container'" in problem(f'container: "{image}"\n{VALID}')
