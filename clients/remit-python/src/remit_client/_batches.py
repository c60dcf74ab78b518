"""Splits long lists of checks into requests."""

from collections.abc import Callable, Iterator, Sequence

from ._attempts import encode

MAX_PART_QUESTIONS = 1000
MAX_PART_TEXTS = 10_000
MAX_PART_BYTES = 1 << 20


def split(places: Sequence[int], item_at: Callable[[int], object], common: object) -> Iterator[list[int]]:
    """Split questions into parts that a node takes."""
    common_texts, common_bytes = _count_texts(common), len(encode(common))
    part: list[int] = []
    text_count, byte_count = common_texts, common_bytes
    for place in places:
        item = item_at(place)
        more_texts, more_bytes = _count_texts(item), len(encode(item)) + 1
        is_full = text_count + more_texts > MAX_PART_TEXTS or byte_count + more_bytes > MAX_PART_BYTES
        if part and (is_full or len(part) == MAX_PART_QUESTIONS):
            yield part
            part, text_count, byte_count = [], common_texts, common_bytes
        part.append(place)
        text_count, byte_count = text_count + more_texts, byte_count + more_bytes
    if part:
        yield part


def _count_texts(value: object) -> int:
    if isinstance(value, dict):
        return len(value) + sum(map(_count_texts, value.values()))
    if isinstance(value, list):
        return sum(map(_count_texts, value))
    return len(value) if isinstance(value, tuple) else 1
