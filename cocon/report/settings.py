"""The settings (``--settings``) of ``cocon report``: the keys that the figures depend on."""

from pydantic import Field

from cocon.config.schema import Recipe, Section


class ReportSettings(Section):
    """Settings of ``cocon report``; the recipe needs to name only what differs from the defaults."""

    kind: str = Field("", description="kind of the data set, demo for instance")
    recipe_name: str = Field("", description="name of the recipe in config.yaml")
    recipe: Recipe = Recipe()
    seed: int | None = Field(None, description="seed of the configuration")
    device: str = Field("", description="auto, cpu or cuda")
    training_views: tuple[str, ...] = Field((), description="views that only take part in pretraining")
