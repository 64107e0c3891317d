"""The tuning constants of the classifier of clips and of its suggestions, with their reasons and their gains.

They count only while fitting: a model stores all that its predictions depend on. Gains are points of top-1 on
folds of 336 training clips of JHMDB and of the 120 of UT-Interaction, in this order. They are means over one
to four labels a class, suggested and random, with equal and unequal classes; standard errors above 0.5 are
given. To try another value, compare ``python -m benchmarks.few_labels RESULTS --folds`` before and after.
"""

# ---- Ridge regression and the weights of the views

#: Ridge penalty, for rows of length 1. It gains 2.0 and 1.1 over a penalty of 1; 0.1 does as well.
PENALTY = 0.3
#: A weight is this power of the accuracy above chance. One number per view cannot overfit as a search would.
#: It gains 2.2 ± 1.0 and 0 over equal weights.
WEIGHT_POWER = 3
#: This value divided by the square root of the number of videos is added to each view's accuracy, which evens
#: out the weights. It is half the largest standard error. With suggested labels it gains 3.0 ± 1.0 and 0.9.
EVENING_OUT = 0.25
#: Videos count as filmed in one place if the mean cosine of their standardised appearance exceeds this. It
#: gains nothing on these sets. But on rendered videos whose room reveals the class only in training,
#: retrieval without it reaches 72 %, where the skeleton alone reaches 100 %.
SAME_PLACE = 0.5
#: A view with less weight is left out, so that a prediction does not extract it for nothing.
LEAST_SHARE = 0.01
#: The targets of a class are divided by this power of its size. Of an event with 6 clips against 120, JHMDB's
#: folds then find three in four at 2 % false alarms, and with 0.4 a few more at 3 %. Equal weights of the
#: classes find fewer at the same alarms (``benchmarks/rare_classes.py``).
RARITY_POWER = 1 / 3

#: Features lose their mirror image if that gains this many standard errors on held-out training videos. On
#: JHMDB's folds it then stays, and with five labels per class the choice costs 0.3 points. Left and right in
#: its file names are told apart in 95 % instead of 66 % (``benchmarks/direction.py``).
DIRECTION_EVIDENCE = 1.0

# ---- While most videos have no label

#: A view's weight is this power of how far it separates the classes, over the spread of its cosines.
#: With two labels per class and V-JEPA 2, on folds of all training clips, this beats weights from accuracies
#: by 1.9 on JHMDB, by 5.7 if five of its views show a made-up scene, and not at all on UT-Interaction.
SEPARATION_POWER = 2
#: Pure noise in many dimensions has less spread than this, and must not gain weight by it.
LEAST_SPREAD = 0.05
#: Weight of a view that mostly shows the place, as long as labels are too few to tell. It gains 0 and 1.0.
OF_PLACES = 0.4
#: Weight of a view that was made to describe what is done, before there is any label. With suggested labels
#: it gains 1.0 ± 0.7 and nothing.
OF_ACTIONS = 2.0
#: Suggestions compare videos in this many principal components; the others are mostly peculiar to one video.
#: With all components, the labels cover 2 % fewer of JHMDB's classes, and as many of UT-Interaction's.
COMPARED_COMPONENTS = 50

# ---- Self-training

#: Rounds of soft labelling. The second gains 0.2 and 0.8.
SOFT_ROUNDS = 2
#: Inverse softmax temperature, for scores with a standard deviation of 1. It gains 1.0 and 0.2 over 4.
SHARPNESS = 2.0
#: How firmly soft labels are held to the expected class frequencies, from 0 to 1. It gains 1.8 and 0.8 over
#: 0. With 1, suggested labels of unequal classes lose 6 ± 1.4 on UT-Interaction.
FIRMNESS = 0.7
#: With this many labels per class, the predicted classes say as much about the expected frequencies as the
#: labels do. People label equally many of each class, also of a rare event, which would then get half of the
#: unlabelled videos. Predictions alone lose 1.7 and 1.4 with two labels per class.
TRUSTED_LABELS = 3

# ---- Heads. On JHMDB's folds, other temperatures, noises, weights of cooperation and sizes moved the
# ---- ensemble by about a point. ``python -m benchmarks.heads RESULTS --folds`` compares them.

#: A head reads this many principal components, each divided by this power of its variance.
HEAD_COMPONENTS = 128
HEAD_WHITENING = 0.25
#: The deviation of the noise on each component, which stands in for augmentation.
HEAD_NOISE = 0.1
HEAD_FEATURES = 64
HEAD_TEMPERATURE = 0.4
HEAD_COOPERATION = 3.0
HEAD_STEPS = 100
HEAD_BATCH = 96
HEAD_LEARNING_RATE = 0.02
