"""Multinomial logistic regression on standardised features."""

import logging
import warnings
from collections.abc import Sequence

import numpy as np

from cocon.classifiers.clips.scaling import Scaler
from cocon.config.schema import Linear
from cocon.features.clips.rows import Rows

log = logging.getLogger(__name__)
#: The logit of a class without a training video.
IMPOSSIBLE = -1e9


def fit_logistic(
    x_ND: Rows, labels: Sequence[int], classes: int, settings: Linear, *, balanced: bool = False
) -> tuple[Scaler, np.ndarray, np.ndarray]:
    """Standardise the features and fit a logistic regression.

    Args:
        x_ND: the features of the training videos.
        labels: their class indices.
        classes: the number of classes, C. One without a training video gets the probability 0.
        settings: the regularisation and the iteration limit.
        balanced: whether every class weighs the same, instead of every video.

    Returns:
        The scaler, and the weight (D, C) and the bias (C,) of the logits.
    """
    # Imported here, so that the tables of an ablation can be made without scikit-learn.
    from sklearn.exceptions import ConvergenceWarning
    from sklearn.linear_model import LogisticRegression

    scaler = Scaler.fit(x_ND)
    classifier = LogisticRegression(
        C=settings.inverse_regularisation,
        max_iter=settings.max_iterations,
        class_weight="balanced" if balanced else None,
    )
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", ConvergenceWarning)
        classifier.fit(scaler.lazy_standard(x_ND)[:], labels)
    if any(issubclass(warning.category, ConvergenceWarning) for warning in caught):
        log.warning("logistic regression did not converge in %d iterations", settings.max_iterations)
    weight_DC = np.zeros((x_ND.shape[1], classes))
    bias_C = np.full(classes, IMPOSSIBLE)
    bias_C[classifier.classes_] = 0
    fitted = classifier.classes_[-len(classifier.coef_) :]  # of two classes, the first has the logit 0
    weight_DC[:, fitted] = classifier.coef_.T
    bias_C[fitted] = classifier.intercept_
    return scaler, weight_DC, bias_C


def softmax(logits_NC: np.ndarray) -> np.ndarray:
    """Convert logits into probabilities, (N, C), whose rows add up to 1."""
    powers_NC = np.exp(logits_NC - logits_NC.max(1, keepdims=True))
    return np.asarray(powers_NC / powers_NC.sum(1, keepdims=True))
