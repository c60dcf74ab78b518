import pytest

from remit_client import Cache, Grant, Question, Subject
from world import HANG, NO, YES, World, error, ok, token


@pytest.fixture
def world():
    """A cache of three seconds that is at revision 1, and has just heard so. It knows a yes about /a."""
    world = World(cache=Cache(max_age=3, max_entries=2))
    world.script(YES)
    world.check()
    follow(world, ok(changed=True))
    world.script(YES)
    world.check()
    assert is_cached(world)
    return world


def follow(world, *replies):
    world.script(*replies)
    world.run(world.follower())


def is_cached(world, resource="/a", **options):
    """Ask without letting the cache learn: the answer is too old for it."""
    world.script(ok(passed=False, token=token(0)))
    return world.check(resource, **options)


def test_it_answers_only_within_the_bound(world):
    world.now = 2.99
    assert is_cached(world)
    world.now = 3
    assert not is_cached(world)
    follow(world, ok(changed=False))
    assert is_cached(world)


def test_the_bound_counts_from_when_the_follower_asked(world):
    def slow(_):
        world.now += 1.5
        return ok(changed=False)

    began, world.answer = world.now, slow
    world.run(world.follower())
    world.now = began + 3
    assert not is_cached(world)


@pytest.mark.parametrize("reply", [ok(changed=True, token=token(2)), error(16, "API_KEY_INVALID"), ok()])
def test_what_empties_it(world, reply):
    follow(world, reply)
    assert not is_cached(world)


def test_a_decision_serves_only_calls_with_the_same_exemption(world):
    assert not is_cached(world, fresh_mapping="billing")
    world.script(YES)
    world.check("/b", fresh_mapping="billing")
    assert world.sent[0].headers["remit-fresh-mapping"] == "billing"
    assert is_cached(world, "/b", fresh_mapping="billing")
    assert not is_cached(world, "/b")
    assert not is_cached(world, "/b", fresh_mapping=".")


def test_an_outage_only_suspends_it(world):
    follow(world, HANG)
    assert not is_cached(world)
    follow(world, ok(changed=False))
    assert is_cached(world)


def test_it_does_not_answer_what_has_to_be_fresher(world):
    assert is_cached(world, token=token(1))
    assert not is_cached(world, token=token(2))
    assert not is_cached(world, token=token(1, epoch=b"x"))
    assert not is_cached(world, token="nonsense")
    assert not is_cached(world, consistent=True)
    world.script(ok(token=token(2)))
    world.run(world.core.apply([Grant("ben", "/b", roles="viewer")], {}))
    assert not is_cached(world)


def test_an_answer_from_before_a_change_is_not_kept(world):
    question = world.core.check(Question("anna", "read", "/b"), None, False, None)
    next(question)
    assert world.take(next(question)) is not None
    assert world.sent[-1].fields["token"] == token(1)
    follow(world, ok(changed=True, token=token(2)))
    with pytest.raises(StopIteration):
        question.send(YES)
    assert not is_cached(world, "/b")


@pytest.mark.parametrize(
    "question",
    [
        Question("ben", "read", "/a"),
        Question("anna", "write", "/a"),
        Question("anna", "read", "/a", values={"amount": 1}),
        Question(Subject("anna", groups="group:a"), "read", "/a"),
        Question(Subject("anna", actor="agent"), "read", "/a"),
    ],
)
def test_each_part_of_a_question_counts(world, question):
    world.script(NO)
    assert not world.run(world.core.check(question, None, False, None))


def test_lists_ask_only_what_is_missing_and_old_answers_go_first(world):
    world.script(ok(resource_uris=["/c"]))
    allowed = world.run(world.core.filter("anna", "read", ["/a", "/b", "/c"], None, None, None, False, None))
    assert allowed == ["/a", "/c"]
    assert world.sent[0].fields["resource_uris"] == ["/b", "/c"]
    assert is_cached(world, "/c")
    assert not is_cached(world, "/a")


def test_large_questions_are_not_kept(world):
    world.script(YES)
    world.check("/" + "x" * 17_000)
    assert not is_cached(world, "/" + "x" * 17_000)


@pytest.mark.parametrize(
    ("reply", "pause"), [(ok(changed=False), 1), (ok(changed=True), 0.2), (error(7, "API_KEY_STOPPED"), 1)]
)
def test_the_follower_pauses_and_ends_when_no_question_comes(world, reply, pause):
    def answer(_):
        if len(world.sent) == 1:
            next(world.core.check(Question("anna", "read", "/a"), None, False, None))
        return reply

    world.sent, world.answer = [], answer
    world.run(world.follower())
    first, second = world.sent
    assert first.fields == {"after": token(1), "wait_ms": "1000"}
    assert second.at - first.at == pytest.approx(pause)


def test_settings():
    with pytest.raises(ValueError, match="max_age"):
        Cache(max_age=0.05)
    with pytest.raises(ValueError, match="max_entries"):
        Cache(max_age=1, max_entries=0)
