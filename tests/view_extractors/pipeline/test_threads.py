import threading
import time

import pytest

from view_extractors.pipeline.stages import WriterThread, prefetched

pytestmark = pytest.mark.usefixtures("no_thread_is_left")


def wait_for(condition):
    end = time.monotonic() + 10
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.001)


def numbers(count, made, fail_at=None):
    try:
        for i in range(count):
            if i == fail_at:
                raise ValueError(f"item {i}")
            made.append(i)
            yield i
    finally:
        made.append("closed")


@pytest.mark.parametrize("depth", [0, 1, 3])
def test_order_is_kept(depth):
    seen = []
    with WriterThread(seen.append, depth) as sink, prefetched(numbers(50, []), depth) as items:
        for item in items:
            sink.put(10 * item)
    assert seen == [10 * i for i in range(50)]


def test_production_runs_ahead_but_not_far():
    made = []
    with prefetched(numbers(50, made), 2) as items:
        assert next(items) == 0
        wait_for(lambda: len(made) == 4)  # one taken, two waiting, one in the maker's hand
        time.sleep(0.02)
        assert made == [0, 1, 2, 3]
    assert made[-1] == "closed"


@pytest.mark.parametrize("depth", [0, 2])
def test_error_of_production_comes_after_the_items_before_it(depth):
    taken = []
    with pytest.raises(ValueError, match="item 3"), prefetched(numbers(9, [], fail_at=3), depth) as items:
        taken.extend(items)
    assert taken == [0, 1, 2]


@pytest.mark.parametrize("depth", [0, 2])
def test_leaving_early_closes_the_source(depth):
    made = []

    def run():
        with prefetched(numbers(50, made), depth) as items:
            next(items)
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run()
    assert made[-1] == "closed"
    assert len(made) < 8


def test_error_of_consumption_reaches_the_caller_and_what_follows_is_dropped():
    seen = []

    def consume(item):
        if item == 2:
            raise OSError("full")
        seen.append(item)

    def run(count):
        with WriterThread(consume, 2) as sink:
            for i in range(count):
                sink.put(i)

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
        with WriterThread(slow, 3) as sink:
            for i in range(3):
                sink.put(i)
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
    release, put, seen = threading.Semaphore(0), [], []

    def consume(item):
        release.acquire(timeout=10)
        seen.append(item)

    def fill():
        with WriterThread(consume, room) as sink:
            for item, weight in enumerate(weights):
                sink.put(item, weight)
                put.append(item)

    thread = threading.Thread(target=fill)
    thread.start()
    for count in accepted:
        wait_for(lambda count=count: len(put) == count)
        time.sleep(0.02)
        assert len(put) == count
        release.release()
    release.release(len(weights))
    thread.join()
    assert seen == list(range(len(weights)))
