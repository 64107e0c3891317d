"""The partners of a video: its second videos, tracks and sensors.

Clips and recordings, training and prediction all take one way. :mod:`.search` finds the files of each view,
:mod:`.pairing` decides by their :mod:`.names` which video they belong to, and :mod:`.placing` puts them on
that video's clock.
"""
