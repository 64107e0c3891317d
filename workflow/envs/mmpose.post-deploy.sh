#!/bin/sh
# Installs MMPose beside torch and torchvision: for the Python that is given, or else in the active conda environment.
# Without dependencies: those that the packages declare would bring a second OpenCV and need a compiler.
set -eu
# A plain `python` may be that of the user's venv, which stays ahead of a conda environment on the path.
python=${1:-${CONDA_PREFIX:+$CONDA_PREFIX/bin/}python}
# These settings of pip would refuse a conda environment, or install elsewhere.
export PIP_REQUIRE_VIRTUALENV=0 PIP_USER=0
unset PIP_PREFIX PIP_TARGET
exec "$python" -I -m pip --disable-pip-version-check install --quiet --no-compile --no-deps \
    mmcv-lite==2.1.0 mmdet==3.3.0 mmengine==0.10.7 mmpose==1.3.2 \
    addict==2.4.0 contourpy==1.3.3 cycler==0.12.1 fonttools==4.68.0 kiwisolver==1.5.1 \
    markdown-it-py==4.4.0 matplotlib==3.11.2 mdurl==0.1.2 munkres==3.0.0 pycocotools==2.0.11 \
    pyparsing==3.3.3 python-dateutil==2.9.0.post0 rich==15.0.0 shapely==2.2.0 six==1.17.0 termcolor==3.3.0 \
    terminaltables==3.1.10 yapf==0.43.0
