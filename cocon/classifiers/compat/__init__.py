"""The classifiers and scores of timelines that 0.6.0 and 0.7.0 stored: they keep their answers."""
