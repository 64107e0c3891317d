"""The tuning constants of the classifier of timelines, with their reasons and where they were tried.

They count only while fitting: a classifier stores all that its predictions depend on. The sets are folds of
JIGSAWS Suturing, folds of UR Fall's training takes, and the rendered animal of ``benchmarks.arena``. Gains
are points of the probe's F1@0.5 on the first two, where other landmarks alone move it by 0.3 and by 3.
"""

# ---- Kernel ridge regression. From the rendered animal and UR Fall; unchanged on Suturing.
#: Of the Gaussian kernel, for rows of variance 1, and of the regression, for weights of mean 1. Half that
#: gamma loses 0.6 and 4, and three times that penalty 9 on UR Fall; the other way, F1 stays within the noise.
GAMMA, PENALTY = 0.4, 1.0

# ---- Temporal network. First guesses after MS-TCN, not tuned; on Suturing it adds one to three points.
NETWORK_LAYERS, NETWORK_WIDTH = 7, 64
#: steps of AdamW; windows of a batch, and their time steps
NETWORK_STEPS, NETWORK_BATCH = 400, (8, 192)
NETWORK_RATE, NETWORK_DECAY, NETWORK_DROPOUT = 3e-3, 0.05, 0.3
#: windows are played up to so many times faster or slower: people differ in pace
NETWORK_SPEED = 1.4
#: it needs stretches that fill its context, s, and so many events: two recordings of Suturing have them
NETWORK_CONTEXT, NETWORK_EVENTS = 30.0, 40
#: then the components also come less their mean over so many steps, two minutes. On Suturing that adds 1.7
#: points to the regression, and one or five minutes do the same.
CENTRED = 601

# ---- Decoding. Compared on all three sets.
#: Of the Gaussian filter, in time steps; the order of events does the rest. It gains 0 and 2.
SMOOTHING = 0.5
#: The threshold unless the folds show a better one, and the gain in F1 per tenth that shows it. Suturing has
#: no background, and so no thresholds; on UR Fall a fixed one does as well.
THRESHOLD, CONVINCING = 0.45, 0.02
#: nats per unit of score: of a time step, and of a whole usual event, at least. Without the second, short
#: events cannot pay for their transitions: it gains 0.3 and 5.
SHARPNESS, EVIDENCE = 2.0, 40.0
#: added to the count of every transition. With 0.1, short takes of UR Fall get a fall before every lying: it
#: gains 6 there.
UNSEEN = 2.0

# ---- Self-training. As a whole it adds 2.6 points on Suturing with three annotated recordings; not tuned.
#: mean score above which a found event is learned; the time of other found events stays unknown
SURE = 0.7
#: score that no class reaches in time that is learned as background
QUIET = 0.3
#: unknown time that is labelled, at most, as a multiple of the annotated: people's labels keep their weight
MOST_SELF_LABELLED = 3

# ---- Empty scenes. Definitions, not tuned.
#: s without anybody and without motion. A table without background has pauses within its events.
EMPTY_SECONDS, EMPTY_SECONDS_WITHOUT_BACKGROUND = 2.0, 10.0
#: s; a single changed frame, such as the tick of a clock, is stored as half a second of changes
FLICKER = 0.7
#: score below which an event ends there: a person who is lost looks less like lying than before
GOING_ON = 0.2
#: a class goes on whatever its score if nothing moves in this share of its time
MOTIONLESS = 0.05

# ---- A recording is unlike the training if the components of rgb keep less than this share of what they kept
#: there. Known rooms of UR Fall have 0.95 or more, new ones 0.72 to 0.86, other data sets 0.64 to 0.77.
FAMILIAR = 0.8
