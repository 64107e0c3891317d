import threading
import time

import pytest

from view_extractors.pipeline.overlap import prefetched, written_behind

pytestmark = pytest.mark.usefixtures("no_thread_is_left")


def wait_for(condition):
    end = time.monotonic() + 10
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.001)


@pytest.mark.parametrize(("depth", "count"), [(0, 1), (2, 4)])
def test_production_runs_ahead_but_not_far_and_ends_with_the_context(depth, count):
    made = []

    def numbers():
        try:
            for number in range(50):
                made.append(number)
                yield number
        finally:
            made.append("closed")

    with prefetched(numbers(), depth) as items:
        assert next(items) == 0
        wait_for(lambda: len(made) == count)  # one taken, two waiting, one in the maker's hand
        time.sleep(0.02)
    assert made == [*range(count), "closed"]


def test_error_of_consumption_reaches_the_caller_and_what_follows_is_dropped():
    seen = []

    def consume(item):
        if item == 2:
            raise OSError("full")
        seen.append(item)

    def run(count):
        with written_behind(consume, 2) as put:
            for i in range(count):
                put(i, 1)

    with pytest.raises(OSError, match="full"):
        run(50)
    with pytest.raises(OSError, match="full"):
        run(3)  # only noticed when the context is left
    assert seen == [0, 1, 0, 1]


def test_what_was_put_is_consumed_even_when_the_caller_fails():
    seen = []

    def slow(item):
        time.sleep(0.01)
        seen.append(item)

    def run():
        with written_behind(slow, 3) as put:
            for i in range(3):
                put(i, 1)
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run()
    assert seen == [0, 1, 2]


@pytest.mark.parametrize(
    ("room", "weights", "accepted"),
    [(2, [1] * 8, [2]), (10, [25, 4, 6, 1], [1, 3, 4])],
    ids=["by number", "heavy items take more room, and one alone may be too heavy"],
)
def test_waiting_items_are_bounded(room, weights, accepted):
    """``accepted``: how many have been put when none, one, two are consumed."""
    release, given, seen = threading.Semaphore(0), [], []

    def consume(item):
        release.acquire(timeout=10)
        seen.append(item)

    def fill():
        with written_behind(consume, room) as put:
            for item, weight in enumerate(weights):
                put(item, weight)
                given.append(item)

    thread = threading.Thread(target=fill)
    thread.start()
    for count in accepted:
        wait_for(lambda count=count: len(given) == count)
        time.sleep(0.02)
        assert len(given) == count
        release.release()
    release.release(len(weights))
    thread.join()
    assert seen == list(range(len(weights)))
