"""Rewrites a comparison with a decimal number for columns that cannot hold that number."""

import math
from decimal import Decimal
from fractions import Fraction


def for_places(sign: str, bound: str, places: int) -> tuple[str, str]:
    """Keep the result for all numbers with so many decimal places. For others, it is never wider."""
    scaled = Fraction(bound) * 10**places
    if scaled.denominator != 1:
        sign = sign[0] + "="
    digits = math.ceil(scaled) if sign[0] == ">" else math.floor(scaled)
    return sign, format(Decimal(f"{digits}e-{places}"), "f")


def for_floats(sign: str, bound: str) -> tuple[str, float]:
    """Keep the result for all floats. As in a check, a float stands for the shortest decimal that identifies it."""
    nearest = float(bound)
    printed, exact = Decimal(repr(nearest)), Decimal(bound)
    if printed != exact:
        sign = sign[0] + ("=" if (printed < exact) == (sign[0] == "<") else "")
    return sign, nearest
