"""The tuning constants of the classifier of clips, with their reasons and where they were tried.

They count only while fitting: a model stores all that its predictions depend on. Every comparison was made on
folds of training clips; ``python -m benchmarks.few_labels --folds`` makes one. Where no set is named, none is
on record.
"""

# ---- Ridge regression and the weights of the views

#: of ridge regression on rows of length 1
PENALTY = 0.3
#: A weight is this power of the accuracy above chance. One number per view cannot overfit as a search would.
WEIGHT_POWER = 3
#: Over the root of the number of videos, it is added to each accuracy: half the largest standard error.
EVENING_OUT = 0.25
#: Views below this fraction of the largest weight are left out if they add nothing, so a model extracts less.
#: Not read with ``keep_views``.
WEAK_VIEW = 0.2
#: accuracy that cheaper views may lose, with one standard error of that loss added; not with ``keep_views``
CHEAPER_MARGIN = 0.02
#: mean cosine of standardised features of appearance above which videos count as filmed in one place
SAME_PLACE = 0.5

# ---- While most videos have no label

#: Times as much evening-out: with a few dozen labels, views win and lose by chance. Still more gained nothing
#: on JHMDB.
EVENING_OUT_OF_FEW = 4
#: Weight of a view that mostly shows the place, as long as labels are too few to tell. Tried on JHMDB,
#: UT-Interaction, hockey fights, and rendered clips whose rooms correlate with the class.
OF_PLACES = 0.4
#: Weight of a view that was made to describe what is done, before there is any label. Tried on JHMDB.
OF_ACTIONS = 2.0

# ---- Self-training. As a whole it was tried on JHMDB, UT-Interaction and hockey fights; on UT-Interaction it
# gains nothing over suggested labels alone.

#: of the unlabelled videos, the share that gets a hard pseudo-label in each round: the surest first
HARD_SHARES = (0.2, 0.4, 0.6)
#: by which a class's share of the videos that are predicted as it may exceed that
SLACK = 0.2
#: Chi-square per degree of freedom of the labels' counts above which the classes count as unequal, and none
#: may grow from round to round. Without that, folds with one rare class lost up to two points.
UNEQUAL = 2
#: of soft labels: rounds, and the inverse temperature of scores with a deviation of 1
SOFT_ROUNDS, SHARPNESS = 2, 2.0
#: how firmly the classes of soft labels are held to the expected frequencies; 1: exactly
FIRMNESS = 0.7
