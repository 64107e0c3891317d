"""Online probes: evaluate the features during pretraining, on training videos only.

Test videos are never used. A probe is tested on videos of other groups than those it is fitted to.
:func:`curves` measures for the log, :func:`choice` for the best epoch. Neither uses random numbers or affects
the training.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations_with_replacement

import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.data.augmentation import to_network_input
from cocon.data.clips import ClipDataset
from cocon.data.training_videos import BestEpochVideos, Selection, group_of
from cocon.datasets.manifest import Video
from cocon.datasets.splits import sorted_by_hash
from cocon.losses.cocon import canonical_order
from cocon.losses.instances import instance_features
from cocon.models.network import ViewNetwork
from cocon.training.class_similarity import NEAREST, Pairs, mean_products, nearest_share
from cocon.training.devices import autocast
from cocon.training.log import GROUP_KNN, Row

_FOLDS = 4
_RIDGE = 1.0
#: of N clips by view, on the CPU: features averaged over blocks and locations (N, D), mean instance (N, D)
Features = Mapping[str, tuple[Tensor, Tensor]]


@dataclass(frozen=True)
class ProbeVideos:
    """The class number of each video of a probe, and the group numbers in the same order, from 0 on."""

    labels: dict[str, int]
    groups: list[int]


def probe_videos(videos: Sequence[Video], selection: Selection, count: int, seed: int) -> ProbeVideos | None:
    """Choose labelled training videos by a hash of their names.

    Args:
        videos: the manifest.
        selection: what is trained on and what is held out for validation; both can be chosen.
        count: the largest number of videos.
        seed: decides which videos are chosen.

    Returns:
        None when fewer than two classes or groups are left.
    """
    usable = {*selection.train, *selection.validation}
    labelled = {video.id: video for video in videos if video.id in usable and video.label}
    chosen = [labelled[name] for name in sorted_by_hash(labelled, f"probe {seed}")[:count]]
    classes = {label: number for number, label in enumerate(sorted({video.label for video in chosen}))}
    groups = {group: number for number, group in enumerate(dict.fromkeys(map(group_of, chosen)))}
    if len(classes) < 2 or len(groups) < 2:
        return None
    labels = {video.id: classes[video.label] for video in chosen}
    return ProbeVideos(labels, [groups[group_of(video)] for video in chosen])


def curves(videos: ProbeVideos, features: Features) -> Row:
    """Measure the features of each view, of one clip per video.

    Returns:
        Per view ``linear/<view>`` and ``knn/<view>``, cross-validated accuracies, and
        ``neighbours/<view>``, the mean share of videos of the same class among the 5 nearest ones of other
        groups. Its expectation in a random order is ``neighbours/chance``. These read the features that
        encoders are evaluated by.

        ``cosine_same/<view>`` and ``cosine_other/<view>``: mean cosine of two instances, the pooled
        blocks that the loss compares (:mod:`cocon.losses.instances`), of videos of one class and of
        different classes, in different groups. ``cosine_same/<view>-<view>`` and
        ``cosine_other/<view>-<view>``: the second instance is one of another view; these are negatives
        of L_sim and L_cmc. L_nce and L_coclr compare means of a clip's instances, scaled to length 1,
        so their cosines are larger in size.

        Figures without a pair of videos are left out.
    """
    labels = list(videos.labels.values())
    labels_N = torch.tensor(labels)
    groups_N = torch.tensor(videos.groups)
    pairs = Pairs(labels_N.numpy(), groups_N.numpy())
    row: dict[str, float | None] = {}
    for view, (x_ND, _) in features.items():
        row[f"linear/{view}"] = ridge_accuracy(x_ND, labels_N, groups_N)
        row[f"knn/{view}"] = group_knn(x_ND, labels_N, groups_N, torch.arange(len(labels))) / len(labels)
        unit_ND = F.normalize(x_ND.double(), dim=1).numpy()
        row[f"neighbours/{view}"], row["neighbours/chance"], _ = nearest_share(unit_ND, pairs)
    means = {view: h_ND.double().numpy() for view, (_, h_ND) in features.items()}
    for a, b in combinations_with_replacement(canonical_order(means), 2):
        name = a if a == b else f"{a}-{b}"
        row[f"cosine_same/{name}"], row[f"cosine_other/{name}"] = mean_products(means[a], means[b], pairs)
    return {name: value for name, value in row.items() if value is not None}


def choice(videos: BestEpochVideos, features: Features) -> Row:
    """Classify the queries by their neighbours in other groups, with one clip per video.

    Returns:
        Accuracies: ``group_knn/<view>`` per view, and their mean ``group_knn/mean``.
    """
    places = {name: place for place, name in enumerate(videos.labels)}
    labels_N = torch.tensor(list(videos.labels.values()))
    groups_N = torch.tensor([videos.groups[name] for name in places])
    queries_Q = torch.tensor([places[name] for name in videos.queries])
    right = {view: group_knn(x_ND, labels_N, groups_N, queries_Q) for view, (x_ND, _) in features.items()}
    row: Row = {f"{GROUP_KNN}/{view}": number / len(queries_Q) for view, number in right.items()}
    return row | {f"{GROUP_KNN}/mean": sum(right.values()) / (len(queries_Q) * len(right))}


@torch.no_grad()
def encoded(networks: Mapping[str, ViewNetwork], clips: ClipDataset, batch_size: int, amp: str) -> Features:
    """Encode N clips by networks, which are put into evaluation mode.

    Args:
        networks: the networks by view.
        clips: a data set.
        batch_size: clips at once.
        amp: precision.
    """
    numbers = range(len(clips))
    parts: dict[str, list[tuple[Tensor, Tensor]]] = {view: [] for view in networks}
    for network in networks.values():
        network.eval()
    for first in range(0, len(numbers), batch_size):
        batch = [clips[0, number] for number in numbers[first : first + batch_size]]
        for view, network in networks.items():
            device = next(network.parameters()).device
            x_u8_BTCHW = torch.stack([clip.views[view] for clip in batch]).to(device)
            with autocast(device, amp):
                z_BNDSS = network.encode(to_network_input(x_u8_BTCHW, view, clips.clip))
            z_BNDSS = z_BNDSS.float()
            h_BND = instance_features(z_BNDSS).unflatten(0, z_BNDSS.shape[:2])
            parts[view].append((z_BNDSS.mean((1, 3, 4)).cpu(), h_BND.mean(1).cpu()))
    return {
        view: (torch.cat([x for x, _ in pairs]), torch.cat([h for _, h in pairs]))
        for view, pairs in parts.items()
    }


def ridge_accuracy(x_ND: Tensor, labels_N: Tensor, groups_N: Tensor) -> float:
    """Return the accuracy of a ridge regression on one-hot labels, over four folds of the groups.

    Args:
        x_ND: features.
        labels_N: class numbers.
        groups_N: group numbers from 0 on, at least two different ones.
    """
    fold_N = groups_N % _FOLDS
    right = 0
    for fold in fold_N.unique():
        tested_N = fold_N == fold
        predicted_M = _ridge_classes(x_ND[~tested_N], labels_N[~tested_N], x_ND[tested_N])
        right += int((predicted_M == labels_N[tested_N]).sum())
    return right / len(labels_N)


def _ridge_classes(x_ND: Tensor, labels_N: Tensor, x_MD: Tensor) -> Tensor:
    """Fit to N standardised rows, with a penalty of 1 per row, and return the classes (M,) of M others."""
    std_D, mean_D = torch.std_mean(x_ND.double(), 0, correction=0)
    a_ND, b_MD = ((x.double() - mean_D) / (std_D + 1e-12) for x in (x_ND, x_MD))
    y_NC = F.one_hot(labels_N).double()
    gram = a_ND.t() @ a_ND + _RIDGE * len(a_ND) * torch.eye(a_ND.shape[1], dtype=torch.float64)
    weights_DC = torch.linalg.solve(gram, a_ND.t() @ (y_NC - y_NC.mean(0)))
    classes_M: Tensor = (b_MD @ weights_DC + y_NC.mean(0)).argmax(1)
    return classes_M


def group_knn(x_ND: Tensor, labels_N: Tensor, groups_N: Tensor, queries_Q: Tensor) -> int:
    """Count the queries that a weighted vote of their 5 nearest rows of other groups gets right.

    Args:
        x_ND: features.
        labels_N: class numbers.
        groups_N: group numbers, at least two different ones.
        queries_Q: numbers of rows.
    """
    unit_ND = F.normalize(x_ND.double(), dim=1)
    similarity_QN = unit_ND[queries_Q] @ unit_ND.t()
    similarity_QN.masked_fill_(groups_N[queries_Q][:, None] == groups_N, -math.inf)
    return int((_voted(similarity_QN, labels_N) == labels_N[queries_Q]).sum())


def _voted(similarity_MN: Tensor, labels_N: Tensor) -> Tensor:
    """Return the class (M,) that wins the vote of the 5 most similar rows; -inf excludes a row."""
    weight_MK, nearest_MK = similarity_MN.topk(min(NEAREST, len(labels_N)))
    votes_MC = similarity_MN.new_zeros(len(similarity_MN), int(labels_N.max()) + 1)
    votes_MC.scatter_add_(1, labels_N[nearest_MK], torch.where(weight_MK.isinf(), 0.0, weight_MK + 1))
    return votes_MC.argmax(1)
