"""TV-L1 optical flow, on a CPU by Numba and on a GPU by Triton or single torch operations.

The scheme is that of docs/extraction.md. The reasons for its choices:

- the dual is divided, not projected onto the unit disc, and steps are not those of Chambolle and Pock (2011):
  both alternatives have a larger photometric error, and the latter strays from OpenCV's flow;
- warping is cubic, and its gradient that of the original picture: the cheaper ways are less accurate;
- the median filter has 3 x 3 px: 5 x 5 px is slower and no better;
- the pyramid is finer than halves, and coarse levels get more warps: else fast motion is lost;
- warping is vectorised by hand: LLVM's vectorisation over the channels is slower than scalar code;
- a pair does not start from the previous pair's flow, so that pairs stay independent.
"""
