"""Runs its arguments as Python would: ``-c CODE``, ``-m MODULE`` or a script; see tests/warm.py."""

import runpy
import sys

if __name__ == "__main__":
    how, *arguments = sys.argv[1:]
    sys.argv = arguments if how in ("-c", "-m") else [how, *arguments]
    if how == "-c":
        exec(arguments[0], globals())
    elif how == "-m":
        runpy.run_module(arguments[0], run_name="__main__", alter_sys=True)
    else:
        runpy.run_path(how, run_name="__main__")
