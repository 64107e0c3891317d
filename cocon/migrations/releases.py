"""Orders the numbers of releases."""


def number(release: str) -> tuple[int, ...]:
    """Convert a release to a tuple of integers, by which 0.10.0 sorts after 0.9.0."""
    return tuple(map(int, str(release).split(".")))
