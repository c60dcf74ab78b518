"""Work for each row must not depend on how many tenants or patterns there are. It counts calls, not time."""

import sys

from remit_client import Where
from remit_client._freshness import Coverage, RelayState, StaleLog


def calls_of(work):
    events = []
    sys.setprofile(lambda frame, event, argument: events.append(event))
    try:
        assert work()
    finally:
        sys.setprofile(None)
    return len(events)


def test_where_does_not_try_each_wildcard_pattern():
    def calls(size):
        where = Where(f"/ws/*/team/{i}" for i in range(size))
        assert not where.covers("/ws/1/team/other")
        assert not where.covers("/ws/1/team")
        return calls_of(lambda: where.covers("/ws/1/team/7/notes"))

    assert calls(100) == calls(10)


def test_an_authorizer_does_not_try_each_tenant():
    def calls(size):
        state = RelayState("anna", "remit_sync", 0, False, None, False, StaleLog())
        for i in range(size):
            flags = '"pending":false,"revoking":false,"recent":false'
            state.pause_after(f'{{"token":"t","scope":"/ws/{i}","horizon":"{{}}",{flags}}}', Coverage.OWN_CHANGES)
        assert not state.covers(f"/ws/{size}/issue/1", Coverage.OWN_CHANGES)
        return calls_of(lambda: state.covers(f"/ws/{size - 1}/issue/1", Coverage.OWN_CHANGES))

    assert calls(100) == calls(10)
