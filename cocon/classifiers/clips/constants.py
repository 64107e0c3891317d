"""The hyperparameters of the classifier of clips and of ``cocon suggest``.

Only fitting reads them: a model stores all that its predictions depend on.

"Gain: a / b" is the gain in points of top-1 accuracy on JHMDB (336 training clips) / UT-Interaction (120), by
cross-validation. It is the mean over one to four labels per class, suggested and random, with balanced and
imbalanced classes. Standard errors above 0.5 are given.
"""

# ---- Standardisation

#: A feature is divided by at least this share of the mean standard deviation of its view's features.
#: On folds of JHMDB, ten classes of UCF101 and UT-Interaction, whose features hardly ever vary less, it moves
#: no top-1 accuracy by as much as 0.1 points.
MIN_RELATIVE_DEVIATION = 0.01

# ---- Ridge regression and the weights of the views

#: The L2 penalty of the ridge regression, for L2-normalised features.
#: Gain over a penalty of 1: 2.0 / 1.1. A penalty of 0.1 is as good.
PENALTY = 0.3
#: A view's weight is its accuracy above chance, raised to this power. A search for the weights would overfit.
#: Gain over equal weights: 2.2 ± 1.0 / 0.
WEIGHT_POWER = 3
#: This value / sqrt(number of videos), half the largest standard error, is added to each view's accuracy,
#: so that few videos give more equal weights.
#: Gain with suggested labels: 3.0 ± 1.0 / 0.9.
ACCURACY_SMOOTHING = 0.25
#: Videos show one scene, and are held out together, if the mean cosine of their standardised appearance
#: features exceeds this. That keeps a view from gaining weight by recognising the room.
#: Gain: 0 / 0. Without it, retrieval reaches 72 % on rendered videos whose room reveals the class only in
#: training, where the skeleton alone reaches 100 %.
SAME_SCENE_COSINE = 0.5
#: A view with less weight is left out, so that a prediction need not extract it.
MIN_VIEW_WEIGHT = 0.01
#: The regression targets of a class are divided by its size raised to this power, which helps rare classes.
#: A class of JHMDB with 6 clips against 120 then has a recall of 75 % at 2 % false alarms. A power of 0.4
#: has a little more at 3 %, and equal class weights have less at the same rate of false alarms.
RARITY_POWER = 1 / 3
#: Features are averaged with those of the flipped clip, unless omitting the flip gains this many standard
#: errors on held-out training videos. JHMDB keeps the flip, and the test costs 0.3 points with five labels
#: per class. Its left and right are told apart in 95 % instead of 66 %.
MIN_DIRECTION_Z_SCORE = 1.0

# ---- The weights of the views while most videos have no label

#: A view's weight is its class separation raised to this power, over the standard deviation of its cosines.
#: Gain over weights from accuracies, with two labels per class, V-JEPA 2 and all training clips: 1.9 / 0,
#: and 5.7 on JHMDB if five of its views show a synthetic scene.
SEPARATION_POWER = 2
#: The floor of that standard deviation. High-dimensional noise has a smaller one, and would gain weight.
MIN_COSINE_STD = 0.05
#: The prior weight of a view that mostly shows the scene, such as rgb; other views have 1.
#: Gain: 0 / 1.0.
SCENE_VIEW_WEIGHT = 0.4
#: The weight of a view that was designed to describe actions, before there is any label.
#: Gain with suggested labels: 1.0 ± 0.7 / 0.
ACTION_VIEW_WEIGHT = 2.0
#: Suggestions compare videos in this many principal components; the others are mostly peculiar to one video.
#: With all components, the labels cover 2 % fewer of JHMDB's classes, and as many of UT-Interaction's.
COMPARED_COMPONENTS = 50

# ---- Self-training

#: The number of times that the unlabelled videos get soft pseudo-labels.
#: Gain over one round: 0.2 / 0.8.
SELF_TRAINING_ROUNDS = 2
#: The inverse temperature of their softmax, for scores with a standard deviation of 1.
#: Gain over a value of 4: 1.0 / 0.2.
INVERSE_TEMPERATURE = 2.0
#: How closely the pseudo-labels must follow the class prior, from 0 (not at all) to 1 (exactly).
#: Gain over 0: 1.8 / 0.8. With 1, suggested labels of imbalanced classes lose 6 ± 1.4 on UT-Interaction.
PRIOR_STRENGTH = 0.7
#: The class prior mixes the frequencies of the labels and of the predictions, in equal parts at this many
#: labels per class. Labels alone overrate a rare class, since people label equally many of each.
#: Gain over predictions alone, with two labels per class: 1.7 / 1.4.
PRIOR_BALANCE_LABELS = 3

# ---- Heads. On JHMDB, the accuracy of the ensemble varies by about a point with their temperature, noise,
# ---- weight of cooperation and size.

#: A head reads this many principal components, each divided by its variance raised to this power.
HEAD_COMPONENTS = 128
HEAD_WHITENING = 0.25
#: The standard deviation of the noise on each component, which replaces augmentation.
HEAD_NOISE = 0.1
HEAD_FEATURES = 64
HEAD_TEMPERATURE = 0.4
HEAD_COOPERATION = 3.0
HEAD_STEPS = 100
HEAD_BATCH = 96
HEAD_LEARNING_RATE = 0.02
