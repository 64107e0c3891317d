"""The formats with one file for each recording: a row per frame, subtitles, and ELAN."""

from math import inf

import pytest

from cocon.errors import DatasetError
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.elan import write_elan


def frames(header, row, numbers=range(100)):
    return "\n".join([header, *(",".join(map(str, row(number))) for number in numbers)])


def test_runs_of_ones_are_events_and_the_rest_was_not_watched(read):
    def row(n):
        return n, int(n < 10), -1 if 40 <= n < 45 else int(10 <= n < 25), int(20 <= n < 30)

    assert read("a_labels.csv", frames(",background,groom,rear", row, range(50))) == [
        ("a.mp4", 0.4, 1, "groom"),
        ("a.mp4", 0.8, 1.2, "rear"),
        ("a.mp4", 1.6, 1.8, ""),
        ("a.mp4", 2, inf, ""),
    ]


def test_behaviours_are_the_columns_behind_the_measurements(read):
    text = frames(
        ",nose_p,nose_x,Low_prob_detections_0.1,Nest Animal_1 facing,attack",
        lambda n: (n, 1, n / 3, n % 2, n % 2, int(n >= 75)),
    )
    assert read("b.csv", text) == [("b.mp4", 3, 4, "attack")]


def test_frames_that_the_table_leaves_out_were_not_watched(read):
    text = frames("frame,groom", lambda n: (n, 1), [*range(10, 25), *range(50, 100)])
    assert [event[1:] for event in read("a.csv", text)] == [
        (0, 0.4, ""),
        (0.4, 1, "groom"),
        (1, 2, ""),
        (2, 4, "groom"),
    ]


@pytest.mark.parametrize(
    "text",
    [
        frames("groom", lambda n: [int(25 <= n < 50)]),
        frames("Frame,groom", lambda n: (n + 1, 25 <= n < 50)),
        frames("time,groom", lambda n: (n / 2, float(2 <= n < 4)), range(8)),
        frames("groom,Notes", lambda n: (int(25 <= n < 50), "checked")),
        frames("Time (ms),groom", lambda n: (n * 500, int(2 <= n < 4)), range(8)),
        frames("t,groom", lambda n: (f"0:0{n}", "x" * (n == 1)), range(4)),
        frames("groom,rear", lambda n: ("1" * (25 <= n < 50), "")) + "\n",
        frames("Time,Behaviour", lambda n: (n / 5, "groom" * (5 <= n < 10)), range(20)),
        frames("Time,Posture", lambda n: (n / 5, "groom" * (5 <= n < 10)), range(20)),
        frames("video,frame,label", lambda n: ("a", n, "groom" if 25 <= n < 50 else "none")),
        frames("behaviour", lambda n: ["groom" * (25 <= n < 50)]) + "\n",
    ],
    ids=[
        "no counter",
        "from 1",
        "times",
        "notes",
        "ms",
        "marks",
        "empty rows",
        "names",
        "any column",
        "videos",
        "lines",
    ],
)
def test_rows_are_counted_in_several_ways(read, text):
    assert read("a.csv", text) == [("a.mp4", 1, 2, "groom")]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (frames("groom", lambda n: [0], range(120)), "line 121: this is frame 120, but a.mp4 has 100"),
        (frames("groom,rear", lambda n: (11 * (n == 70), 0)), "line 72: '11' in the column 'groom'"),
        (frames("groom,rear", lambda n: (0, n / 100)), "line 3: '0.01' in the column 'rear'"),
        (frames("frame,rear", lambda n: (n % 50, 0)), "line 52: '0' is not a frame or time after"),
        (frames("frame,sit,peck,run", lambda n: (n, n % 2, n % 3, 0)), "'2' in the column 'peck'"),
        (frames("frame,peck,run", lambda n: (n, n % 3, 0)), "'2' in the column 'peck'"),
        (frames("Zeit,run", lambda n: (n / 2, 0), range(12)), "--column start=Zeit"),
        (frames("run", lambda n: [n % 2], range(4)), "--column unit=s"),
        (frames("sit,run", lambda n: (n % 2, 0 if n else "?")), "line 2: '.' in the column 'run'"),
    ],
    ids=range(9),
)
def test_faults_of_a_table_of_frames_name_their_line(read, text, message):
    with pytest.raises(DatasetError, match=message):
        read("a.csv", text)


def test_time_without_a_row_was_not_watched_and_the_last_row_ends_with_the_video(read):
    text = frames("time,groom", lambda n: (n / 4, 1), [*range(2, 7), *range(11, 17)])
    assert [event[1:] for event in read("a_No focal subject.csv", text)] == [
        (0, 0.5, ""),
        (0.5, 1.75, "groom"),
        (1.75, 2.75, ""),
        (2.75, 4, "groom"),
    ]
    assert read("a.csv", "time,groom\n0,0\n1.9,0\n3.8,1") == [("a.mp4", 3.8, 4, "groom")]


def test_columns_of_a_table_of_frames_can_be_named(read):
    text = frames("Zeit,who,groom,speed", lambda n: (n, "m1", int(n == 1), n * 7), range(4))
    assert read("a.csv", text, start="Zeit", label="groom") == [("a.mp4", 1, 2, "groom")]


def test_cues_are_events(read):
    vtt = (
        "WEBVTT - cage\n\nNOTE by Anna\nin May\n\nfirst\n00:01.000 --> 00:02.500 line:0\n<v m1>eat &amp;\n"
        "drink</v>\n\n00:00:02.000 --> 00:00:03.000\nrear\n"
    )
    srt = "1\r\n00:00:01,000 --> 00:00:02,500\r\n<i>eat & drink</i>\r\n2\r\n0:02,000 --> 0:03,000\r\nrear"
    expected = [("a.mp4", 1, 2.5, "eat & drink"), ("a.mp4", 2, 3, "rear")]
    assert read("a.en.vtt", vtt) == read("a.mp4.srt", srt) == expected
    with pytest.raises(DatasetError, match="is empty"):
        read("b.srt", "")
    assert read("b.srt", "0:01 --> 0:02\nNot\xa0annotated\n\n0:02 --> 0:03\nNone of the classes") == [
        ("b.mp4", 1, 2, ""),
        ("b.mp4", 2, 3, NONE),
    ]
    assert read("b.vtt", "WEBVTT\n") == [("b.mp4", 0, inf, NONE)]


@pytest.mark.parametrize(
    ("cue", "message"),
    [
        ("00:01.000 -> 00:02.000\nrear", "line 3: 'rear' has no times"),
        ("00:01.000 --> later\nrear", "line 3: 'later' is not a time"),
        ("00:01.000 --> 00:02.000", "line 3: the cue has no text"),
    ],
)
def test_faults_of_subtitles_name_their_line(read, cue, message):
    with pytest.raises(DatasetError, match=message):
        read("a.vtt", f"WEBVTT\n\n{cue}")


def eaf(tiers, media='MEDIA_URL="file:///C:/lab/day%202/c.mp4" MIME_TYPE="video/mp4" TIME_ORIGIN="500"'):
    slots = "".join(f'<TIME_SLOT TIME_SLOT_ID="t{n}" TIME_VALUE="{n}000"/>' for n in range(4))
    body = "".join(f'<TIER TIER_ID="{name}">\n{"".join(each)}</TIER>' for name, each in tiers.items())
    return (
        '<ANNOTATION_DOCUMENT><HEADER><MEDIA_DESCRIPTOR MEDIA_URL="file:///c.wav" MIME_TYPE="audio/x-wav"/>'
        f'<MEDIA_DESCRIPTOR {media}/></HEADER><TIME_ORDER>{slots}<TIME_SLOT TIME_SLOT_ID="open"/>'
        f"</TIME_ORDER>{body}</ANNOTATION_DOCUMENT>"
    )


def annotation(own, value, *links):
    tag = "ALIGNABLE_ANNOTATION" if len(links) == 2 else "REF_ANNOTATION"
    keys = ("TIME_SLOT_REF1", "TIME_SLOT_REF2") if len(links) == 2 else ("ANNOTATION_REF",)
    attributes = " ".join(f'{key}="{link}"' for key, link in zip(keys, links, strict=True))
    inner = f"<ANNOTATION_VALUE>{value}</ANNOTATION_VALUE>"
    return f'<ANNOTATION><{tag} ANNOTATION_ID="{own}" {attributes}>{inner}</{tag}></ANNOTATION>\n'


def test_all_tiers_of_elan_are_read_from_the_time_origin_on(read):
    tiers = {
        "kind": [annotation("a0", "sniff", "a1")],
        "bouts": [annotation("a1", "", "t0", "t1")],
        "rear": [annotation("a2", "", "t1", "t2"), annotation("a3", "x", "t2", "t3")],
        "phases": [annotation("a4", "up", "t1", "open"), annotation("a5", "down", "open", "t2")],
        "Comments": [annotation("a6", "hard to see", "a2")],
    }
    assert read("any name.eaf", eaf(tiers)) == [
        ("day 2/c.mp4", 0.5, 1.5, "sniff"),
        ("day 2/c.mp4", 1.5, 2, "up"),
        ("day 2/c.mp4", 1.5, 2.5, "rear"),
        ("day 2/c.mp4", 2, 2.5, "down"),
        ("day 2/c.mp4", 2.5, 3.5, "rear"),
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (eaf({"rear": [annotation("a1", "", "t1", "open")]}), "line 2: the annotation has no times"),
        (eaf({"rear": [annotation("a1", "up", "a1")]}), "line 2: the annotation has no times"),
        (eaf({})[:-5], "line 1: not well-formed XML"),
        ('<!DOCTYPE a [<!ENTITY b "c">]>' + eaf({}), "entities are not expanded"),
        ("<a>" * 65 + "</a>" * 65, "nested more than 64 levels"),
        ("<html/>", "is not an ELAN file"),
    ],
    ids=range(6),
)
def test_faults_of_elan_files(read, text, message):
    with pytest.raises(DatasetError, match=message):
        read("a.eaf", text)


def test_a_timeline_for_elan_is_corrected_and_read_again(read, tmp_path, videos):
    segments = [(0, 0.5, None, 1), (0.5, 2, "<eat> & 飲む", 0.9), (1, 3, "rear", 0.6), (3, 4, "", 0)]
    path = tmp_path / "timeline.eaf"
    write_elan(path, videos / "day 2" / "c.mp4", segments, ["jump", "rear"])
    text = path.read_text()
    assert read(path.name, text + "\n") == [("day 2/c.mp4", *segment[:3]) for segment in segments[1:]]
    assert 'TIER_ID="jump"' in text
    assert ">0.60<" in text
    corrected = text.replace('"1000"', '"1250"').replace(">rear<", ">jump<")
    assert read(path.name, corrected)[1] == ("day 2/c.mp4", 1.25, 3, "jump")
    write_elan(path, videos / "a.mp4", segments[:1])
    assert read(path.name, path.read_text() + "\n") == [("a.mp4", 0, inf, NONE)]


def tiers_of(**values):
    """Each value of a tier lasts from 0.5 to 1.5 s, the next one second more."""
    return eaf(
        {
            tier: [
                annotation(f"{tier}{n}", value, f"t{n % 3}", f"t{n % 3 + 1}") for n, value in enumerate(own)
            ]
            for tier, own in values.items()
        }
    )


def labels(events):
    return sorted(event[3] for event in events)


def test_speech_is_no_behaviour(read, caplog):
    said = [f"Could you pass piece {number}?" for number in range(9)]
    assert labels(read("a.eaf", tiers_of(Anna=said, hands=["point"]))) == ["point"]
    assert "the values of 'Anna' seem to be speech" in caplog.text
    with pytest.raises(DatasetError, match="--column label=Anna"):
        read("a.eaf", tiers_of(Anna=said))
    assert labels(read("a.eaf", label="Anna")) == said


def test_tiers_with_one_value(read):
    read("marks/a.eaf", tiers_of(nod=["1"], shrug=[]))
    read("marks/b.eaf", tiers_of(nod=[], shrug=["1"]))
    assert labels(read("marks")) == ["nod", "shrug"]
    assert labels(read("a.eaf", tiers_of(mouse1=["groom"], mouse2=["", "groom"]))) == [
        "groom",
        "groom",
        "mouse2",
    ]
    with pytest.raises(DatasetError, match=r"(?s)'nod', 'shrug' have only the value 'seen'.*label=tier"):
        read("a.eaf", tiers_of(nod=["seen"], shrug=["seen"]))
    assert labels(read("a.eaf", label="tier")) == ["nod", "shrug"]


def test_the_tiers_of_two_coders_are_not_added_up(read):
    assert sorted(labels(read("a.eaf", tiers_of(coder1=["nod", "bow"], coder2=["nod"])))) == ["bow", "nod"]
    assert labels(read("a.eaf", label="coder2")) == ["nod"]


def test_the_annotators_of_named_tiers_are_observers(read):
    for name, values in {"Ann": ["nod", "bow"], "Ben": ["nod"]}.items():
        read(f"both/{name}.eaf", tiers_of(head=values).replace("<TIER ", f'<TIER ANNOTATOR="{name}" '))
    assert labels(read("both", label="head", reference="Ann")) == ["bow", "nod"]
    assert labels(read("both", label="head", reference="Ben")) == ["nod"]


def test_named_tiers_are_all_read_unless_their_annotators_mark_the_same(read):
    text = tiers_of(head=["nod"], hands=["wave"])
    for tier, name in {"head": "Ann", "hands": "Ben"}.items():
        text = text.replace(f'TIER_ID="{tier}"', f'TIER_ID="{tier}" ANNOTATOR="{name}"')
    assert labels(read("a.eaf", text, label=["head", "hands"])) == ["nod", "wave"]
    text = tiers_of(observer=["nod", "bow"], decoder=["nod", "nod"])
    assert labels(read("a.eaf", text, label=["observer", "decoder"])) == ["bow", "nod", "nod"]


def test_a_symbolic_subdivision_shares_its_parent(read):
    second = annotation("a2", "grasp", "a0").replace(
        "ANNOTATION_REF", 'PREVIOUS_ANNOTATION="a1" ANNOTATION_REF'
    )
    tiers = {"bouts": [annotation("a0", "", "t0", "t2")], "phases": [second, annotation("a1", "reach", "a0")]}
    assert [event[1:] for event in read("a.eaf", eaf(tiers))] == [(0.5, 1.5, "reach"), (1.5, 2.5, "grasp")]


@pytest.mark.parametrize(
    "text",
    [
        "hands\t\t1.000\t2.500\t1.500\tpoint",
        "hands\tAnna\t00:00:01.000\t1.0\t00:00:02.500\t2.5\t00:00:01.500\t1.5\tpoint",
        "point\t1000\t2500\t1500\t\nnotes\t0\t500\t500\tdark",
        "hands\t\t1.000\t2.500\tpoint\ta.eaf",
        "Begin Time - msec\tEnd Time - msec\thands\thead\n1000\t2500\tpoint\t",
    ],
    ids=range(5),
)
def test_the_tab_delimited_text_of_elan(read, text):
    assert read("all.txt" if ".eaf" in text else "a.txt", text) == [("a.mp4", 1, 2.5, "point")]


@pytest.mark.parametrize("order", [(0, 1, 2, 3), (0, 3, 1, 2), (2, 3)])
def test_feature_subsets_of_simba_are_no_behaviours_wherever_they_stand(read, order):
    rows = [("Nose_x", "to nest (mm)_FEATURE_SUBSET", "in nest (Boolean)_FEATURE_SUBSET", "Nurse")]
    rows += [(n + 0.5, n + 2.5, int(n < 60), int(25 <= n < 50)) for n in range(100)]
    text = "\n".join(",".join(str(row[column]) for column in order) for row in rows)
    assert read("a.csv", text) == [("a.mp4", 1, 2, "Nurse")]
