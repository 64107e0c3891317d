"""Section ``pretraining`` of a recipe."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal, Self

from pydantic import Field, create_model, model_validator

from cocon.config.schema.base import (
    Extensible,
    Fraction,
    PositiveFloat,
    PositiveInt,
    Range,
    ViewName,
    sections_of_parts,
)
from cocon.config.schema.training import Epochs, LearningRate, Length, Probing, Training
from cocon.errors import ConfigError
from cocon.registry.parts import parts_of
from cocon.registry.pretrainings import PRESETS, STAGE1, TERMS, WITHOUT_STAGE1, keys_read
from cocon.registry.views import VIEWS, View, view_named


class Loss(Extensible):
    """Kinds, weights and temperatures of the terms of the loss."""

    temperature: PositiveFloat = Field(
        0.005, description="tau of L_cpc, by which cosines are divided (Rai et al. 2021)"
    )
    cooperation: float = Field(
        10.0, ge=0, description="lambda, weight of L_sync + alpha L_sim (Rai et al. 2021)"
    )
    similarity: float = Field(
        1.0, ge=0, description="alpha, weight of L_sim relative to L_sync (Rai et al. 2021)"
    )
    sync: Literal["l1", "squared"] = Field(
        "l1",
        description="distance of L_sync: absolute, as in the authors' code; squared, as in US 2022/0180101",
    )
    earned: float = Field(
        0.0,
        ge=0,
        description="with the terms cmc and sync: adaptive weight of L_sync; for each pair of views it "
        "grows from 0 at chance to this value as their contrastive loss falls; 0: plain L_sync",
    )
    sim: Literal["hinge", "infonce"] = Field(
        "hinge",
        description="kind of L_sim: a balanced hinge (Rai et al. 2021), or a cross-entropy between views "
        "(HOMAGE, Rai et al. 2021, arXiv 2105.05226)",
    )
    margin: float = Field(
        1.0,
        gt=0,
        le=2,
        description="mu of the hinge: the distance 1 - cos that different instances keep (Rai et al. 2021)",
    )
    contrast_temperature: PositiveFloat = Field(
        0.07,
        description="tau of every InfoNCE: sim: infonce, and the losses cmc, nce and coclr (Wu et al. 2018)",
    )
    recordings_per_batch: int = Field(
        0,
        ge=0,
        description="with the term cmc: a batch comes from about this many recordings, and negatives from "
        "a clip's own recording; 0: from all clips",
    )
    measures: float = Field(
        0.0,
        ge=0,
        description="with the term cmc: weight of L_measures, by which each encoder of tracks or of a sensor "
        "predicts their handcrafted features",
    )
    queue: PositiveInt = Field(
        2048,
        description="with coclr: number of clips from past batches that are kept as further candidates "
        "(Han, Xie and Zisserman 2020)",
    )
    nearest: PositiveInt = Field(
        5,
        description="with coclr: this many clips of the queue, the nearest in another view, count as "
        "positives",
    )
    centred: bool = Field(
        False,
        description="L_sync, L_sim and L_cmc compare each view's instances less their mean in the batch, as "
        "the pretraining cocon_centred always does",
    )

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the sections of the plugins' terms."""
        return sections_of_parts("term")

    @property
    def idle(self) -> dict[str, str]:
        """The keys that no pretraining reads."""
        values = self.model_dump()
        read = {key for preset in PRESETS for key in keys_read(preset, values)}
        reasons = dict.fromkeys(self.added_keys(), "no pretraining has this term")
        return {key: reasons.get(key, f"sim is {self.sim}") for key in values if key not in read}


# A training gets the keys that its terms list, and no others.
_term_keys = set().union(*(term.may_read(name) for name, term in TERMS.items()))
if _mismatched_keys := sorted(_term_keys ^ Loss.model_fields.keys()):
    raise TypeError(
        "keys of Loss (cocon/config/schema/pretraining.py) and of TERMS (cocon/registry/pretrainings.py) "
        f"differ: {', '.join(_mismatched_keys)}; a term lists what it depends on under weight, reads or kinds"
    )


def _flip_field(view: View) -> Any:
    """Return the type and field of the key ``<view>_flip``."""
    text = f"probability of a horizontal flip of {view.name}{view.flip_note}"
    return (Fraction, Field(view.flip, description=text))


#: One key for each view.
_Flips = create_model(
    "_Flips", __base__=Extensible, **{f"{name}_flip": _flip_field(VIEWS[name]) for name in VIEWS}
)


class Augmentation(_Flips):
    """Augmentation in pretraining; the crop is random in any case."""

    resized_crop: tuple[ViewName, ...] = Field(
        (),
        description="views whose crop has a random size and shape (the paper: rgb on Kinetics)",
    )
    crop_area: Range = Field(
        (0.5, 1.0), description="area of a resized crop, lowest and highest, as a fraction of the frame's"
    )
    crop_aspect: Range = Field(
        (3 / 4, 4 / 3), description="width / height of a resized crop, lowest and highest"
    )
    grey: Fraction = Field(0.5, description="probability per frame that rgb loses its colour")
    brightness: float = Field(
        0.5,
        ge=0,
        description="the brightness of each rgb frame is multiplied by a random factor that differs from 1 "
        "by up to this value",
    )
    contrast: float = Field(0.5, ge=0, description="as brightness, for the factor of the contrast")
    saturation: float = Field(0.5, ge=0, description="as brightness, for the factor of the saturation")
    hue: float = Field(
        0.25,
        ge=0,
        le=0.5,
        description="the hue of each rgb frame is shifted by up to this fraction of the colour circle, in "
        "either direction",
    )
    steady_colours: bool = Field(
        False,
        description="grey and these changes of colour are drawn once per clip; false: per frame, which hides "
        "the motion (Rai et al. 2021)",
    )
    crop_candidates: PositiveInt = Field(
        3,
        description="random crops of flow, mask and pose, of which the one with most content is taken; 1: "
        "off, 3: the authors' code",
    )
    shared_crop: bool = Field(False, description="one crop for all views of a clip, drawn once")
    time_shift: int = Field(
        0,
        ge=0,
        description="each block of tracks or of a sensor is shifted by up to this many time steps",
    )
    dropped_measures: float = Field(
        0.2,
        ge=0,
        lt=1,
        description="probability that a block of tracks or of a sensor loses a handcrafted feature",
    )

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the keys ``<view>_flip`` of the plugins' views."""
        return {f"{view}_flip": Fraction for view in parts_of("view")}

    @property
    def flips(self) -> dict[str, float]:
        """Probability of a horizontal flip, by view."""
        return {view: getattr(self, f"{view}_flip") for view in VIEWS}

    def allows_flips(self, view: str) -> bool:
        """Return whether protocols may mirror a view: not if its flip is set to 0, or no view is flipped.

        A flip that is 0 only by default leaves the protocols as their authors have published them.
        """
        key = f"{view_named(view).like}_flip"
        is_turned_off = key in self.model_fields_set and not getattr(self, key)
        return any(self.flips.values()) and not is_turned_off

    @property
    def idle(self) -> dict[str, str]:
        """The keys of crops that are not made."""
        reasons: dict[str, str] = {}
        if not self.resized_crop:
            reasons |= dict.fromkeys(("crop_area", "crop_aspect"), "resized_crop is empty")
        if self.shared_crop:
            reasons["crop_candidates"] = "shared_crop is true"
        return reasons

    @model_validator(mode="after")
    def _ranges_ascend(self) -> Self:
        for name, (low, high) in {"crop_area": self.crop_area, "crop_aspect": self.crop_aspect}.items():
            if low > high:
                raise ValueError(f"{name} must be [lowest, highest]")
        if self.crop_area[1] > 1:
            raise ValueError("crop_area is a part of the frame, so at most 1")
        return self


class Stage(Length):
    """One of the two stages."""

    batch_size: PositiveInt = Field(
        16,
        description="clips per process and batch, or fewer if there are not as many videos (Rai et al. 2021: "
        "16 on each of 4 GPUs)",
    )
    global_batch_size: PositiveInt | None = Field(
        64,
        description="clips that are contrasted together on any number of GPUs, batch_size at a time; null, "
        "the default where batch_size or accumulate is set: one batch per process",
    )
    accumulate: PositiveInt = Field(
        1, description="batches whose mean gradient makes one step; each is contrasted within itself only"
    )
    learning_rate: LearningRate = 1e-3

    @model_validator(mode="before")
    @classmethod
    def _own_batches_replace_the_papers(cls, data: Any) -> Any:
        if isinstance(data, Mapping) and data.keys() & {"batch_size", "accumulate"}:
            return {"global_batch_size": None, **data}
        return data

    @model_validator(mode="after")
    def _holds_whole_batches(self) -> Self:
        if self.global_batch_size and self.global_batch_size % self.batch_size:
            raise ValueError(
                f"global_batch_size must be a multiple of batch_size, which is {self.batch_size}"
            )
        return self

    def global_batch_on(self, processes: int) -> int | None:
        """Return ``global_batch_size`` if it applies to this number of processes, and None otherwise.

        The default does not apply where its batches cannot be divided evenly, as among 3 or 8 processes.

        Raises:
            ConfigError: the user has set a value whose batches cannot be divided evenly.
        """
        if self.global_batch_size is None:
            return None
        batches = self.global_batch_size // self.batch_size
        if batches % processes == 0:
            return self.global_batch_size
        if "global_batch_size" not in self.model_fields_set:
            return None
        raise ConfigError(
            f"a global_batch_size of {self.global_batch_size} cannot be divided among {processes} processes "
            f"in batches of {self.batch_size} clips",
            f"use a number of GPUs that divides {batches}, or change batch_size",
        )

    def contrasted_clips(self, processes: int) -> int:
        """Return the number of clips that the loss compares at once, in all processes together."""
        return self.global_batch_on(processes) or self.batch_size * processes

    def caches_gradients(self, processes: int) -> bool:
        """Return whether each process has several batches in one loss."""
        return self.contrasted_clips(processes) > self.batch_size * processes


class FirstStage(Stage):
    """Every view alone, with L_cpc; 100 epochs on UCF101, 80 on Kinetics-400 (Rai et al. 2021)."""

    epochs: Epochs = 100


class SecondStage(Stage):
    """All views together, with all terms; 60 epochs on UCF101, 40 on Kinetics-400 (Rai et al. 2021)."""

    epochs: Epochs = 60


class Pretraining(Probing, Training):
    """Two stages: every view alone with L_cpc, then all views together."""

    of_jobs: ClassVar[frozenset[str]] = Training.of_jobs | frozenset(Probing.model_fields)

    stage1: FirstStage = FirstStage()
    stage2: SecondStage = SecondStage()
    loss: Loss = Loss()
    augmentation: Augmentation = Augmentation()
    optimiser: Literal["adam", "muon"] = Field(
        "adam",
        description="adam, as in the paper; muon (Jordan et al. 2024) learns more in few steps",
    )
    decoupled_weight_decay: bool = Field(
        False,
        description="with optimiser muon: each step multiplies the weights by 1 - learning rate * "
        "weight_decay (Jordan et al. 2024); false: weight_decay is an L2 penalty, added to the gradient",
    )
    schedule: Literal["plateau", "step", "cosine", "constant"] = Field(
        "plateau",
        description="how the learning rate falls; plateau: when the validation loss stalls (Rai et al. 2021);"
        " step: tenfold at every milestone; cosine: down to the minimum, step by step",
    )
    milestones: tuple[Fraction, ...] = Field(
        (0.6, 0.8), description="with schedule step: fractions of the epochs"
    )
    plateau_factor: float = Field(
        0.1, gt=0, lt=1, description="with schedule plateau: factor of the learning rate each time"
    )
    plateau_patience: PositiveInt = Field(10, description="with schedule plateau: epochs without improvement")
    minimum_learning_rate: float = Field(
        1e-5, ge=0, description="with the schedules plateau and cosine: the lowest learning rate"
    )
    validation_fraction: float = Field(
        0.1, ge=0, lt=1, description="fraction of the training groups held out; 0: no validation, no plateau"
    )
    result: Literal["last", "best"] = Field(
        "last", description="encoders that are kept: of the last epoch, or of the one that is best by best_by"
    )
    best_by: Literal["validation_loss", "probe"] = Field(
        "validation_loss",
        description="with result best: the epoch with the lowest loss on videos held out, or with the "
        "highest accuracy of k-NN on labelled training videos",
    )
    best_every: PositiveInt | None = Field(
        None, description="with best_by probe: epochs between measurements; null: a twentieth of the training"
    )
    best_videos: int = Field(
        400, ge=8, description="with best_by probe: number of labelled training videos, at most"
    )
    sync_batch_norm: bool = Field(
        False, description="batch norm over the batches of all processes of a distributed run"
    )

    @property
    def idle(self) -> dict[str, str]:
        """The keys of other optimisers and schedules, and of other ways to choose the epoch."""
        reasons = {}
        if self.optimiser != "muon":
            reasons["decoupled_weight_decay"] = f"optimiser is {self.optimiser}"
        reason = f"schedule is {self.schedule}"
        if self.schedule != "step":
            reasons["milestones"] = reason
        if self.schedule == "plateau" and not self.validation_fraction:
            reason = "validation_fraction is 0"
            reasons["schedule"] = f"{reason}, so the learning rate stays the same"
        if self.schedule != "plateau" or not self.validation_fraction:
            reasons |= dict.fromkeys(("plateau_factor", "plateau_patience"), reason)
            if self.schedule != "cosine":
                reasons["minimum_learning_rate"] = reason
        if self.result != "best":
            reasons["best_by"] = f"result is {self.result}"
        if not self.reads_labels:
            reason = f"result is {self.result}" if self.result != "best" else f"best_by is {self.best_by}"
            reasons |= dict.fromkeys(("best_every", "best_videos"), reason)
        return reasons

    def without_default_global_batch(self) -> Self:
        """Return a copy in which a stage has a ``global_batch_size`` only if the user has set it."""
        stages = {}
        for name in ("stage1", "stage2"):
            stage = getattr(self, name)
            if "global_batch_size" not in stage.model_fields_set:
                stages[name] = stage.model_copy(update={"global_batch_size": None})
        return self.model_copy(update=stages)

    def with_batch_for(self, videos: int, stage: str, preset: str, processes: int) -> Self:
        """Return a copy whose ``batch_size`` is lowered until the videos fill a batch, or as far as possible.

        A global batch is kept, since it is there to make runs comparable.

        Args:
            videos: the number of videos that are trained on.
            stage: "stage1" or "stage2".
            preset: the pretraining, which may need several clips of each video in a batch.
            processes: the number of processes that train together.
        """
        section: Stage = getattr(self, stage)
        per_process = videos // processes
        if section.global_batch_on(processes) or section.batch_size <= per_process:
            return self
        clips = PRESETS[preset].clips
        batch_size = max(clips, per_process - per_process % clips)
        smaller = section.model_copy(update={"batch_size": batch_size, "global_batch_size": None})
        return self.model_copy(update={stage: smaller})

    def scales_all_crops_of(self, view: str) -> bool:
        """Return whether pretraining scales every crop of a view, so that it may exceed the frames."""
        scales = view in self.augmentation.resized_crop
        return scales and not self.validation_fraction and not self.reads_labels

    @property
    def reads_labels(self) -> bool:
        """Whether the labels of training videos decide which epoch's encoders are kept."""
        return self.result == "best" and self.best_by == "probe"

    def whole_epochs(self, stage: str, preset: str, steps: int) -> int:
        """Return the number of epochs of a stage.

        Args:
            stage: "stage1" or "stage2".
            preset: the pretraining. One that skips stage 1 gets the epochs of both stages.
            steps: the optimiser's steps per epoch.
        """
        chosen = [self.stage1 if stage == STAGE1 else self.stage2]
        if stage != STAGE1 and preset in WITHOUT_STAGE1:
            chosen.append(self.stage1)
        return sum(part.whole_epochs(steps) for part in chosen)

    def check_preset(self, stage: str, preset: str) -> None:
        """Raise a ``ConfigError`` unless the batch and the length of a stage suit a pretraining."""
        clips = PRESETS[preset].clips
        batch = getattr(self, stage).batch_size
        if batch % clips:
            raise ConfigError(
                f"'{preset}' compares {clips} clips of each video, which do not fill a batch of {batch}",
                f"make pretraining.{stage}.batch_size a multiple of {clips}",
            )
        if stage != STAGE1 and preset in WITHOUT_STAGE1 and self.mixes_lengths:
            raise ConfigError(
                f"'{preset}' trains for as long as both stages, of which one has epochs, the other steps",
                "give pretraining.stage1 and stage2 both epochs, or both steps",
            )

    @property
    def mixes_lengths(self) -> bool:
        """Whether one stage counts epochs and the other one steps, so that they have no common sum."""
        return (self.stage1.steps is None) != (self.stage2.steps is None)

    @model_validator(mode="after")
    def _check_best_by(self) -> Self:
        if self.result == "best" and self.best_by == "validation_loss" and self.validation_fraction == 0:
            raise ValueError(
                "result 'best' needs a validation loss: validation_fraction must not be 0, or set best_by: "
                "probe, where training videos have labels"
            )
        return self
