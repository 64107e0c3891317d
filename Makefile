# `make help` prints the lines that begin with ##. CONTRIBUTING.md describes the other targets.

PYTHON ?= python3
BIN := .venv/bin
BACKENDS := .venv-backends/bin
DOCS := .venv-docs/bin
LOCK := .venv-lock/bin
# The first of these that is installed, unless you name one: make test-conda CONDA=mamba
CONDA := $(firstword $(foreach name,micromamba mamba conda,$(shell command -v $(name))) $(MAMBA_EXE) $(CONDA_EXE))
ENVS := $(CURDIR)/.venv-conda
MMPOSE := workflow/envs/mmpose.post-deploy.sh
RECORDING := data/demo_recording
PIP_INSTALL := -m pip --disable-pip-version-check install --quiet --no-compile
PIP := $(BIN)/python $(PIP_INSTALL) --constraint requirements.txt
# Follows an installation: what it prints is shown only if it fails.
QUIETLY = > $(@D)/install.log 2>&1 || { cat $(@D)/install.log; exit 1; }
WINDOWS := $(CURDIR)/.venv-windows
INSTALL_WINE := sh tests/apt_install.sh "wine ld" wine wine64 binutils
INSTALL_SLURM := sh tests/apt_install.sh "slurmctld slurmd munged slurmdbd mariadbd my_print_defaults sge_qmaster sge_execd qconf ip" \
	slurm-wlm munge slurmdbd mariadb-server-core mariadb-client-core gridengine-master gridengine-exec gridengine-client iproute2
INSTALL_GSTREAMER := sh tests/apt_install.sh /usr/share/doc/gir1.2-gst-rtsp-server-1.0 python3-gi \
	gir1.2-gst-rtsp-server-1.0 gstreamer1.0-plugins-base gstreamer1.0-plugins-good gstreamer1.0-plugins-bad
INSTALL_LATEX := sh tests/apt_install.sh "pdftotext /usr/share/doc/texlive-latex-recommended /usr/share/doc/lmodern" \
	texlive-latex-recommended lmodern poppler-utils
# the package with the server for the tests of S3 storage
S3_SERVER := moto[server]
# The tests with a mark, and only their files: collecting all takes half a minute.
MARKED = -m $(1) $(sort $(shell grep -rlw --include 'test_*.py' 'mark\.$(1)' tests))

# Some containers set it. Every process would compile its modules again: three seconds of a training are torch's.
unexport PYTHONDONTWRITEBYTECODE

# A step that has failed leaves no file by which it would count as done.
.DELETE_ON_ERROR:

.PHONY: demo gpu-report help coverage lint lint-systems format schema lock docs clean conda-environments release-environments
.PHONY: test test-slow test-snakemake test-journeys test-workstation test-cluster test-release
.PHONY: test-slurm test-backends test-conda test-hub test-browser test-gpu test-simulated-gpu test-s3
.PHONY: test-windows test-macos test-oldest test-newest test-thorough test-rtsp test-latex

## demo: renders clips, trains a model on them, and draws the timeline of a new recording
demo: .venv/run
	@$(BIN)/cocon run eval_demo model_demo
	@echo
	@echo "The model knows only rendered persons. Here it labels five new actions of 5 s:"
	@$(BIN)/cocon render --quiet --recording wave walk squat box jumping_jack --root $(RECORDING) > /dev/null
	@$(BIN)/cocon predict $(RECORDING)/recording.mp4 --model results/demo/model --timeline --threshold 0 --quiet \
		--output results/demo/timeline.html --output results/demo/timeline.csv > /dev/null
	@awk -F, '{ printf "%7s %7s  %-19s %s\n", $$2, $$3, $$4, $$5 }' results/demo/timeline.csv
	@echo "results/demo/timeline.html plays that video. To try the model yourself, type:"
	@echo "  . .venv/bin/activate"
	@echo "  cocon predict data/demo/videos/wave --model results/demo/model"

help:
	@awk -F ': ' '/^## / { printf "make %-13s %s\n", substr($$1, 4), $$2 }' Makefile
	@echo "Each installs what it needs. CONTRIBUTING.md describes all targets."

# Test files run in parallel, with one thread each. The ten slowest tests are listed.
PARALLEL := OMP_NUM_THREADS=1 $(BIN)/python -m pytest -n auto --maxprocesses 4 --dist loadfile \
	--no-loadscope-reorder --durations 10

## test: runs the quick tests of every package, and one small workflow
test: .venv/dev
	$(PARALLEL) --part=quick

## test-slow: runs the other tests that every change must pass
test-slow: .venv/dev
	$(PARALLEL) --part=slow

test-slurm: .venv/slurm
	@$(INSTALL_SLURM)
	$(BIN)/python -m pytest $(call MARKED,slurm)

test-backends: .venv-backends/ready
	$(BACKENDS)/python -m pytest $(call MARKED,backends)

# The first two run in the environments themselves: with the real Detectron2; on Python 3.14 with conda's PyAV.
IN_CONDA = PYTHONPATH="$(ENVS)/pytest" .venv-conda/$(1)/bin/python -m pytest -p no:cacheprovider
test-conda: .venv/dev conda-environments .venv-conda/ready
	@failed=0; set -x; \
	$(call IN_CONDA,backends) -m conda --confcutdir tests/view_extractors \
		tests/view_extractors/networks/test_detectron2.py tests/view_extractors/networks/test_folding.py || failed=1; \
	$(call IN_CONDA,cocon) tests/data/test_loader.py tests/video/test_decoder.py \
		tests/text/test_messages.py::test_worker_processes_show_as_much || failed=1; \
	$(BIN)/python -m pytest -m conda tests/conda || failed=1; \
	exit $$failed

test-hub: .venv/dev
	$(BIN)/python -m pytest $(call MARKED,hub)

test-browser: .venv/dev
	@sh tests/apt_install.sh "chromium firefox-esr /usr/share/doc/libavcodec-extra" chromium firefox-esr libavcodec-extra
	$(BIN)/python -m pytest $(call MARKED,browser)

test-rtsp: .venv/dev
	@$(INSTALL_GSTREAMER)
	COCON_TESTS_GSTREAMER=/usr/bin/python3 $(BIN)/python -m pytest $(call MARKED,rtsp)

test-latex: .venv/dev
	@$(INSTALL_LATEX)
	$(BIN)/python -m pytest $(call MARKED,latex)

## gpu-report: checks, measures and tests your GPU within ten minutes, and writes gpu-report.txt
gpu-report: .venv/dev
	@$(BIN)/python -m benchmarks.gpu_report

test-gpu: .venv/dev
	$(BIN)/python -m pytest -m gpu

test-simulated-gpu: .venv/dev .venv-conda/cpu-torch.txt
	PYTHONPATH="$(CURDIR)/tests/simulated_gpu:$(ENVS)/cpu-torch" $(BIN)/python -m pytest $(call MARKED,gpu) \
		-m 'gpu and not backends'

test-journeys: test-workstation test-cluster

test-workstation: .venv/dev .venv-conda/cpu-torch.txt .venv-conda/weights.txt
	$(BIN)/python -m pytest -m journey tests/journeys/test_workstation.py

test-cluster: .venv/slurm .venv-conda/cpu-torch.txt .venv-conda/weights.txt
	@$(INSTALL_SLURM)
	$(BIN)/python -m pytest -m journey tests/journeys/test_cluster.py

# Once from a wheel and without torch, and once with it from a clone as git for Windows makes one.
test-windows: .venv/dev .venv-windows/ready
	rm -rf "$(WINDOWS)/from-linux"
	COCON_CACHE="$(WINDOWS)/caché" $(BIN)/python -m tests.windows.commands "$(WINDOWS)/from-linux"
	sh tests/windows/under_wine.sh "$(WINDOWS)"

test-macos: .venv/dev
	$(BIN)/python -m pytest $(call MARKED,macos)

## test-release: runs all tests that .ci/run leaves out
test-release:
	@.ci/release

# Two installations into .venv, or two of apt-get, cannot run at once.
release-environments: .venv/s3 .venv/slurm .venv-conda/cpu-torch.txt .venv-conda/weights.txt
	@$(INSTALL_SLURM)
	@$(INSTALL_WINE)
	@$(INSTALL_GSTREAMER)
	@$(INSTALL_LATEX)

test-snakemake: .venv/dev
	@set -e; for version in '==9.10.0' '<10'; do \
		rm -rf .venv/other-snakemake; \
		$(BIN)/python $(PIP_INSTALL) --no-warn-conflicts --target .venv/other-snakemake "snakemake$$version"; \
		COCON_TESTS_SNAKEMAKE="$(CURDIR)/.venv/other-snakemake" \
			$(BIN)/python -m pytest tests/workflow/test_snakemake.py -k another_version; \
	done

test-thorough: .venv/slurm
	$(PARALLEL) -m 'thorough and not slurm'

test-oldest: .venv/dev .venv/oldest.txt
	COCON_TESTS_OLDEST="$(CURDIR)/.venv/oldest" $(BIN)/python -m pytest tests/test_oldest_packages.py

# The newest packages change from day to day, so they are installed each time.
WITH_NEWEST = PYTHONPATH="$(CURDIR)/.venv/newest" COCON_TESTS_NEWEST="$(CURDIR)/.venv/newest"
test-newest: .venv/dev .venv-lock/ready
	$(call INSTALL_BESIDE,newest,highest)
	$(WITH_NEWEST) $(PARALLEL) tests/inference/streams
	$(WITH_NEWEST) $(PARALLEL) --part=quick --ignore tests/inference/streams

# Shards on S3-compatible storage, against a local server.
test-s3: .venv/s3
	$(BIN)/python -m pytest $(call MARKED,s3)

# Of the tests of some folders: make coverage TESTS="tests/shards tests/losses"
coverage: .venv/dev
	@rm -rf .coverage
	$(PARALLEL) $(TESTS) --cov

## lint: checks the style, the types and the rules of the workflow
# One finding of Snakemake's linter is exempted by naming a container: that every rule should have an environment.
# Rules run the `cocon` that is installed beside Snakemake, since the Snakefile imports the same package.
lint: .venv/dev
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/snakefmt --check Snakefile workflow cocon/timelines/workflow cocon/inference/archive
	$(BIN)/snakemake --lint --config container=exempt

# The types as they are on Windows and on macOS.
lint-systems: .venv/dev
	$(BIN)/mypy --config-file .ci/mypy-systems.ini --platform win32 --cache-dir .mypy_cache/win32
	$(BIN)/mypy --config-file .ci/mypy-systems.ini --platform darwin --cache-dir .mypy_cache/darwin

## format: corrects what the linters can correct
format: .venv/dev
	$(BIN)/ruff check --fix .
	$(BIN)/ruff format .
	$(BIN)/snakefmt Snakefile workflow cocon/timelines/workflow cocon/inference/archive

schema: .venv/run
	$(BIN)/cocon schema --output workflow/schemas/config.schema.json --defaults config/config.default.yaml \
		--manual docs/configuration.md
	$(BIN)/python docs/commands.py

# Keeps every pin that still fits; newer versions: make lock UPGRADE=--upgrade, or UPGRADE='--upgrade-package av'.
# The same versions on every system, Python and GPU; torchvision alone needs another torch, with its own CUDA.
COMPILE = $(LOCK)/uv pip compile --quiet --universal --python $(LOCK)/python --no-annotate --no-emit-index-url \
	--no-emit-package setuptools --custom-compile-command 'make lock' $(UPGRADE)
SHARED := .venv-lock/shared.txt

lock: .venv-lock/ready
	$(COMPILE) pyproject.toml --extra all --extra dev --extra slurm --extra generic --output-file requirements.txt
	@grep -vE '^(torch|triton|nvidia-|cuda-)' requirements.txt > $(SHARED)
	$(COMPILE) pyproject.toml --extra all --extra torchvision --extra dev --extra slurm --extra generic --constraint $(SHARED) \
		--output-file .ci/requirements-backends.txt
	$(COMPILE) pyproject.toml --extra docs --constraint $(SHARED) --output-file .ci/requirements-docs.txt
	@echo '$(S3_SERVER)' > .venv-lock/server.in
	$(COMPILE) pyproject.toml .venv-lock/server.in --extra s3 --constraint $(SHARED) --output-file .ci/requirements-s3.txt

## docs: builds the manual as a site, in site/
# Fails on a link that leads nowhere, also to a heading. (With --quiet it would not: warnings are not counted then.)
docs: .venv-docs/ready
	$(DOCS)/mkdocs build --strict
	@echo "$(CURDIR)/site/index.html"

# What a run needs. The versions are pinned in requirements.txt.
.venv/run: pyproject.toml requirements.txt | .venv/created
	@echo "installing into .venv ..."
	@$(PIP) --editable '.[all]' $(QUIETLY)
	@touch $@

# What developing needs on top.
.venv/dev: pyproject.toml requirements.txt | .venv/created
	@echo "installing into .venv, tools for developers included ..."
	@$(PIP) --editable '.[all,dev]' $(QUIETLY)
	@touch $@ .venv/run

# The same, to send jobs to SLURM or another scheduler.
.venv/slurm: .venv/dev
	@echo "installing into .venv, Snakemake's executors for clusters ..."
	@$(PIP) --editable '.[all,dev,slurm,generic]'
	@touch $@

.venv/s3: .venv/dev .ci/requirements-s3.txt
	@$(PIP) --constraint .ci/requirements-s3.txt --editable '.[all,dev,s3,mlflow]' '$(S3_SERVER)'
	@touch $@

# The environments of the optional backends, next to each other: torchvision needs another torch than .venv
# has.
.venv-backends/ready: pyproject.toml .ci/requirements-backends.txt $(MMPOSE) | .venv-backends/created
	@echo "installing into .venv-backends, 6 GB ..."
	@$(BACKENDS)/python $(PIP_INSTALL) --constraint .ci/requirements-backends.txt \
		--editable '.[all,torchvision,dev]'
	@sh $(MMPOSE) $(BACKENDS)/python
	@touch $@

# Installs the packages of a resolution, $(2), into .venv/$(1), which then stands before .venv on the path.
# The torch of .venv stays, since another one would take 5 GB.
# Snakemake imports every plugin that it finds, so those of .venv need versions that fit as well.
define INSTALL_BESIDE
@rm -rf .venv/$(1)
$(LOCK)/uv pip compile --quiet --no-annotate --python $(BIN)/python --resolution $(2) \
	pyproject.toml --extra all --extra slurm --extra generic --extra s3 | grep -vE '^(torch|triton|nvidia-|cuda-|sympy)' > .venv/$(1).txt.part
$(LOCK)/uv pip install --quiet --python $(BIN)/python --no-deps --target .venv/$(1) --requirements .venv/$(1).txt.part
@mv .venv/$(1).txt.part .venv/$(1).txt
endef

.venv/oldest.txt: .venv-lock/ready pyproject.toml | .venv/dev
	$(call INSTALL_BESIDE,oldest,lowest-direct)

# Each conda environment is created again only if its file changes. They share the files of their packages.
.venv-conda/%: export CONDA_PKGS_DIRS := $(CURDIR)/.venv-conda/packages
# To pip, 0 means --no-compile: Python compiles the few modules that are imported.
.venv-conda/%: export PIP_NO_COMPILE := 0

conda-environments: .venv-conda/cocon.txt .venv-conda/weights.txt

.venv-conda/ready: .venv-conda/cocon.txt .venv-conda/pytest.txt pyproject.toml
	.venv-conda/cocon/bin/python $(PIP_INSTALL) --no-deps --editable .
	@touch $@

# Snakemake creates environments with conda itself, and micromamba has no `base` that could be active.
.venv-conda/base/.condarc:
	@test -n "$(CONDA)" || { echo "conda, mamba or micromamba is needed: install Miniforge or micromamba"; exit 1; }
	@rm -rf $(@D)
	$(CONDA) create --yes --quiet --prefix "$(ENVS)/base" --override-channels --channel conda-forge conda
	@printf 'channels: [conda-forge]\ndefault_channels: []\nchannel_priority: strict\n' > $@

.venv-conda/cocon.txt: environment.yml | .venv-conda/base/.condarc
	@rm -rf .venv-conda/cocon
	$(CONDA) env create --yes --quiet --prefix "$(ENVS)/cocon" --file environment.yml
	@.venv-conda/cocon/bin/python -m pip list > $@

# Detectron2 and MMPose in one environment: it tests the first, and makes the random weights of the journeys.
# Conda itself creates it, so that the journeys find its packages. Its `env create` would ask a mirror for a
# channel named nodefaults.
.venv-conda/backends.txt: workflow/envs/detectron2.yml $(MMPOSE) | .venv-conda/base/.condarc
	@rm -rf .venv-conda/backends
	@grep -v nodefaults $< > .venv-conda/backends.yml
	.venv-conda/base/bin/conda env create --yes --quiet --prefix "$(ENVS)/backends" --file .venv-conda/backends.yml > /dev/null
	@.venv-conda/backends/bin/python $(PIP_INSTALL) platformdirs pygments scipy
	@sh $(MMPOSE) .venv-conda/backends/bin/python
	@.venv-conda/backends/bin/python -m pip list > $@

.venv-conda/weights.txt: tests/conda/random_weights.py .venv-conda/backends.txt .venv-conda/pytest.txt
	@rm -rf .venv-conda/weights
	COCON_CACHE="$(ENVS)" PYTHONPATH="$(ENVS)/pytest" .venv-conda/backends/bin/python -m tests.conda.random_weights
	@ls .venv-conda/weights > $@

# The simulated GPU needs a CPU build of torch. If .venv has another one, it gets PyTorch's in this folder.
.venv-conda/cpu-torch.txt: requirements.txt | .venv/run
	@mkdir -p .venv-conda/cpu-torch
	@$(BIN)/python -c 'import sys, torch; sys.exit(bool(torch.version.cuda))' || $(PIP) --upgrade --no-deps \
		--target .venv-conda/cpu-torch --index-url https://download.pytorch.org/whl/cpu torch
	@touch $@

# pytest for the environments above, which stay as their files say
.venv-conda/pytest.txt: requirements.txt | .venv/run
	@$(PIP) --upgrade --target .venv-conda/pytest pytest pytest-timeout
	@touch $@

.venv-windows/ready: .venv-lock/ready requirements.txt tests/windows/install_wine.sh
	@test -n "$(CONDA)" || { echo "conda, mamba or micromamba is needed: install Miniforge or micromamba"; exit 1; }
	@$(INSTALL_WINE)
	@echo "installing into .venv-windows, 4 GB ..."
	@sh tests/windows/install_wine.sh "$(WINDOWS)" "$(CONDA)" $(LOCK)
	@touch $@

# mkdocs reads the sources of the project; it need not be installed.
.venv-docs/ready: .ci/requirements-docs.txt | .venv-docs/created
	@$(DOCS)/python $(PIP_INSTALL) --constraint .ci/requirements-docs.txt mkdocs-material 'mkdocstrings[python]' ruff
	@touch $@

.venv-lock/ready: | .venv-lock/created
	@$(LOCK)/python $(PIP_INSTALL) uv==0.13.9
	@touch $@

# A failed attempt leaves links to its Python, which `venv` would keep.
define CREATE_ENVIRONMENT
$(PYTHON) -c 'import sys; sys.exit(not (3, 11) <= sys.version_info < (3, 15))' \
	|| { echo "Python 3.11 to 3.14 is needed; try: make $(MAKECMDGOALS) PYTHON=python3.11"; exit 1; }; \
rm -f $(@D)/bin/python*; \
$(PYTHON) -m venv $(@D) || { \
	package=$$($(PYTHON) -c 'import sys; print(f"python3.{sys.version_info.minor}-venv")'); \
	echo "On Debian, Ubuntu and Colab, type 'sudo apt install $$package', and then this command again."; exit 1; }
endef

# The pip that comes with Python 3.11 takes five times as long to choose the packages.
.venv/created .venv-backends/created .venv-docs/created .venv-lock/created:
	@$(@D)/bin/python -m pip --version > /dev/null 2>&1 || { $(CREATE_ENVIRONMENT); }
	@$(@D)/bin/python $(PIP_INSTALL) pip==26.3.1 $(QUIETLY)
	@touch $@

## clean: deletes the data and the results of the demos, and nothing else
clean:
	rm -rf results/demo results/demo_large data/demo data/demo_large $(RECORDING)
