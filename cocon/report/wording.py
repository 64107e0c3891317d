"""Formats quantities as text."""


def file_size(size: float) -> str:
    """Bytes with a decimal unit: ``512 B``, ``3.4 MB``."""
    for unit in ("B", "kB", "MB", "GB"):
        if size < 999.5:
            return f"{size:.0f} B" if unit == "B" else f"{size:.3g} {unit}"
        size /= 1000
    return f"{size:.3g} TB"


def per_cent(fraction: float) -> str:
    """A fraction as per cent with one decimal, without the sign: ``68.8``."""
    return f"{100 * fraction:.1f}"


def isolated(text: str) -> str:
    """Text of users for use beside other text, where no ``<bdi>`` can stand: its direction is its own."""
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


def signed_points(difference: float) -> str:
    """A difference of two fractions in percentage points with its sign: ``+12.5``, ``−3.0``."""
    text = f"{100 * abs(difference):.1f}"
    if text == "0.0":
        return text
    return ("+" if difference > 0 else "\N{MINUS SIGN}") + text
