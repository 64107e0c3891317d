# The backends torchvision and raft, for `snakemake --sdm conda`.
# Where jobs get a GPU, the run pins the CUDA builds: see cocon/wiring/machine.py.
channels:
  - conda-forge
  - nodefaults
dependencies:
  - python =3.12
  - av >=17,<19
  - filelock >=3.30
  - h5py >=3.11
  - lz4 >=4.3
  - numba >=0.61
  - numpy >=1.26
  - opencv >=4.13
  - pydantic >=2.8
  - python-xxhash >=3.4
  - pytorch >=2.6,<2.15
  - pyyaml >=6
  - torchvision >=0.21
  - tqdm >=4.66
