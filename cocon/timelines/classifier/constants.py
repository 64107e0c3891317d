"""The tuning constants of the classifier of timelines, with their reasons and where they were tried.

They count only while fitting: a classifier stores all that its predictions depend on. Gains and losses are
points of F1@0.5 on folds of the sets in docs/results.md.
"""

#: Seed of every random draw, so that the same table gives the same model.
SEED = 0

# ---- Kernel ridge regression.
#: The kernel is exp(-GAMMA * squared distance), for rows of variance 1. Half of it loses 4 points on UR Fall.
GAMMA = 0.4
#: Ridge penalty, for sample weights of mean 1. With 3, UR Fall loses 9 points; with 0.1, point events are
#: detected twice.
PENALTY = 0.5
#: Time steps averaged into one for the regression with a long context, which tells lying from sleeping.
POOLED = 4
#: The same for a further one, which is fitted if an event lasts over LONG_EVENT time steps. It gains a
#: point on FIR, and would only blur short events.
POOLED_LONG = 12
LONG_EVENT = 60
#: Time steps averaged into one for the regressions on single views. Four lose 0.5 on thirds of Suturing.
POOLED_ALONE = 2
#: Nyström landmarks of all regressions but the first. Half as many lose 2 points on FIR.
FURTHER_LANDMARKS = 512
#: Standard deviation of the Gaussian target around a point event, in seconds, unless the next one is close.
AROUND_POINT = 0.05
#: Standard deviation of the Gaussian targets around onsets and offsets, in time steps.
AROUND_BOUNDARY = 1.5
#: With this many events, the prior weights of the regressions count as much as their held-out errors.
PRIOR_EVENTS = 10
#: Weight of the heads that read a single source of views; those that read all sources weigh 1. Not tuned.
ONE_SOURCE = 0.2
#: Heads whose views depend on the room also read the components minus their moving average over this many
#: time steps, usually two minutes. One or five minutes do as well, and a model that was trained on recordings
#: of seconds still works on long ones.
CENTRED = 601

# ---- Self-training around marked excerpts.
#: It is done while fewer time steps are marked, usually 20 minutes.
FEW_MARKED_STEPS = 6000
#: At most about this many time steps get predicted events.
SELF_TRAINED_STEPS = 72_000
#: How often they are predicted and learned from. On Suturing, that gains 5 points.
SELF_TRAINING_ROUNDS = 2
#: A class is brief if its mean event lasts fewer seconds. There is then no self-training, which blurs
#: boundaries: a single round loses 9 points on visits of half a second.
BRIEF_SECONDS = 1.0

# ---- Decoding.
#: The score that a class needs to beat the background. With 0.3, the sets lose 2 to 9 points.
THRESHOLD = 0.5
#: Added to a score before its logarithm is taken, because no score is certain.
FLOOR = 0.05
#: Minimum weight of the log score per second.
RATE = 1.0
#: Minimum weight of the log score over the duration of the shortest state. Without it, the evidence of a
#: short event could not outweigh the cost of two transitions. With 4, FIR loses 4 points.
EVIDENCE = 1.5
#: Multiplies that weight if there is a background, so that a pause of two seconds divides two bouts. It also
#: applies without a video, which gains 2 points on the tracks of rats and a mouse, and loses 2 on Suturing.
SHARPER = 3
#: Multiplies it again for brief events in tracks or sensors, whose faint scores would not pay for two
#: transitions. On the arena's visits this gains 7 points; on the mice it changes nothing.
SHARPER_IF_BRIEF = 3
#: That factor raises the weight to no more than this, or a tracker's jitter becomes events. The limit gains 3
#: points on the arena's visits at 25 Hz, and 1 on the mice. Half of it does as well.
RATE_IF_BRIEF = 100.0
#: Base cost of any transition between states, in nats.
CHANGE = 1.0
#: Pseudocount that is added to the count of each transition in the table.
UNSEEN = 0.25
#: Cost of an unusually short event, in nats per squared logarithm of the factor by which it is too short.
TOO_SHORT = 2.0
#: Cost of an event that lasts far longer than usual, in nats.
TOO_LONG = 3.0
#: This fraction of the shortest durations, and of the longest, lies outside the usual range.
EXCEPTIONS = 0.1
#: Standard deviation of a decoded boundary's error, in time steps. Values of 3 and 14 do as well.
BOUNDARY_REACH = 8
#: Minimum score of a peak that becomes a point event, unless cross-validated scores favour another.
PEAK = 0.3
#: Minimum time between two detected point events, as a fraction of their spacing in the table.
APART = 0.6

# ---- Still scenes. These are definitions, and were not tuned.
#: A scene is still after this many seconds without motion.
STILL_SECONDS = 2.0
#: Replaces STILL_SECONDS for a table without background, whose events contain pauses.
STILL_SECONDS_WITHOUT_BACKGROUND = 10.0
#: Motion of fewer seconds leaves a scene still. A single changed frame, such as the tick of a clock, is
#: stored as half a second of changes.
FLICKER = 0.7
#: The score that an event needs to continue into an empty scene, if the table rarely shows its class end.
#: It is low because a person whom the detector has lost looks less like lying than before.
GOING_ON = 0.2
#: Replaces GOING_ON for a class that is seen to end and never occurs in an empty scene. It exceeds 1, so
#: even a certain score bridges only seconds.
NOT_GOING_ON = 1.1
#: A class is detected in still scenes if more than this fraction of its annotated time is still.
SOMETIMES_STILL = 0.05
#: A class is detected in empty scenes if at least this fraction of its annotated time is empty.
OFTEN_EMPTY = 0.4

# ---- Out-of-distribution recordings.
#: A recording is unfamiliar if the PCA of rgb explains less than this fraction of the 10th percentile of the
#: training chunks. With that percentile, a model of many scenes, such as that of golf, accepts new ones.
FAMILIAR = 0.8
