"""The fused kernels of TV-L1 in Triton, and how they are launched.

All planes are contiguous, (pairs, channels, H, W): flow u, v; dual ux, vx, uy, vy (of u and v in x, in y);
data rho, nx, ny, bound, see :func:`view_extractors.flow.tvl1.loops.linearise`. Flow and pictures are
float32; dual and data may be float16, and everything is computed in float32. ``pairs`` names those that are
worked on, in any order; the others stay unchanged. The result for a pair does not depend on which others
there are: programs are laid out by the picture's size alone.

An H100 copies 3 TB/s. A pair of 320 x 240 px takes at most 43.9 million pixel iterations with ``exact``,
17.1 million with ``fast``. Single torch operations move 484 bytes in each, one iteration per launch 64,
four with dual and data in float16 12: 0.18 and 0.07 ms a pair. With about 120 instructions for each,
computing is the limit: by prediction 0.4 and 0.2 ms. More iterations per launch would need more registers
than the 178 in use; a tile in shared memory would compute 1.5 times as much, not 1.3 times. A batch needs
at most 734 launches (``fast``: 462).

What float16 changes: at most 0.009 px on average, the photometric
error by at most 0.7 %, the error against the true flow by at most 0.3 %.

Importing the modules imports Triton.
"""
