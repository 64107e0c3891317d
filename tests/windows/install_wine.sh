#!/bin/sh
# install_wine.sh FOLDER CONDA BIN: a Python for Windows from conda-forge, and two virtual environments of it with the
# pinned wheels: `light` has the extra predict, and `full` also torch. BIN is a folder with uv and a Python.
set -eu
folder=$1 conda=$2 bin=$3
wine="$(dirname "$0")/wine"
rm -rf "$folder"
CONDA_SUBDIR=win-64 "$conda" create --yes --quiet --prefix "$folder/python" --override-channels --channel conda-forge \
    python=3.11 > /dev/null
rm -rf "$folder/python/lib" "$folder/python/bin" # laid out for Linux, and lib would hide Lib
"$wine" "$folder" winecfg -v win10

# Extensions in Rust, such as pydantic's, ask for ProcessPrng. Wine 8 has that function only under an older name.
library="$folder/prefix/drive_c/windows/system32/bcryptprimitives.dll"
if [ ! -e "$library" ]; then
    printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' > "$folder/forward.def"
    ld -m i386pep --shared -e 0 "$folder/forward.def" -o "$library"
fi

environment() {
    name=$1
    shift
    "$wine" "$folder" python.exe -m venv --without-pip "Z:$folder/$name"
    "$bin/uv" pip install --quiet --python "$bin/python" --python-platform windows --python-version 3.11 \
        --target "$folder/$name/Lib/site-packages" --constraint requirements.txt --requirements pyproject.toml "$@" \
        pip setuptools pytest pytest-timeout
}
environment light --extra predict
environment full --extra predict --extra published
