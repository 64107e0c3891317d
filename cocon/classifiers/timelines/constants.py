"""The tuning constants of the classifier of timelines, with their reasons and where they were tried.

They count only while fitting: a classifier stores all that its predictions depend on. Gains and losses are
points of F1@0.5 on folds of the sets of docs/results.md, which also says what each part adds.
"""

#: of every random draw: the same table gives the same model
SEED = 0

# ---- Kernel ridge regression.
#: Of the Gaussian kernel, for rows of variance 1, and of the regression, for weights of mean 1. Half that
#: gamma loses 4 on UR Fall, and a penalty of 3 loses 9; with one of 0.1, points are found twice.
GAMMA, PENALTY = 0.4, 0.5
#: Time steps that are pooled into one: for the longest context, which tells lying from sleeping, and in the
#: regression on each view alone. Pooling four there loses 0.5 on thirds of Suturing.
POOLED, POOLED_ALONE = 4, 2
#: Of the kernel of all but the first, which sees most detail. Half as many lose 2 under the ceiling camera.
FURTHER_LANDMARKS = 512
#: s; standard deviation of the target around a point event, unless the next one is close
AROUND_POINT = 0.05
#: the same around the onset and the offset of other events, in time steps
AROUND_BOUNDARY = 1.5
#: with so many events, the prior shares of the regressions count as much as their held-out errors
PRIOR_EVENTS = 10
#: weight of the heads of one source of views, beside 1 for those of all sources; not tuned
ONE_SOURCE = 0.2
#: Unless their views are invariant, they also read the components less their mean over so many steps, two
#: minutes of usual ones. One or five do the same, and a model of recordings of seconds holds on long ones.
CENTRED = 601

# ---- Decoding.
#: against the background; 0.3 loses 2 to 9
THRESHOLD = 0.5
#: added to a score before its logarithm is taken: no score is sure
FLOOR = 0.05
#: Weight of that logarithm per second, and per duration of the shortest state, at least. Without the second,
#: short events could not pay for their changes; 4 in its place loses 4 under the ceiling.
RATE, EVIDENCE = 1.0, 1.5
#: that weight is so many times larger with a background, so that a pause of two seconds divides two bouts.
#: So it is without a video: that adds 2 on the tracks of rats and of a mouse, and loses 2 on Suturing.
SHARPER = 3
#: nats of any change of state, and what is added to the count of each in the table
CHANGE, UNSEEN = 1.0, 0.25
#: nats, see ``ExclusiveClasses``; and the share of durations at either end that are exceptions
TOO_SHORT, TOO_LONG, EXCEPTIONS = 2.0, 3.0, 0.1
#: time steps by which a decoded boundary may be off, as a standard deviation; 3 or 14 do the same
BOUNDARY_REACH = 8
#: the least peak that is a point event; and the least time to the next, as a share of that in the table
PEAK, APART = 0.3, 0.6

# ---- Still scenes. Definitions, not tuned.
#: s without motion. A table without background has pauses within its events.
STILL_SECONDS, STILL_SECONDS_WITHOUT_BACKGROUND = 2.0, 10.0
#: s; a single changed frame, such as the tick of a clock, is stored as half a second of changes
FLICKER = 0.7
#: score with which a class goes on in an empty scene if the table hardly shows it end: a person whom the
#: detector has lost looks less like lying than before
GOING_ON = 0.2
#: the same if the table shows it end, and never in an empty scene: even a sure score bridges only seconds
NOT_GOING_ON = 1.1
#: a class is found in still scenes, and in empty ones, if so large a share of its time lies in them
SOMETIMES_STILL, OFTEN_EMPTY = 0.05, 0.4

# ---- A recording is unlike the training if the components of rgb keep less than this share of what they kept
#: there, in all but a tenth of the chunks: a model of many scenes, as that of golf, expects new ones.
FAMILIAR = 0.8
