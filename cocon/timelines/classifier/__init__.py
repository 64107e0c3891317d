"""The classifier that scores every time step of a recording and decodes events from the scores.

1. Every view is reduced to its principal components. For tracks and sensors, boosting also selects a few
   single handcrafted features, since one distance may decide a class.
2. Several kernel ridge regressions are fitted on the means, changes and standard deviations of the features
   around a time step. They differ in their views and in the length of their context, because no one choice
   is best for all classes. The time steps of a rare class weigh more. With several modalities, each modality
   also gets regressions of its own, which decide where the others are missing.
3. The score of a class is a weighted mean of the regressions, whose weights minimise the errors on held-out
   groups.
4. Classes that exclude each other are decoded together, by a semi-Markov model that learns their order and
   durations from the table. Other classes may overlap freely, and point events are peaks above a threshold.
5. The boundaries move to nearby peaks of the scores of onsets and offsets.

If only a few excerpts are annotated, the classifier also pseudo-labels their surroundings and is fitted
again. That is skipped for brief events and for whole annotated recordings, where it loses accuracy.

No part helps on every data set. ``constants`` has the values with their reasons.
"""
