"""The decision of a check with its cause, split into what the denied user may see and what they may not."""

from dataclasses import InitVar, dataclass
from typing import cast

from ._errors import RemitError
from ._records import Explanation

GENERIC_DENIAL = "You do not have permission to do this."


@dataclass(frozen=True)
class StaffDetails:
    """For logs and support staff, and never for the denied user: it can name secret resources, groups and rules."""

    code: str
    """That of the cause, or without one, `ACCESS_CHANGED`, `CAUSE_UNKNOWN`, `KEY_CANNOT_EXPLAIN` or `SHADOW_MODE`.

    Like `message`, it is empty if remit explains an allowed check.
    """
    message: str
    explanation: Explanation | None = None
    """None with `ACCESS_CHANGED`, `KEY_CANNOT_EXPLAIN` and `SHADOW_MODE`."""


@dataclass(frozen=True)
class ExplainedDecision:
    """The decision of a check, with its cause. It is truthy if the check is allowed.

    Printing it, or returning it from a route, reveals only what the denied user may see.
    """

    allowed: bool
    public_message: str
    """The only part that is safe to show to the denied user. It is empty if the check is allowed."""
    details: InitVar[StaffDetails]  # not a field, because frameworks serialize those

    def __post_init__(self, details: StaffDetails) -> None:
        object.__setattr__(self, "_details", details)

    @property
    def staff_only(self) -> StaffDetails:
        """What the denied user must not see."""
        return cast(StaffDetails, vars(self)["_details"])

    def __bool__(self) -> bool:
        return self.allowed

    def __str__(self) -> str:
        return self.public_message


def explained_decision(allowed: bool, explanation: Explanation) -> ExplainedDecision:
    """Never overrule the check, and never pair it with the explanation of another decision."""
    if explanation.allowed != allowed:
        return _without_cause(allowed, StaffDetails("ACCESS_CHANGED", "Access has changed since the check."))
    if allowed:
        return _without_cause(allowed, StaffDetails("", "", explanation))
    cause = explanation.cause
    if cause is None:
        message = "The node reports no cause: upgrade every node."
        return _without_cause(allowed, StaffDetails("CAUSE_UNKNOWN", message, explanation))
    details = StaffDetails(cause.code, cause.message, explanation)
    return ExplainedDecision(allowed, cause.public_message or GENERIC_DENIAL, details)


def unexplained_decision(allowed: bool, error: RemitError) -> ExplainedDecision:
    """Raise the error, unless the key lacks an admin permission. That would turn every denial into an outage."""
    if error.reason != "PERMISSION_MISSING":
        raise error
    message = (
        "The API key needs the admin role viewer to explain a check. "
        "Create such a key: remit key create NAME --admin-role viewer"
    )
    return _without_cause(allowed, StaffDetails("KEY_CANNOT_EXPLAIN", message))


def shadow_decision(allowed: bool) -> ExplainedDecision:
    return _without_cause(allowed, StaffDetails("SHADOW_MODE", "The previous system decides in shadow mode."))


def _without_cause(allowed: bool, details: StaffDetails) -> ExplainedDecision:
    return ExplainedDecision(allowed, "" if allowed else GENERIC_DENIAL, details)
