"""Checks before any job that the parts of plugins which the settings choose are used, and can be trained."""

import logging
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from cocon.config.schema import Config, Network
from cocon.errors import ConfigError
from cocon.registry.encoders import TCN
from cocon.registry.pretrainings import PRETRAININGS, RANDOM, STAGE1, TERMS
from cocon.registry.views import SIGNAL, view_named
from cocon.text.words import listed

log = logging.getLogger(__name__)


def try_encoders(config: Config, dataset: str) -> None:
    """Pass a few blocks through each encoder of a data set that comes from a plugin.

    Raises:
        ConfigError: one fails, or returns a wrong shape.
    """
    recipe = config.recipe_of(dataset)
    for view in config.views_of(dataset).encoded_in_training:
        network = recipe.network.of(view)
        if network.entry.part:
            from cocon.models.plugin import try_encoder  # runs without plugins are planned without torch

            try_encoder(view, network, recipe.clip)


def check_pretrainings(config: Config, dataset: str, pretrainings: Sequence[str]) -> None:
    """Check the parts of plugins in the planned pretrainings of a data set, which may include ``random``.

    Raises:
        ConfigError: they would not be used, or not be trained exactly.
    """
    recipe = config.recipe_of(dataset)
    views = config.views_of(dataset).encoded_in_training
    check_encoders_are_used(recipe.network, views)
    has_own_encoder = any(recipe.network.of(view).entry.part for view in views)
    for pretraining in pretrainings:
        check_terms_are_used(pretraining, views)
        has_own_term = any(TERMS[name].part for name in PRETRAININGS[pretraining].terms)
        if (has_own_encoder or has_own_term) and pretraining != RANDOM:
            from cocon.training.plugin_trial import try_pretraining

            job = config.jobs.pretrain_stage1 if pretraining == STAGE1 else config.jobs.pretrain_stage2
            try_pretraining(recipe, views, pretraining, job.processes)


@contextmanager
def each_warning_once() -> Iterator[None]:
    """Drop repeated warnings: the same part is tried for many views, pretrainings and variants of a sweep."""
    from cocon.training import plugin_trial

    said = set()

    def is_new(record: logging.LogRecord) -> bool:
        was_said = record.getMessage() in said
        said.add(record.getMessage())
        return not was_said

    with ExitStack() as stack:
        for logger in (log, plugin_trial.log):
            logger.addFilter(is_new)
            stack.callback(logger.removeFilter, is_new)
        yield


def check_encoders_are_used(network: Network, views: Sequence[str]) -> None:
    """Warn of the views that pass over a plugin's encoder unasked; raise a ConfigError if all of them do."""
    if network.signal_encoder != TCN and any(
        view_named(view).is_observed and not view.endswith(SIGNAL) for view in views
    ):
        raise ConfigError(
            f"network.signal_encoder is for clips; the tracks and sensors of long recordings have {TCN}",
            "leave the key out",
        )
    if not network.entry.part:
        return
    passing = [view for view in views if _has_encoder_of_its_kind(network, view)]
    if not passing:
        return
    others = listed(dict.fromkeys(network.of(view).encoder for view in passing))
    fault = f"network.encoder is {network.encoder}, but {listed(passing)} would be encoded by {others}"
    hint = "network.signal_encoder chooses that of the tracks and sensors of clips"
    if passing == ["pose"]:
        hint = "network.views.pose.encoder chooses that of pose"
    if len(passing) == len(views):
        raise ConfigError(fault, hint)
    log.warning("%s; %s", fault, hint)


def _has_encoder_of_its_kind(network: Network, view: str) -> bool:
    """Return whether a view has another encoder than ``network.encoder``, though no key names one for it."""
    if view_named(view).is_observed:
        return network.signal_encoder == TCN
    overrides = network.views.get(view_named(view).like)
    return network.of(view).encoder != network.encoder and not (overrides and overrides.encoder)


def check_terms_are_used(pretraining: str, views: Sequence[str]) -> None:
    """Warn of the terms of a plugin's pretraining that a single view leaves out.

    Raises:
        ConfigError: none of the plugin's terms remains, so the result would be a baseline under a new name.
    """
    method = PRETRAININGS[pretraining]
    unused = [name for name in method.terms if TERMS[name].between_views and len(views) == 1]
    if not method.part or not unused:
        return
    fault = (
        f"{method.part} never computes {listed(unused)}: that needs two views, and there is only {views[0]}"
    )
    own_terms = {name for name in method.terms if TERMS[name].part}
    if own_terms and own_terms <= set(unused):
        raise ConfigError(fault, 'add a view, or register the term with between="clips"')
    log.warning("%s", fault)
