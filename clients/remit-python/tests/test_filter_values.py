import re
from itertools import product

import pytest

from remit_client._list_filter import _are_of_type

INTEGERS = ["", "7", "-7", "-", "--7", "7-", "1,2", ",", "7\n", "\u0663", "\ud800", "9" * 19, "-" + "9" * 19, "1" * 20]
UUIDS = ["a" * 35, "a-" * 18, "a" * 37, "A" * 36, "a" * 35 + ",", "a" * 36 + "," + "a" * 36, "é" * 18]


@pytest.mark.parametrize(("kind", "form"), [("INT", "-?[0-9]{1,19}"), ("UUID", "[-0-9a-f]{36}")])
def test_all_values_at_once_agree_with_each_alone(kind, form):
    for values in product(INTEGERS + UUIDS, repeat=2):
        assert _are_of_type(kind, values) == all(re.fullmatch(form, value) for value in values), values
