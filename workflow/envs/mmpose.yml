# The backend mmpose, for `snakemake --sdm conda`; mmpose.post-deploy.sh adds MMPose itself.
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
  - packaging
  - pip
  - platformdirs
  - pydantic >=2.8
  - pygments >=2.17
  - python-xxhash >=3.4
  - pytorch >=2.6,<2.15
  - pyyaml >=6
  - scipy >=1.13
  - setuptools <82 # MMEngine imports pkg_resources, which later versions do not have
  - torchvision >=0.21
  - tqdm >=4.66
