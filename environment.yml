# For users of conda: conda env create -f environment.yml && conda activate cocon && pip install --no-deps -e .
# The same packages as those of `pip install -e '.[all]'`; a test keeps the two in step.
name: cocon
channels:
  - conda-forge
dependencies:
  - python >=3.11,<3.15
  - av >=17,<19
  - filelock >=3.30
  - h5py >=3.11
  - immutables # for Snakemake; pip would need a compiler on Python 3.14
  - jinja2 >=3.1
  - python-libarchive-c >=5.1
  - lz4 >=4.3
  - matplotlib-base >=3.9
  - numba >=0.61
  - numpy >=1.26
  - openpyxl >=3.1
  - pip
  - pydantic >=2.8
  - pygments >=2.17
  - python-dateutil >=2.8.2
  - pyyaml >=6
  - safetensors >=0.4
  - scikit-learn >=1.5
  - scipy >=1.13
  - pytorch >=2.6,<2.15
  - tensorboard >=2.18
  - threadpoolctl >=3.1
  - tqdm >=4.66
  - python-xxhash >=3.4
  - pip:
      # not on conda-forge
      - ai-edge-litert>=2.0; sys_platform != 'darwin' or platform_machine == 'arm64'
      - snakemake>=9.10,<10
      # conda-forge's builds would hold Python back at 3.13
      - onnx>=1.17
      - onnxruntime>=1.20
      - pillow>=10
      # conda-forge's build of transformers lacks a dependency
      - huggingface_hub>=1.0
      - transformers>=5.5
      # pip does not recognise conda-forge's OpenCV, and would add a second one with any extra
      - opencv-contrib-python-headless>=4.13
