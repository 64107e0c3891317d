"""A message that advises ``--column`` is copied into the command line, and the events are then read."""

import json
import re
import shlex

import pytest

from cocon.cli import build_parser
from cocon.errors import DatasetError
from cocon.own.commands.arguments import columns_of
from tests.timelines.annotations.test_observers import TWICE, bouts
from tests.timelines.annotations.test_per_recording import tiers_of

ADVICE = re.compile(r"(?:--column \w+=(?:'[^']*'|[^\s;,)]*) ?)+")
SPEECH = [f"She looks at toy {n}." for n in "abcdef"]
CHOICES = [{"from_name": name, "value": {"choices": ["rear"]}} for name in ("what it does", "light")]
REMARKS = "".join(f"a,1,2,remark {n},rear\n" for n in range(60))
BORIS = "Observation id,Media file,Behavior,Start (s),Stop (s)\n"

#: file, content, the first options, and the events that the advice gives; NAME stands for the column "Mine"
CASES = {
    "two labels": ("t.csv", "video,start,end,Class Name,Action\na,1,2,rear,x", "", 1),
    "no label": ("t.csv", "video,start,end,Was (genau)\na,1,2,rear", "", 1),
    "no video": ("t.csv", "Notiz,Film,start,end,label\nx,a.mp4,1,2,rear\ny,gone.mp4,1,2,rear", "", 2),
    "no times": ("t.csv", "video,von,bis,label\na,1,2,rear\na,3,4,rear", "", 2),
    "no time": ("a.csv", "Mine,label\n1,rear\n2.5,rear", "", 2),
    "two starts": ("t.csv", "video,onset,begin,stop,label\na,1,1,2,rear", "", 1),
    "times and frames": ("t.csv", "video,onset,end_frame,label\na,1,50,rear", "", 1),
    "misspelt": ("t.csv", "video,start,end,label,Mine\na,1,2,x,rear", "--column label=Mien", 1),
    "remarks": ("t.csv", f"video,start,end,label,Mine\n{REMARKS}", "", 60),
    "seconds": ("a.csv", "rear,groom\n0,0\n1,0\n0,1\n0,0", "", 2),
    "clock": ("a.csv", "Zeit,rear\n" + "".join(f"{n / 4},{int(n > 8)}\n" for n in range(16)), "", 1),
    "counts": ("a.csv", "rear,licks\n" + "".join(f"{int(n > 8)},{n % 4}\n" for n in range(100)), "", 1),
    "cues": ("a.srt", "".join(f"1\n00:00:01,000 --> 00:00:02,000\n{s}\n\n" for s in SPEECH), "", 6),
    "speech": ("a.eaf", tiers_of(gaze=SPEECH), "", 6),
    "one value": ("a.eaf", tiers_of(nod=["seen"], shrug=["seen"]), "", 2),
    "no tier": ("a.eaf", tiers_of(head=["nod"]), "--column label=hands", 1),
    "choices": (
        "t.json",
        json.dumps([{"data": {"video": "a.mp4"}, "annotations": [{"result": CHOICES}]}]),
        "",
        1,
    ),
    "unknown observer": ("t.csv", TWICE.lower().format("Wer war es"), "", 1),
    "other observer": ("t.csv", TWICE.format("rater"), "", 2),
    "no such observer": ("t.csv", TWICE.format("rater"), "--column reference=Cy", 1),
    "no observer": ("t.csv", "video,start,end,label\na,1,2,rear", "--column reference=Cy", 1),
    "handover": (
        "t.csv",
        f"video,start,end,label,rater\n{bouts('A', range(20))}{bouts('B', range(19, 39))}",
        "",
        20,
    ),
    "observations": ("t.csv", f"{BORIS}one,a.mp4,rear,1,2\ntwo,a.mp4,rear,1.5,3", "", 1),
}


def typed(options):
    return columns_of(build_parser("predict").parse_args(["predict", *shlex.split(options)]))


@pytest.mark.parametrize("case", CASES)
def test_the_advised_option_reads_the_events(read, caplog, case):
    name, text, before, count = CASES[case]
    try:
        read(name, text, **typed(before))
        message = caplog.text
    except DatasetError as error:
        message = error.hint
    advised = ADVICE.search(message)[0].replace("NAME", "Mine")
    events = read(name, **typed(f"{before} {advised}" if message.startswith("add") else advised))
    assert sum(bool(event[3]) for event in events) == count
    assert events[0][0].endswith(".mp4")
