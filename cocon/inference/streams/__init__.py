"""Reads cameras and network streams, and keeps their last seconds.

Frames get their times from the stream's timestamps. While those are missing, jump, stand still, or run over
10 % slow or fast, the frames' arrival is used. Until a wrong clock is noticed, which takes about five
seconds, movements have the wrong speed.

* Frames that come late, or in bursts up to 10 s apart, are all used, at even times.
* There is a gap where frames of over a second are lost or damaged, where their size changes, where the
  timestamps of HLS jump ahead, and where the stream is joined again. It is reported, and no window spans it.
* If this computer decodes too slowly, JPEGs are left out. Other streams are joined again once they are 3 s
  behind and have filled a window.

Only the model of RGB alone reads the frames in memory. For all others they are written to a temporary file,
with a shorter side of at most 480 px. Messages show ``***`` for the user, password, path and parameters of
an address, and four digits of the path's hash, which tell the cameras of one host apart.
"""
