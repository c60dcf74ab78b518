"""Checks as the JSON text that a batch sends, which is also the key of their decisions."""

from collections.abc import Iterable, Sequence
from json.encoder import encode_basestring_ascii as quoted

from ._attempts import encode
from ._links import Link, parents_field
from ._questions import Json, Question, Values, Who, subject_fields


class RowQuestion(Question):
    """A check of a row. Unlike a caller's, its values cannot change, so it is encoded only once."""

    encoded: str

    def __post_init__(self) -> None:
        super().__post_init__()
        object.__setattr__(self, "encoded", _encode(self))


def row_questions(
    subject: Who, permissions: Sequence[str], resource: str, parents: tuple[str | Link | None, ...], values: Values
) -> list[Question]:
    """Return a check for each permission. What they share is validated and encoded once."""
    start, end = _around_permission(subject_fields(subject, values) | parents_field(parents), resource, None)
    shared = {"subject": subject, "resource": resource, "values": values, "parents": parents, "expected": None}
    questions: list[Question] = []
    for permission in permissions:
        attributes = shared.copy()
        attributes["permission"] = permission
        attributes["encoded"] = f"{start}{quoted(permission)}{end}"
        question = object.__new__(RowQuestion)  # the constructor takes several times as long
        object.__setattr__(question, "__dict__", attributes)
        questions.append(question)
    return questions


def encode_questions(questions: Iterable[Question]) -> list[str]:
    return [q.encoded if type(q) is RowQuestion else _encode(q) for q in questions]


def encode_check(about: Json, permission: str, resource: str, expected: bool | None = None) -> str:
    """Encode a check whose subject, values and parents are request fields already."""
    start, end = _around_permission(about, resource, expected)
    return start + encode(permission) + end


def encode_resource(resource: str) -> str:
    if not isinstance(resource, str):
        raise TypeError(
            f"invalid resource {resource!r}: expected a str such as '/documents/7', or pass key= to filter()"
        )
    return quoted(resource)


def _encode(question: Question) -> str:
    about = subject_fields(question.subject, question.values) | parents_field(question.parents)
    return encode_check(about, question.permission, question.resource, question.expected)


def _around_permission(about: Json, resource: str, expected: bool | None) -> tuple[str, str]:
    start = encode(about).removesuffix("}") + ',"permission":'
    end = ',"resource_uri":' + encode_resource(resource)
    if expected is not None:
        end += ',"expected":' + encode(expected)
    return start, end + "}"
