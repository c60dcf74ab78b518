from remit_client import Grant, StopOnResource


def test_pages_of_people(remit):
    remit.apply([Grant(who, "/ws/1", roles="reader") for who in ("anna", "ben")] + [StopOnResource("ben", "/ws/1")])
    first = remit.people("/ws/1", limit=1)
    people = [*first.people, *remit.people("/ws/1", cursor=first.next_cursor).people]
    assert [(p.principal, p.access[0].role, p.suspended) for p in people] == [
        ("anna", "reader", False),
        ("ben", "reader", True),
    ]
    assert list(remit.people("/ws/1", search="BE").people) == people[1:]


def test_a_prefix_limits_people_and_holders(remit):
    remit.apply([Grant(who, "/ws/1", roles="reader") for who in ("link:1", "user:1")])
    for prefix, expected in (None, ["link:1", "user:1"]), ("user:", ["user:1"]):
        assert [person.principal for person in remit.people("/ws/1", principal_prefix=prefix).people] == expected
        assert [holder.principal for holder in remit.who("/ws/1", principal_prefix=prefix)] == expected
