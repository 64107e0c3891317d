"""Helpers for reading files and for writing them atomically.

File names are bytes on Linux: names that are not UTF-8 are preserved in text files (surrogateescape).
"""

from cocon.files.atomic import (
    atomic_path,
    atomic_text,
    check_folder,
    check_output,
    full_disk_named,
    no_room,
    output_file,
    output_folder,
)
from cocon.files.hashes import fingerprint, sha256_of
from cocon.files.locks import file_lock
from cocon.files.spreadsheets import add_byte_order_mark, from_spreadsheet_cell, spreadsheet_cell
from cocon.files.text import read_json, write_csv, write_json, write_text
from cocon.files.videos import VIDEO_SUFFIXES, video_id, videos_below
from cocon.system import sync_folder

__all__ = [
    "VIDEO_SUFFIXES",
    "add_byte_order_mark",
    "atomic_path",
    "atomic_text",
    "check_folder",
    "check_output",
    "file_lock",
    "fingerprint",
    "from_spreadsheet_cell",
    "full_disk_named",
    "no_room",
    "output_file",
    "output_folder",
    "read_json",
    "sha256_of",
    "spreadsheet_cell",
    "sync_folder",
    "video_id",
    "videos_below",
    "write_csv",
    "write_json",
    "write_text",
]
