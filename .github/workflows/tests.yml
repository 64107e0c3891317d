# What .ci/run and .ci/release run, side by side, and the tests on every Python that is supported.
name: tests
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.12", "3.13", "3.14"]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: requirements.txt
      - name: The library that reads rar archives
        run: sudo apt-get update -qq && sudo apt-get install -qq --yes libarchive13t64
      - run: make lint PYTHON=python
      - run: make test PYTHON=python
      - run: make test-slow PYTHON=python

  more:
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: python:3.11-bookworm # as root: SLURM and the browsers are installed from Debian
    strategy:
      fail-fast: false
      matrix:
        target: [test-snakemake, test-oldest, test-newest, test-thorough, test-s3, test-slurm, test-backends, test-browser, test-rtsp, test-latex, test-hub, test-simulated-gpu, test-macos, lint-systems, docs]
    steps:
      - uses: actions/checkout@v5
      - run: make ${{ matrix.target }} PYTHON=python

  macos:
    runs-on: macos-15 # Apple silicon
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
          cache: pip
          cache-dependency-path: requirements.txt
      - run: make test PYTHON=python
      - run: make demo PYTHON=python

  models-for-windows:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: make .venv/run PYTHON=python
      - run: .venv/bin/python -m tests.windows.commands handed/from-linux
      - run: .venv/bin/python -m pip wheel --no-deps --wheel-dir handed .
      - name: An archive keeps the times of the files
        run: tar --create --format=pax --file handed.tar handed
      - uses: actions/upload-artifact@v4
        with:
          name: handed
          path: handed.tar

  windows:
    name: windows, from a ${{ matrix.source }}
    needs: models-for-windows
    runs-on: windows-2025
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        source: [wheel, git URL]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - uses: actions/download-artifact@v4
        with:
          name: handed
      - run: python -m tarfile --extract handed.tar
      - run: python -m venv "$env:RUNNER_TEMP/venv"; "$env:RUNNER_TEMP/venv/Scripts" >> $env:GITHUB_PATH
      - if: matrix.source == 'wheel'
        run: pip install --constraint requirements.txt "$(Resolve-Path handed/*.whl)[predict]" pytest pytest-timeout
      - if: matrix.source == 'git URL'
        run: >-
          pip install --constraint requirements.txt pytest pytest-timeout
          "cocon[predict,published] @ git+$env:GITHUB_SERVER_URL/$env:GITHUB_REPOSITORY@$env:GITHUB_SHA"
      - run: pytest --confcutdir tests/windows -m windows tests/windows
        env:
          COCON_TESTS_FROM_LINUX: ${{ github.workspace }}/handed/from-linux

  conda:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - name: Room for the environments
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - uses: mamba-org/setup-micromamba@v2
      - run: make test-conda PYTHON=python
      - run: make test-workstation PYTHON=python
      - run: sudo --preserve-env env "PATH=$PATH" make test-cluster PYTHON=python # SLURM needs root
      - run: sudo --preserve-env env "PATH=$PATH" make test-windows PYTHON=python # and so does apt-get, for Wine

  coverage:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
          cache: pip
          cache-dependency-path: requirements.txt
      - run: make coverage PYTHON=python
      - name: The figure
        run: echo "Lines and branches covered $(.venv/bin/coverage report --format=total) %" >> "$GITHUB_STEP_SUMMARY"
