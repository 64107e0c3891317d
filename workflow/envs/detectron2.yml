# The backend detectron2, for `snakemake --sdm conda`: conda-forge builds it, the package index does not.
channels:
  - conda-forge
dependencies:
  - python =3.12
  - av >=17,<19
  - detectron2 =0.6
  - h5py >=3.11
  - lz4 >=4.3
  - numba >=0.61
  - numpy >=1.26
  - opencv >=4.13
  - pydantic >=2.8
  - pyyaml >=6
  - setuptools <82 # Detectron2 imports pkg_resources, which later versions do not have
  - tqdm >=4.66
  - python-xxhash >=3.4
