#!/bin/sh
# under_wine.sh FOLDER: installs the tracked files into the environments of install_wine.sh, and runs the tests in each.
set -eu
folder=$1
wine="$(dirname "$0")/wine"
rm -rf "$folder/source" "$folder/clone" "$folder/wheel"
mkdir "$folder/source"
git ls-files -z | tar --null --files-from - --create | tar --extract --directory "$folder/source"

# What pip gets from a git URL on Windows: text files in the place of symbolic links.
git -C "$folder/source" init --quiet
git -C "$folder/source" add --all
git -C "$folder/source" -c core.symlinks=false -c core.autocrlf=true checkout-index --all --prefix "$folder/clone/"
.venv/bin/python -m pip --disable-pip-version-check wheel --quiet --no-deps --wheel-dir "$folder/wheel" "$folder/source"

# The cache has an accent, as the folders of many users have.
export COCON_CACHE="Z:$folder/caché" COCON_TESTS_FROM_LINUX="Z:$folder/user" PIP_CONFIG_FILE=nul PIP_FIND_LINKS=
install_and_test() {
    python="$folder/$1/Scripts/python.exe"
    rm -rf "$folder/user"
    cp -a "$folder/from-linux" "$folder/user"
    "$wine" "$folder" "$python" -m pip --disable-pip-version-check install --quiet --no-index --no-build-isolation \
        --no-deps --force-reinstall "Z:$2"
    "$wine" "$folder" "$python" -m pytest -p no:cacheprovider --confcutdir tests/windows -m windows -k "$3" tests/windows
}
install_and_test light "$(ls "$folder"/wheel/*.whl)" "not earlier"
install_and_test full "$folder/clone" "earlier or labels or wsl"
