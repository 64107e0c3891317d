# The backend mmpose, for `snakemake --sdm conda`; mmpose.post-deploy.sh adds the rest. The same versions as
# in requirements-backends.txt; a test keeps the two in step.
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
      - packaging==25.0
      - pillow==13.0.0
      - platformdirs==4.14.7
      - pydantic==2.14.3
      - pygments==2.21.0
      - pyyaml==6.0.3
      - scipy==1.17.1
      - torch==2.14.1
      - torchvision==0.29.1
      - tqdm==4.70.1
      - xxhash==4.1.0
