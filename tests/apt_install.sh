#!/bin/sh
# apt_install.sh "COMMAND..." PACKAGE...: installs Debian's packages unless the commands exist. Nothing is started.
# For a package without a command, name one of its folders.
# It needs apt-get and root. Where it cannot install, the tests that need the commands are skipped and say why.
commands=$1
shift
missing=
for name in $commands; do
    command -v "$name" > /dev/null || [ -d "$name" ] || missing=$name
done
[ -n "$missing" ] || exit 0
if [ "$(id -u)" != 0 ] || ! command -v apt-get > /dev/null; then
    echo "$missing is not installed: as root on Debian, apt-get install $*" >&2
elif ! { apt-get update -qq && DEBIAN_FRONTEND=noninteractive \
    apt-get install -qq --yes --no-install-recommends "$@" > /dev/null; }; then
    echo "apt-get could not install $*: the tests are skipped" >&2
fi
