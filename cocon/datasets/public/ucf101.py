"""UCF101 (Soomro, Zamir and Shah 2012): 13,320 videos, 101 classes, 3 official splits."""

import re
from itertools import product

from cocon.config.schema import Ucf101Dataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.datasets.public.local_copy import folder_of_lists, locate, splits_with_lists
from cocon.datasets.published import Archive, Download, Extent, Official, Part, Source
from cocon.errors import DatasetError
from cocon.files import VIDEO_SUFFIXES
from cocon.files.download import Pin
from cocon.text.lists import read_list

SPLITS = ("1", "2", "3")
_ROLES = (TRAIN, TEST)
_ADVICE = (
    "get them with `cocon run get_{name}` (7 GB), or put your UCF101.rar into {archives} first, "
    "or the videos anywhere below {videos}"
)
_COUNT = 13_320
_CLASSES = """
    ApplyEyeMakeup ApplyLipstick Archery BabyCrawling BalanceBeam BandMarching BaseballPitch Basketball
    BasketballDunk BenchPress Biking Billiards BlowDryHair BlowingCandles BodyWeightSquats Bowling
    BoxingPunchingBag BoxingSpeedBag BreastStroke BrushingTeeth CleanAndJerk CliffDiving CricketBowling
    CricketShot CuttingInKitchen Diving Drumming Fencing FieldHockeyPenalty FloorGymnastics FrisbeeCatch
    FrontCrawl GolfSwing Haircut Hammering HammerThrow HandstandPushups HandstandWalking HeadMassage
    HighJump HorseRace HorseRiding HulaHoop IceDancing JavelinThrow JugglingBalls JumpingJack JumpRope
    Kayaking Knitting LongJump Lunges MilitaryParade Mixing MoppingFloor Nunchucks ParallelBars PizzaTossing
    PlayingCello PlayingDaf PlayingDhol PlayingFlute PlayingGuitar PlayingPiano PlayingSitar PlayingTabla
    PlayingViolin PoleVault PommelHorse PullUps Punch PushUps Rafting RockClimbingIndoor RopeClimbing Rowing
    SalsaSpin ShavingBeard Shotput SkateBoarding Skiing Skijet SkyDiving SoccerJuggling SoccerPenalty
    StillRings SumoWrestling Surfing Swing TableTennisShot TaiChi TennisSwing ThrowDiscus TrampolineJumping
    Typing UnevenBars VolleyballSpiking WalkingWithDog WallPushups WritingOnBoard YoYo
"""
_OFFICIAL = Official(
    videos=_COUNT,
    classes=101,
    class_names=frozenset(_CLASSES.split()),
    splits={"1": (9537, 3783), "2": (9586, 3734), "3": (9624, 3696)},
    extent=Extent(_COUNT, 2_500_000, (240, 320), "mpeg4", fps=25.0),
)
_LIST_NAME = re.compile(r"classInd\.txt|(train|test)list0[123]\.txt")
_CRCV = "https://www.crcv.ucf.edu"
_COPY = "https://huggingface.co/datasets/quchenyuan/UCF101-ZIP/resolve/main"
_ZIP = "UCF101TrainTestSplits-RecognitionTask.zip"
# Sizes and hashes: those that torchvision and TensorFlow Datasets check, and the server's own Content-Length.
_LISTS = Archive(
    _ZIP,
    (
        f"{_CRCV}/data/UCF101/{_ZIP}",
        f"{_CRCV}/wp-content/uploads/2019/03/{_ZIP}",
        f"http://crcv.ucf.edu/data/UCF101/{_ZIP}",
        f"{_COPY}/{_ZIP}",
    ),
    Pin(113_943, "5c0d1a53b8ed364a2ac830a73f405e51bece7d98ce1254fd19ed4a36b224bd27"),
)
#: The authors' rar, the THUMOS challenge's zip with all videos in one folder, and a third party's zip.
_VIDEOS: Part = (
    Archive(
        "UCF101.rar",
        (
            f"{_CRCV}/data/UCF101/UCF101.rar",
            f"{_CRCV}/datasets/human-actions/ucf101/UCF101.rar",
            "http://crcv.ucf.edu/data/UCF101/UCF101.rar",
        ),
        Pin(6_932_971_618, "ca8dfadb4c891cb11316f94d52b6b0ac2a11994e67a0cae227180cd160bd8e55"),
    ),
    Archive(
        "UCF101_videos.zip",
        ("https://storage.googleapis.com/thumos14_files/UCF101_videos.zip",),
        Pin(6_960_400_115, "dabf56f573cd19c79e096563529fec8126a2a34e18e10c72eb621dd687532b0d"),
    ),
    Archive(
        "UCF-101.zip",
        (f"{_COPY}/UCF-101.zip",),
        Pin(6_957_373_664, "eb77e54dfafd9c77e7b086f5e5ef7738cabd16a701b3f5c301a1f6c81fc4756e"),
    ),
)
_DOWNLOAD = Download(_LIST_NAME, ((_LISTS,),), lambda fetch: [_VIDEOS], size=_VIDEOS[0].pin.size)
_NAME = re.compile(r"(?P<label>[^/]+)/v_\w+_(?P<group>g\d+)_c\d+")


def list_videos(settings: Ucf101Dataset) -> list[Video]:
    """Return every video that an official list names.

    Raises:
        DatasetError: when a list is missing or has a line of another form, or two videos of one name differ.
    """
    folder = folder_of_lists(settings, _LIST_NAME) or settings.lists
    lists = {split: [folder / f"{role}list0{split}.txt" for role in _ROLES] for split in SPLITS}
    hint = (
        f"get it with `cocon run get_NAME`, or unpack {_ZIP} "
        f"(https://www.crcv.ucf.edu/data/UCF101.php) so that its files are in {settings.lists}"
    )
    splits = splits_with_lists(settings, lists, hint)
    videos: dict[str, Video] = {}
    for split, role in product(splits, _ROLES):
        path = folder / f"{role}list0{split}.txt"
        # Lines are "Class/name.avi 1" (train) or "Class/name.avi" (test), with CRLF.
        for line, name, _ in read_list(path):
            if not (match := _NAME.match(name)) or not name.endswith(VIDEO_SUFFIXES):
                raise DatasetError(
                    f"{path}, line {line}: '{name}' is not of the form Class/v_Class_g01_c01.avi",
                    "take the official list",
                )
            if name not in videos:
                label, group = match.groups()
                file = settings.videos / name
                roles = dict.fromkeys(splits, UNUSED)
                videos[name] = Video(name.removesuffix(".avi"), file, label, f"{label}_{group}", roles)
            videos[name].splits[split] = role
    locate(list(videos.values()), settings)
    return list(videos.values())


SOURCE = Source("UCF101", list_videos, _ADVICE, _OFFICIAL, _DOWNLOAD)
