"""Helpers that check files while they are read, and report any fault in one sentence.

Results of the workflow are written atomically and trusted once their checksum is right. Networks travel
between people, so their shapes and types are checked, too.
"""

import contextlib
import functools
import hashlib
import json
import math
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

import numpy as np
from pydantic import TypeAdapter, ValidationError

from cocon.errors import CoConError, DatasetError

CHECKSUM = "sha256"
"""Name of the array, or of the entry of the metadata, that holds a file's :func:`checksum`."""

_LARGEST_NUMBER = 1e300  # an integer of JSON can be larger than any float
_LONGEST_REASON = 200
_SHOWN_FAULTS = 3
T = TypeVar("T")


@contextlib.contextmanager
def reading(path: Path, what: str, error: type[CoConError], *, missing: str, damaged: str) -> Iterator[None]:
    """Convert any error while a file is read and checked to an error for users.

    An error of the project passes unchanged. A file that cannot be read (no permission, a folder, a broken
    disk) is never reported as damaged, so that users do not delete it.

    Args:
        path: the file.
        what: the expected kind of file, such as ``file of features``. It may be empty.
        error: the exception class to raise.
        missing: the hint to give if the file does not exist.
        damaged: the hint to give if its content is invalid.
    """
    verdict = f"is not a {what}" if what else "cannot be read"
    try:
        yield
    except CoConError:
        raise
    except FileNotFoundError as fault:
        raise error(f"there is no {what or 'file'} {path}", missing) from fault
    except Exception as fault:
        if isinstance(fault, OSError) and fault.errno:
            hint = "make sure that it is a file, and that you may read it"
            raise error(f"{path} cannot be read: {fault.strerror or fault}", hint) from fault
        raise error(f"{path} {verdict} ({in_short(fault)})", damaged) from fault


def in_short(fault: Exception) -> str:
    """Describe an exception in one short line."""
    if isinstance(fault, ValidationError):
        problems = []
        for entry in fault.errors(include_url=False, include_input=False)[:_SHOWN_FAULTS]:
            location = ".".join(map(str, entry["loc"]))
            problems.append(f"{location}: {entry['msg']}" if location else entry["msg"])
        return "; ".join(problems)[:_LONGEST_REASON]
    if isinstance(fault, MemoryError):
        return "it claims to need more memory than there is"
    if isinstance(fault, RecursionError):
        return "it is nested too deeply"
    if isinstance(fault, KeyError):
        return f"it has no entry {str(fault)[:_LONGEST_REASON]}"
    return (" ".join(str(fault).split()) or type(fault).__name__)[:_LONGEST_REASON]


def checksum(text: str, parts: Iterable[tuple[str, str, Sequence[int], Any]]) -> str:
    """Return the hexadecimal sha256 of a text and some arrays.

    Args:
        text: the string entries, which are not arrays.
        parts: name, type, shape and bytes (C-contiguous, one-dimensional) of each array.
    """
    digest = hashlib.sha256(text.encode("utf-8", "surrogatepass"))
    for name, dtype, shape, content in parts:
        digest.update(json.dumps([name, dtype, list(shape)]).encode())
        digest.update(content)
    return digest.hexdigest()


def checksum_of_arrays(arrays: Mapping[str, np.ndarray]) -> str:
    """Return the :func:`checksum` of named arrays, ignoring the array that stores the checksum."""
    named = ((name, arrays[name]) for name in sorted(arrays) if name != CHECKSUM)
    return checksum("", ((name, array.dtype.str, array.shape, array.tobytes()) for name, array in named))


def parse_object(text: str | bytes) -> dict[str, Any]:
    """Parse a text that must hold a JSON object.

    Raises:
        ValueError: the text is no JSON, something else than an object, or has a number that is not finite.
        RecursionError: it is nested too deeply.
    """
    document = json.loads(text, parse_constant=_finite, parse_float=_finite)
    if not isinstance(document, dict):
        raise ValueError(f"a {type(document).__name__} instead of a JSON object")
    return document


def _finite(text: str) -> float:
    value = float(text)
    if not math.isfinite(value):
        raise ValueError(f"{text} is not a finite number")
    return value


def read_object(path: Path) -> dict[str, Any]:
    """Read a file that must hold a JSON object. Call this within :func:`reading`."""
    return parse_object(Path(path).read_text(encoding="utf-8", errors="surrogateescape"))


def as_type(kind: type[T], value: Any) -> T:
    """Validate ``value`` against the type ``kind``, such as a data class, and return it as that type.

    Raises:
        ValueError: the value does not fit the type.
    """
    checked: T = _adapter(kind).validate_python(value)
    return checked


#: Adapters are cached, because building one takes far longer than using it.
_adapter: Callable[[Any], TypeAdapter[Any]] = functools.cache(TypeAdapter)


def number(value: Any, low: float = -math.inf, high: float = math.inf) -> float:
    """Return ``value`` as a float, after checking that it is a finite number within [low, high].

    Raises:
        ValueError: it is not a number, or is out of range.
    """
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if not is_number or not low <= value <= high or not abs(value) <= _LARGEST_NUMBER:
        raise ValueError(f"{str(value)[:40]!r} is not a number from {low:g} to {high:g}")
    return float(value)


def read_npz(path: Path) -> dict[str, np.ndarray]:
    """Read all arrays of an ``.npz`` file. Call this within :func:`reading`.

    The checksums of the zip format are verified, and so is the array ``sha256`` if the file has one.

    Raises:
        BadZipFile, OSError, ValueError: it is damaged, something else, or has arrays of objects.
    """
    with Path(path).open("rb") as handle, np.lib.npyio.NpzFile(handle, allow_pickle=False) as file:
        arrays = dict(file)
    arrays.pop("allow_pickle", None)  # before 2.2, NumPy stores this option of savez as one more array
    if CHECKSUM in arrays and str(arrays[CHECKSUM]) != checksum_of_arrays(arrays):
        raise ValueError("its checksum is wrong")
    return arrays


def check_zip_sums(path: Path) -> None:
    """Raise BadZipFile for a corrupted file of ``torch.save``; torch reads a changed byte as a weight."""
    with zipfile.ZipFile(path) as file:
        has_sums = any(member.CRC for member in file.infolist())  # torch can be told to leave them out
        if has_sums and (damaged := file.testzip()):
            raise zipfile.BadZipFile(f"the checksum of {damaged} is wrong")


def check_finite(what: str, ids: Sequence[str], values_ND: np.ndarray, hint: str) -> None:
    """Check that the values of all videos are finite.

    Args:
        what: names the values in the message, such as "the features of the view rgb".
        ids: the video of each row.
        values_ND: a row, or a number, per video.
        hint: tells the user how to fix the error.

    Raises:
        DatasetError: a video has NaN or infinity among its values.
    """
    bad_N = ~np.isfinite(values_ND).all(axis=tuple(range(1, values_ND.ndim)))
    if bad_N.any():
        count = f"{int(bad_N.sum())} of {len(ids)} videos, for example '{ids[int(bad_N.argmax())]}'"
        raise DatasetError(f"{what} are not finite numbers for {count}", hint)
