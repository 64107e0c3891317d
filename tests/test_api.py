"""The Python interface, on a project of 12 videos with random encoders of rgb."""

import doctest
import logging
import os
import pickle
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import joblib
import numpy as np
import pytest
import torch
import yaml
from sklearn.base import clone, is_classifier
from sklearn.exceptions import NotFittedError
from sklearn.model_selection import cross_validate
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer

import cocon
from cocon import api
from cocon.errors import CoConError, ConfigError, DatasetError
from cocon.own.labels.values import per_video
from cocon.own.tables.inputs import listed_videos
from tests import warm
from tests.inference.project import write_video
from tests.tables import read_csv
from tests.tiny_published import tiny_model

RECIPE = {
    "extraction": {"rgb": {"short_side": 28}},
    "clip": {"blocks": 2, "frames_per_block": 3, "stride": 1, "predicted_blocks": 1, "crop": {"rgb": 24}},
    "network": {"layers": [1, 1, 1, 1], "width": 4, "features": 8},
    "evaluation": {"pretrainings": ["random"], "protocols": ["linear"]},
}


@pytest.fixture(scope="module", autouse=True)
def here(tmp_path_factory: pytest.TempPathFactory, warm_python: None) -> Iterator[None]:
    """The working folder of the examples; ``run/config.yaml`` makes the recipe small a tiny one."""
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("api"))
        for colour, name in enumerate(["jump", "walk"]):
            for take in range(6):
                write_video(Path(f"videos/{name}/{take}.mp4"), [colour] * 10, 10 * colour + take)
            write_video(Path(f"new/{'ab'[colour]}.mp4"), [colour] * 10, 99)
        write_video(Path("match.mp4"), [0] * 20 + [1] * 20)
        tiny_model(Path("my_clip").absolute())
        Path("run").mkdir()
        document = {"views": ["rgb"], "datasets": {}, "recipes": {"small": RECIPE}}
        Path("run/config.yaml").write_text(yaml.safe_dump(document))
        yield


def state() -> list[object]:
    loggers = [(each.level, list(each.handlers)) for each in map(logging.getLogger, ("", "cocon"))]
    signals = [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)]
    return [
        Path.cwd(),
        os.environ["PATH"],
        signals,
        loggers,
        torch.get_num_threads(),
        torch.get_rng_state().tolist(),
    ]


@pytest.mark.e2e
@pytest.mark.thorough
def test_every_public_docstring_has_an_example_that_holds() -> None:
    found = {
        test.name.removeprefix("cocon.api."): test
        for test in doctest.DocTestFinder().find(api)
        if test.examples
    }
    methods = [
        name for name in vars(api.VideoClassifier) if not name.startswith("_") and "_request" not in name
    ]
    assert set(found) == {
        "load",
        "search",
        "zero_shot",
        "VideoClassifier",
        *(f"VideoClassifier.{name}" for name in methods),
    }
    runner, before = doctest.DocTestRunner(verbose=False), state()
    for test in found.values():  # by name, so the class comes first: its example fits the model
        test.globs = {"cocon": cocon, "Path": Path}
        assert runner.run(test).failed == 0, test.name
    assert state() == before
    assert Path("run/results/videos/report.html").is_file()
    assert cocon.load("run/results/videos/model").metrics_[0]["n"] == 4, "two of each class's six clips"
    command = [warm.folder() / "cocon", "run", "../videos", "-n", "--published-models", "none"]
    subprocess.run(command, cwd="run", check=True, capture_output=True)
    assert Path("run/videos.csv").read_text() == Path("run/fit.csv").read_text(), "the split of cocon run"


@pytest.mark.thorough
@pytest.mark.e2e
def test_a_repeated_fit_finds_its_model_up_to_date(capfd: pytest.CaptureFixture[str]) -> None:
    classifier = cocon.VideoClassifier("run", published_models=[], verbose=False)
    classifier.fit("videos/")
    capfd.readouterr()
    classifier.set_params(verbose=True).fit("videos/")
    said = capfd.readouterr().err
    assert "all results are up to date" in said
    assert "fit.yaml: as before" in said
    assert f"Relative paths in these messages start in {Path('run').absolute()}." in said


@pytest.fixture(scope="module")
def model() -> Iterator[cocon.VideoClassifier]:
    """Fitted in a pipeline, on a column of numbers."""
    paths = sorted(Path("videos").glob("*/*.mp4"))
    with cocon.VideoClassifier("run", published_models=[], verbose=False, n_jobs=2) as classifier:
        pipeline = make_pipeline(FunctionTransformer(np.array), classifier)
        with pytest.warns(UserWarning, match="the labels are a column"):
            pipeline.fit(paths, np.repeat([[10], [9]], 6, 0), videoclassifier__groups=[p.stem for p in paths])
        assert pipeline.predict(["new/a.mp4"]).tolist() == [10]
        yield classifier


@pytest.mark.e2e
@pytest.mark.thorough
def test_labels_keep_their_type_and_every_input_its_row(
    model: cocon.VideoClassifier, caplog: pytest.LogCaptureFixture
) -> None:
    assert model.classes_.tolist() == [9, 10]
    roles = {(Path(row["video"]).stem, row["split"]) for row in read_csv(Path("run/fit.csv"))}
    assert len(roles) == 6, "no group is divided"
    assert {("4", "test"), ("5", "test")} <= roles
    assert model.score(["new/a.mp4", "new/b.mp4", "new/a.mp4"], [10, 9, 10]) == 1
    assert model.score(["new/a.mp4", "new/b.mp4"], [10, None]) == 1
    assert model.predict(["gone.mp4", "new"]).tolist() == [None, 10, 9]
    assert "gone.mp4 cannot be read: file is missing" in caplog.text
    assert np.isnan(model.embed(["gone.mp4", "new/a.mp4"])).all(1).tolist() == [True, False]
    with pytest.raises(DatasetError, match=r"gone\.mp4 cannot be read"):
        model.timeline("gone.mp4")
    with pytest.raises(DatasetError, match=r"trained on all of this footage \(6 videos\)"):
        model.evaluate("videos/walk", [9] * 6)
    assert np.isnan(model.score("videos/walk", [9] * 6))
    assert model.score(map(str, ["videos/walk/0.mp4", "new"]), [9, 9, 9], [4, 3, 1]) == 1 / 4
    assert "left out: 1 video that the model was trained on" in caplog.text
    with cocon.load(model.folder_) as loaded:
        assert loaded.classes_.tolist() == [9, 10]
        np.testing.assert_array_equal(loaded.predict_proba("new"), model.predict_proba("new"))
        loaded.annotate("match.mp4", timeline=True).save("kept.npz")
    assert [row["label"] for row in cocon.Results.load("kept.npz").summary() if row["count"]] == [10, 9]


@pytest.mark.e2e
@pytest.mark.thorough
def test_a_pickle_holds_the_model(model: cocon.VideoClassifier) -> None:
    pickled = pickle.dumps(model)
    Path("run").rename("away")
    try:
        with pickle.loads(pickled) as loaded:
            shutil.rmtree(loaded.folder_)  # its temporary copy, as a cleaner would
            assert [segment.label for segment in loaded.timeline("match.mp4")] == [10, 9]
    finally:
        Path("away").rename("run")


@pytest.mark.e2e
@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
@pytest.mark.parametrize("loaded_by", ["parent", "child"])
@pytest.mark.thorough
def test_a_forked_process_predicts(model: cocon.VideoClassifier, loaded_by: str) -> None:
    """As a web server starts its workers."""
    assert model.predict("new").tolist() == [10, 9]  # the workers and the threads of torch are running
    if not (child := os.fork()):
        try:
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            signal.alarm(200)
            with model if loaded_by == "parent" else cocon.load(model.folder_).set_params(n_jobs=2) as own:
                status = int(own.predict("new").tolist() != [10, 9])
            os._exit(status)
        finally:
            os._exit(2)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0
    assert model.predict("new").tolist() == [10, 9]


@pytest.mark.e2e
@pytest.mark.thorough
def test_parallel_folds_get_their_own_models() -> None:
    """The second fold has the labels the other way round, so that each model is recognised."""
    paths = np.array([f"videos/{name}/{take}.mp4" for take in range(4) for name in ("jump", "walk")])
    y, halves = np.array([True, False] * 2 + [False, True] * 2), np.split(np.arange(8), 2)
    classifier = cocon.VideoClassifier("run", published_models=[], verbose=False, n_jobs=1)
    with joblib.parallel_config("threading"):
        folds = cross_validate(
            classifier,
            paths,
            y,
            cv=[halves, halves[::-1]],
            n_jobs=2,
            return_estimator=True,
            error_score="raise",
        )
    assert folds["test_score"].tolist() == [0, 0]
    assert [fold.predict("new/a.mp4")[0] for fold in folds["estimator"]] == [True, False]
    checksums = {cocon.load(fold.folder_)._model.config.checksum for fold in folds["estimator"]}
    assert len(checksums) == 2
    assert cocon.load("run/results/videos").classes_.tolist() == [False, True]


class Frame:
    """As much of a DataFrame as is read; iterating it gives the names of the columns."""

    def __init__(self, **columns: list[object]) -> None:
        self.columns = columns

    def __iter__(self) -> Iterator[str]:
        return iter(self.columns)

    def __array__(self, *_: object, **__: object) -> np.ndarray:
        return np.array(list(self.columns.values()), object).T

    def to_csv(self, path: Path, index: bool) -> None:
        np.savetxt(path, self.__array__(), "%s", ",", header=",".join(self.columns), comments="")


def test_tables_and_columns_of_pandas() -> None:
    assert [video.id for video in listed_videos(Frame(x=["new/a.mp4", "b.mp4"]))] == ["new/a.mp4", "b.mp4"]
    (video,) = listed_videos(Frame(video=["match.mp4"], start=[1], end=[2.5], label=["jump"]))
    assert (video.path, video.span, video.label) == (Path("match.mp4"), (1, 2.5), "jump")
    assert per_video(Frame(y=[np.int64(1), np.nan, ""]), "groups", 3) == [1, None, None]


def test_it_is_an_estimator() -> None:
    model = clone(cocon.VideoClassifier("x", recipe="large").set_params(n_jobs=3))
    assert is_classifier(model)
    assert (model.workdir, model.recipe, model.n_jobs) == ("x", "large", 3)
    with pytest.raises(NotFittedError):
        model.predict("new/a.mp4")
    assert model.get_metadata_routing().fit.requests == {"groups": None, "table": None}


@pytest.mark.parametrize(("n_jobs", "threads"), [(-1, None), (-2, 7), (-99, 1), (3, 3)])
def test_negative_jobs_leave_cores_free(
    n_jobs: int, threads: int | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.api.available_cores", lambda: 8)
    assert cocon.VideoClassifier(n_jobs=n_jobs)._machine({}).threads == threads


def test_mistakes_get_a_sentence() -> None:
    model = cocon.VideoClassifier("other", published_models=[], verbose=False)
    with pytest.raises(ConfigError, match="there are 2 videos and 3 labels"):
        model.fit("new", ["a", "b", "c"])
    with pytest.raises(ConfigError, match="training needs the paths of videos"):
        model.fit(np.zeros((2, 3)), ["a", "b"])
    with pytest.raises(ConfigError, match="a matrix of labels may only hold 0 and 1"):
        model.fit("new", np.eye(2) / 2)
    with pytest.raises(ConfigError, match="the labels 1 and '1' are equal as strings"):
        model.fit("new", [1, "1"])
    with pytest.raises(ConfigError, match="a table must be given with a folder"):
        model.fit("new", ["a", "b"], table="events.csv")
    with pytest.raises(CoConError, match="colour"):
        clone(model).set_params(settings={"colour": 1}).fit("videos")
    Path("other/results/videos").mkdir(parents=True)
    with pytest.raises(ConfigError, match="has results of another run"):
        model.fit("videos")
    assert [path.name for path in Path("other").iterdir()] == ["results"]


@pytest.mark.thorough
def test_a_threshold_refuses_whole_videos(model: cocon.VideoClassifier) -> None:
    assert model.predict("new", threshold=0.5).tolist() == [10, 9]
    assert model.predict("new", threshold=1).tolist() == [None, None]
    assert [result.label for result in model.annotate("new", threshold=1)] == [None, None]
