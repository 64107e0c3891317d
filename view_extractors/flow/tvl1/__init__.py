"""TV-L1 optical flow, on a CPU by Numba and on a GPU by Triton or single torch operations.

The method is that of Zach, Pock and Bischof (2007), in the discretisation of Sánchez, Meinhardt-Llopis and
Facciolo (IPOL 2013). On a pyramid, from coarse to fine, the flow (u, v) minimises

    ∫ |∇u| + |∇v| + λ |I₁(x + u, y + v) - I₀|

with grey levels from 0 to 255. A warp linearises the residual around the current flow. Unlike in OpenCV:

- a level starts from the flow and the dual of the coarser one; OpenCV starts from a dual of zero, which most
  of its up to 300 iterations per warp build up again, so a small, fixed number is enough here;
- a level ends when a warp changes the flow by less than ``epsilon``, so a still scene takes one warp;
- beyond the border, an image has the value at the border, and not zero;
- the cubic interpolation is at exact positions, and not at ones that are rounded to 1/32 px.

The reasons for the other choices:

- the dual is divided, not projected onto the unit disc, and steps are not those of Chambolle and Pock (2011):
  both alternatives have a larger photometric error, and the latter strays from OpenCV's flow;
- warping is cubic, and its gradient that of the original picture: the cheaper ways are less accurate;
- the median filter has 3 x 3 px: 5 x 5 px is slower and no better;
- the pyramid is finer than halves, and coarse levels get more warps: else fast motion is lost;
- warping is vectorised by hand: LLVM's vectorisation over the channels is slower than scalar code;
- a pair does not start from the previous pair's flow, so that pairs stay independent.
"""
