"""Answers that are laid over each other, against a grid of seconds."""

from hypothesis import given
from hypothesis import strategies as st

from cocon.own.answers.order import Answer, Mark, differences, last_of, within

SECONDS = range(8)
MARKS = st.builds(
    lambda start, length, label: Mark(start, min(start + length, len(SECONDS)), label),
    st.sampled_from(SECONDS),
    st.integers(1, 5),
    st.sampled_from(["", "walk", "talk"]),
)
ANSWERS = st.lists(
    st.builds(Answer, st.just("a"), st.integers(0, 2), st.lists(MARKS).map(tuple), st.just(""))
)


def labels_at(answers: list[Answer], second: int) -> set[str]:
    return {mark.label for answer in answers for mark in answer.marks if mark.start <= second < mark.end}


@given(ANSWERS)
def test_each_second_has_the_labels_of_its_last_answer(answers: list[Answer]) -> None:
    for second in SECONDS:
        said = [answer for answer in answers if labels_at([answer], second)]
        expected = labels_at(sorted(said, key=lambda answer: answer.time)[-1:], second)
        assert labels_at(last_of(answers), second) == (expected - {""} or expected)


@given(ANSWERS, ANSWERS)
def test_differences_are_the_seconds_with_other_labels(one: list[Answer], other: list[Answer]) -> None:
    differing = within([Answer("a", 0, (Mark(0, len(SECONDS), "x"),))], differences(one, other))
    for second in SECONDS:
        differs = labels_at(one, second) - {""} != labels_at(other, second) - {""}
        assert bool(labels_at(differing, second)) == differs


def test_a_point_gives_way_to_later_time_and_counts_once() -> None:
    first = Answer("a", 1, (Mark(0, 4, "rest"), Mark(1, 1, "peck"), Mark(3, 3, "peck")))
    last = last_of([first, first, Answer("a", 2, (Mark(2, 4, ""),))])
    assert sorted(mark[:3] for answer in last for mark in answer.marks) == [
        (0, 2, "rest"),
        (1, 1, "peck"),
        (2, 4, ""),
    ]
    assert differences([first], [first._replace(marks=first.marks[:2])]) == {"a": [(3, 3.01)]}
