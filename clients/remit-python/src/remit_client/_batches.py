"""Splits long lists of checks into requests."""

from collections.abc import Iterator, Sequence

MAX_PART_QUESTIONS = 1000
MAX_PART_TEXTS = 10_000
MAX_PART_BYTES = 1 << 20


def split(places: Sequence[int], items: Sequence[str], common: str) -> Iterator[list[int]]:
    """Split the items at some places into parts that a node takes. Items and `common`, of all parts, are JSON."""
    if len(places) <= MAX_PART_QUESTIONS:
        whole = ",".join([common, *[items[place] for place in places]])
        if places and len(whole) <= MAX_PART_BYTES and _count_texts(whole) <= MAX_PART_TEXTS:
            yield list(places)
            return
    common_texts, common_bytes = _count_texts(common), len(common)
    part: list[int] = []
    text_count, byte_count = common_texts, common_bytes
    for place in places:
        item = items[place]
        more_texts, more_bytes = _count_texts(item), len(item) + 1
        is_full = text_count + more_texts > MAX_PART_TEXTS or byte_count + more_bytes > MAX_PART_BYTES
        if part and (is_full or len(part) == MAX_PART_QUESTIONS):
            yield part
            part, text_count, byte_count = [], common_texts, common_bytes
        part.append(place)
        text_count, byte_count = text_count + more_texts, byte_count + more_bytes
    if part:
        yield part


def _count_texts(encoded: str) -> int:
    """Quotation marks within strings count too, which only makes a part smaller."""
    return encoded.count('"') // 2
