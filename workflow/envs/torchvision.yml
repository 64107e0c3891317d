# The backends torchvision and raft, for `snakemake --sdm conda`. The same versions as in
# requirements-backends.txt; a test keeps the two in step.
channels:
  - conda-forge
dependencies:
  - python =3.11
  - pip
  - pip:
      - av==18.1.0
      - h5py==3.16.0
      - lz4==4.4.5
      - numba==0.68.1
      - numpy==2.4.6
      - opencv-contrib-python-headless==5.0.0.93
      - pydantic==2.14.3
      - pyyaml==6.0.3
      - torch==2.14.1
      - torchvision==0.29.1
      - tqdm==4.70.1
      - xxhash==4.1.0
