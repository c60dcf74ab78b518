"""The calls of a client, as steps that `Remit` and `AsyncRemit` carry out."""

from __future__ import annotations  # those of nested functions would be evaluated in every call

import inspect
import time
import uuid
import warnings
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from typing import Any, TypeAlias, TypeVar, cast
from urllib.parse import quote

from ._agreements import REPORT_TIMEOUT, Agreements
from ._answers import error_in, field, texts, token_in, unexpected
from ._attempts import FIRST_PAUSE, Attempts, Call, encode
from ._batches import split
from ._cache import Cache, CachedAnswers
from ._change_fields import change_fields, stop_fields
from ._changes import Change, RemoveResource, StopOnResource
from ._encoded_questions import encode_check, encode_questions, encode_resource
from ._errors import (
    ConditionWarning,
    FailedPreconditionError,
    InvalidArgumentError,
    RemitError,
    ResourceExhaustedError,
    RulesWarning,
    error_of,
    older_node,
)
from ._links import Parents, ResourceDescription, parents_field
from ._list_filter import FilterRequest, ListFilter, node_in
from ._options import ReadOptions, WriteOptions, reject_unknown, valid_fresh_mapping, valid_request_id
from ._process import PerProcess
from ._questions import Json, Question, Values, Who, as_names, principal_fields, subject_fields
from ._records import PrincipalDescription, links_in
from ._search import SearchFilter, SearchIndex, index_field
from ._settings import Settings, valid_timeout
from ._steps import Follow, Sleep, Steps
from ._stops import StopResult, stop_result_in
from ._tokens import FULLY_CONSISTENT, Freshness, OwnToken, Token, parse_token
from ._where import Where

T = TypeVar("T")

CHECK = "/permissions-service/v1/permissions/check"
BATCH_CHECK = "/access-service/v1/batch-check"
FILTER = "/access-service/v1/filter"
LIST_RESOURCES = "/access-service/v1/resources"
LIST_FILTER = "/access-service/v1/list-filter"
SCOPED_ROLES = "/access-service/v1/scoped-roles"
SCOPED_GROUPS = "/access-service/v1/scoped-groups"
DESCRIBE_RESOURCES = "/access-service/v1/resource-descriptions"
DESCRIBE_PRINCIPALS = "/access-service/v1/principal-descriptions"
LIST_LINKS = "/access-service/v1/links"
STOP_ON_RESOURCE = "/access-service/v1/resources/stop"
RESOURCE_STOPS = "/access-service/v1/resource-stops"
APPLY = "/changes-service/v1/changes"
CHECKS = (CHECK, BATCH_CHECK, FILTER, LIST_FILTER)

MAX_CACHED_PARENTS = 100  # the keys of a filter with a link for each resource would take quadratic space
PAGE_SIZE = 100
MAX_DESCRIBED_PRINCIPALS = 500
SECONDS_PER_CHANGE = 0.0002
EVERYWHERE_ATTEMPT_SECONDS = 11.0
EVERYWHERE_CALL_SECONDS = 20.0

# Sends the questions at some places of a list. It returns their answers, and the token of these.
_Ask: TypeAlias = Callable[[list[int], Freshness], Steps[tuple[list[bool], Token]]]


class Core:
    def __init__(
        self, settings: Settings, cache: Cache | None, *, look_up: bool, clock: Callable[[], float] = time.monotonic
    ) -> None:
        if cache and not isinstance(cache, Cache):  # otherwise only the follower would fail, in the background
            raise TypeError(f"invalid cache {cache!r}: expected a Cache, such as Cache(max_age=1.0)")
        self._timeout = settings.timeout
        self._clock = clock
        self._own = OwnToken()
        self._attempts = attempts = Attempts(settings, clock, look_up=look_up)
        self._cache = PerProcess(lambda: CachedAnswers(cache, attempts, clock)) if cache else None
        self.agreements = PerProcess(Agreements)
        self.has_mapping = False  # according to the latest batch of checks or list filter

    def reject_in_outage(self) -> None:
        self._attempts.reject_in_outage()

    def report_agreements(self) -> Steps[None]:
        """Send the count once. A retry could count twice."""
        count = self.agreements.get().take()
        if not count:
            return
        call = Call(BATCH_CHECK, {"agreed_checks": count}, is_retried=False)
        with suppress(RemitError):
            yield from self._attempts.make(call, self.deadline(REPORT_TIMEOUT))

    @property
    def token(self) -> str:
        return str(self._own.value or "")

    def check(
        self, question: Question, token: str | None, consistent: bool, timeout: float | None, mapping: str | None = None
    ) -> Steps[bool]:
        deadline = self.deadline(timeout)
        about = subject_fields(question.subject, question.values) | parents_field(question.parents)

        def ask(_: list[int], freshness: Freshness) -> Steps[tuple[list[bool], Token]]:
            fields = {**about, "permissions": [question.permission], "resource_uris": [question.resource]}
            message = yield from self._read(CHECK, fields, freshness, deadline)
            return [field(message, "passed", bool)], token_in(message)

        freshness = self._freshness(token, consistent, mapping)
        if self._cache:
            asked = encode_check(about, question.permission, question.resource)
            keys = [asked] if _is_cacheable(question.permission, about.get("parents", ())) else []
            [allowed] = yield from self._decide([asked], keys, freshness, ask)
        else:
            [allowed], _ = yield from ask([0], freshness)
        return allowed

    def check_many(
        self,
        questions: Iterable[Question],
        token: str | None,
        consistent: bool,
        timeout: float | None,
        mapping: str | None = None,
    ) -> Steps[list[bool]]:
        deadline = self.deadline(timeout)
        given = list(questions)
        asked = encode_questions(given)

        def ask(places: list[int], freshness: Freshness) -> Steps[tuple[list[bool], Token]]:
            checks = ",".join([asked[i] for i in places])
            message = yield from self._read(BATCH_CHECK, {}, freshness, deadline, encoded=f'"checks":[{checks}]')
            results = field(message, "results", list)
            if len(results) != len(places):
                raise unexpected(f"got {len(results)} results for {len(places)} checks")
            return list(map(_allowed_in, results, places)), token_in(message)

        # A node must see a check that has an expected decision.
        is_cached = self._cache and all(q.expected is None and _is_cacheable(q.permission, q.parents) for q in given)
        freshness = self._freshness(token, consistent, mapping)
        return (yield from self._decide(asked, asked if is_cached else [], freshness, ask))

    def filter(
        self,
        subject: Who,
        permission: str,
        items: Iterable[T],
        key: Callable[[T], str] | None,
        values: Values | None,
        token: str | None,
        consistent: bool,
        timeout: float | None,
        mapping: str | None = None,
        parents: Parents | Callable[[T], Parents] = (),
    ) -> Steps[list[T]]:
        deadline = self.deadline(timeout)
        about = subject_fields(subject, values)
        given = [cast(T, items)] if isinstance(items, str) else list(items)
        uris = [key(item) if key else cast(str, item) for item in given]
        if callable(parents):
            questions = [
                Question(subject, permission, uri, values=values, parents=parents(item))
                for item, uri in zip(given, uris, strict=True)
            ]
            answers = yield from self.check_many(questions, token, consistent, timeout, mapping)
            return list(compress(given, answers))
        links = parents_field(parents)  # every part needs all of them, so they do not count towards its size

        def ask(places: list[int], freshness: Freshness) -> Steps[tuple[list[bool], Token]]:
            part = [uris[i] for i in places]
            fields = {**about, **links, "permission": permission, "resource_uris": part}
            message = yield from self._read(FILTER, fields, freshness, deadline)
            answered = texts(message, "resource_uris")
            allowed = set(answered)
            if [uri for uri in part if uri in allowed] != answered:
                raise unexpected("it contains resources that were not in the request")
            return [uri in allowed for uri in part], token_in(message)

        asked = list(map(encode_resource, uris))
        is_cached = self._cache and _is_cacheable(permission, links.get("parents", ()))
        keys = [encode_check(about | links, permission, uri) for uri in uris] if is_cached else []
        freshness = self._freshness(token, consistent, mapping)
        answers = yield from self._decide(asked, keys, freshness, ask, encode(about))
        return [item for item, allowed in zip(given, answers, strict=True) if allowed]

    def where(
        self,
        subject: Who,
        permission: str,
        below: str,
        values: Values | None,
        token: str | None,
        consistent: bool,
        timeout: float | None,
        mapping: str | None = None,
        parents: Parents = (),
    ) -> Steps[Where]:
        if not permission:  # to a node, that would mean any permission
            raise InvalidArgumentError("INCOMPLETE_REQUEST", "permission is required, such as document.read")
        deadline = self.deadline(timeout)
        fields = subject_fields(subject, values) | parents_field(parents)
        fields |= {"permission": permission, "below": below}
        fields |= {"accept_closed_resources": True, "accept_paged_closed_resources": True}
        freshness = self._freshness(token, consistent, mapping)
        return _where_in((yield from self._read_pages("POST", LIST_RESOURCES, fields, freshness, deadline)))

    def list_filter(self, request: FilterRequest) -> Steps[ListFilter]:
        found, is_candidates = yield from self.filter_or_candidates(request)
        if is_candidates:
            raise _filter_too_large(request)
        return found

    def search_filter(self, request: FilterRequest, index: SearchIndex) -> Steps[SearchFilter]:
        found, is_candidates = yield from self.search_filter_or_candidates(request, index)
        if is_candidates:
            raise _filter_too_large(request)
        return found

    def filter_or_candidates(self, request: FilterRequest) -> Steps[tuple[ListFilter, bool]]:
        """Return the candidates and True in place of a filter that is too large. Not all of them are allowed."""
        message, is_candidates = yield from self._read_filter(request, {})
        tree = node_in(field(message, "candidates" if is_candidates else "filter", dict))
        if request.fixed and not message.get("candidates"):  # the node ignored them, and would allow other rows
            raise older_node()
        return ListFilter(request.table, tree, str(token_in(message))), is_candidates

    def search_filter_or_candidates(
        self, request: FilterRequest, index: SearchIndex
    ) -> Steps[tuple[SearchFilter, bool]]:
        """Like `filter_or_candidates`, rendered for an index."""
        message, is_candidates = yield from self._read_filter(request, index_field(index))
        name = "search_candidates" if is_candidates else "search_filter"
        if not message.get("search_filter") or not message.get(name):  # to a store, no filter means all documents
            raise older_node()
        return SearchFilter(field(message, name, str), str(token_in(message))), is_candidates

    def _read_filter(self, request: FilterRequest, more_fields: Json) -> Steps[tuple[Json, bool]]:
        """Return the response, and whether the filter is too large."""
        freshness = self._freshness(request.token, request.consistent, request.fresh_mapping)
        deadline = self.deadline(request.timeout)
        message = yield from self._read(LIST_FILTER, request.fields() | more_fields, freshness, deadline)
        return message, message.get("too_large") is True

    def describe_resources(
        self,
        resources: Iterable[str],
        token: str | None,
        consistent: bool,
        timeout: float | None,
        mapping: str | None = None,
    ) -> Steps[list[ResourceDescription]]:
        freshness, deadline = self._freshness(token, consistent, mapping), self.deadline(timeout)
        uris = as_names(resources)
        described: list[ResourceDescription] = []
        for start in range(0, len(uris), PAGE_SIZE):
            fields = {"resource_uris": uris[start : start + PAGE_SIZE]}
            message = yield from self._read(DESCRIBE_RESOURCES, fields, freshness, deadline)
            described += map(_description_in, field(message, "resources", list))
        return described

    def describe_principals(
        self,
        principals: Iterable[str],
        token: str | None,
        consistent: bool,
        timeout: float | None,
        mapping: str | None = None,
    ) -> Steps[list[PrincipalDescription]]:
        freshness, deadline = self._freshness(token, consistent, mapping), self.deadline(timeout)
        ids = as_names(principals)
        described: list[PrincipalDescription] = []
        for start in range(0, len(ids), MAX_DESCRIBED_PRINCIPALS):
            fields = {"principal_ids": ids[start : start + MAX_DESCRIBED_PRINCIPALS]}
            message = yield from self._read(DESCRIBE_PRINCIPALS, fields, freshness, deadline)
            for named in field(message, "principals", list):
                principal, name = field(named, "principal_id", str), field(named, "display_name", str)
                described.append(PrincipalDescription(principal, name))
        return described

    def read(self, method: str, path: str, fields: Json, options: ReadOptions) -> Steps[Json]:
        return self._read(path, fields, *self._begin_read(options), method)

    def read_pages(self, method: str, path: str, fields: Json, options: ReadOptions) -> Steps[list[Json]]:
        """Return all pages of a list. None is older than the first, whose token therefore stands for the list."""
        return self._read_pages(method, path, fields, *self._begin_read(options))

    def request(self, call: Call, request_id: str | uuid.UUID | None, options: ReadOptions) -> Steps[Json]:
        """Make a call that may be a read or a write. Headers carry the token, as not every request has the field.

        It bypasses `send`, because here an unknown path or field is more likely the caller's mistake.
        """
        freshness, deadline = self._begin_read(options)
        if call.method != "GET":
            call = replace(call, request_id=valid_request_id(request_id))
        refused = None
        exemption = freshness.mapping_headers()
        try:
            answer = yield from self._attempts.make(replace(call, headers=freshness.headers() + exemption), deadline)
        except RemitError as error:
            if not freshness.is_outdated(error.reason):
                raise
            refused = freshness.token
            call = replace(call, headers=FULLY_CONSISTENT.headers() + exemption)
            answer = yield from self._attempts.make(call, deadline)
        message = answer.message
        if (call.request_id or freshness.consistent or refused) and (token := parse_token(str(message.get("token")))):
            self._own.keep(token, refused=refused)
        return message

    def send(self, call: Call, deadline: float) -> Steps[Json]:
        try:
            return (yield from self._attempts.make(call, deadline)).message
        except RemitError as error:
            if _is_unknown_to_node(error, call):
                raise older_node() from error
            raise

    def apply(self, changes: Iterable[Change], options: WriteOptions) -> Steps[str]:
        request_id, deadline = self._begin_write(options)
        fields = {"changes": [change_fields(change) for change in changes]}
        if not fields["changes"]:
            return self.token
        message = yield from self._write(fields, options, request_id, deadline)
        if isinstance(results := message.get("results"), list):
            _warn(results)
            _require_finished(results)
        return field(message, "token", str)

    def stop_on_resource(self, stop: StopOnResource, options: WriteOptions) -> Steps[StopResult]:
        request_id, deadline = self._begin_write({**options, "everywhere": True})
        fields = stop_fields(stop) | {name: v for name in ("reason", "on_behalf_of") if (v := options.get(name))}
        call = Call(STOP_ON_RESOURCE, fields, request_id=request_id, extra_seconds=EVERYWHERE_ATTEMPT_SECONDS)
        message = yield from self.send(call, deadline)
        self._own.keep(token_in(message))
        return stop_result_in(message)

    def split_permission(self, name: str, like: str, description: str, options: WriteOptions) -> Steps[str]:
        if not like or options.get("everywhere"):
            raise InvalidArgumentError("INCOMPLETE_REQUEST", "a split requires like, and does not support everywhere")
        request_id, deadline = self._begin_write(options)
        path = f"/access-service/v1/permissions/{quote(like, safe='')}/split"
        fields: Json = {"new_name": name, "description": description}
        fields |= {key: v for key in ("reason", "on_behalf_of") if (v := options.get(key))}
        while True:
            message = yield from self.send(Call(path, fields, request_id=request_id), deadline)
            self._own.keep(token_in(message))
            if not field(message, "more", bool):
                return field(message, "token", str)
            fields = fields | {"cursor": field(message, "next_cursor", str)}
            request_id, deadline = str(uuid.uuid4()), self.deadline(options.get("timeout"))

    def remove_principal(self, principal: str, options: WriteOptions) -> Steps[str]:
        return self._write_in_parts("remove_principal", principal_fields(principal), "removed", options)

    def remove_principal_from_resource(self, principal: str, resource: str, options: WriteOptions) -> Steps[str]:
        fields = {**principal_fields(principal), "resource_uri": resource}
        return self._write_in_parts("remove_principal_from_resource", fields, "removed", options)

    def remove_resource(self, resource: str, options: WriteOptions, *, remove_stops: bool = False) -> Steps[str]:
        fields = change_fields(RemoveResource(resource, remove_stops=remove_stops))["remove_resource"]
        return self._write_in_parts("remove_resource", fields, "removed", options)

    def move_resource(self, resource: str, to: str, options: WriteOptions) -> Steps[str]:
        fields = {"resource_uri": resource, "new_resource_uri": to}
        return self._write_in_parts("move_resource", fields, "moved", options)

    def deadline(self, timeout: float | None, extra: float = 0) -> float:
        return self._clock() + (self._timeout + extra if timeout is None else valid_timeout(timeout))

    def _decide(
        self, items: list[str], checks: list[str], freshness: Freshness, ask: _Ask, common: str = ""
    ) -> Steps[list[bool]]:
        """Answer questions from the cache, and ask the others in parts. Each has `common`, and an item for each.

        `checks` has the encoded checks if the cache may serve them, and is empty otherwise.
        """
        answers: list[bool | None] = [None] * len(items)
        cache = self._cache.get() if self._cache and checks and not freshness.consistent else None
        # A decision that was exempt from a lag bound must not serve a call that is not.
        keys = [freshness.mapping + check for check in checks] if cache else []
        if cache:
            answers, freshness = cache.get(keys, freshness)
            yield Follow(cache.follow)
        for places in split([i for i, answer in enumerate(answers) if answer is None], items, common):
            results, token = yield from ask(places, freshness)
            for i, allowed in zip(places, results, strict=True):
                answers[i] = allowed
                if cache:
                    cache.put(keys[i], allowed, token)
        return [answer is True for answer in answers]

    def _read(
        self, path: str, fields: Json, freshness: Freshness, deadline: float, method: str = "POST", encoded: str = ""
    ) -> Steps[Json]:
        headers = freshness.mapping_headers()
        call = Call(
            path, fields | freshness.fields(), method, headers=headers, is_check=path in CHECKS, encoded=encoded
        )
        try:
            message = yield from self.send(call, deadline)
        except RemitError as error:
            if not freshness.is_outdated(error.reason):
                raise
            # The data was replaced, as by a restore. A fully consistent answer is as fresh as any token.
            message = yield from self.send(replace(call, fields=fields | FULLY_CONSISTENT.fields()), deadline)
            self._own.keep(token_in(message), refused=freshness.token)
        if freshness.consistent:
            self._own.keep(token_in(message))
        if path in (BATCH_CHECK, LIST_FILTER):
            self.has_mapping = message.get("has_mapping") is True
        return message

    def _read_pages(self, method: str, path: str, fields: Json, first: Freshness, deadline: float) -> Steps[list[Json]]:
        pages: list[Json] = []
        while not pages or next_cursor(pages[-1]):
            page = {"limit": PAGE_SIZE, **({"cursor": next_cursor(pages[-1])} if pages else {})}
            paged = fields | (page if method == "GET" else {"pagination": page})
            freshness = Freshness(token_in(pages[0]), mapping=first.mapping) if pages else first
            try:
                pages.append((yield from self._read(path, paged, freshness, deadline, method)))
            except RemitError as error:
                if error.reason != "LIST_EXPIRED" or self._clock() + FIRST_PAUSE >= deadline:
                    raise
                pages.clear()
                yield Sleep(FIRST_PAUSE)
        return pages

    def _freshness(self, token: str | None, consistent: bool, mapping: str | None) -> Freshness:
        freshness = self._own.freshness(token, consistent)
        return freshness._replace(mapping=valid_fresh_mapping(mapping)) if mapping else freshness

    def _begin_read(self, options: ReadOptions) -> tuple[Freshness, float]:
        reject_unknown(options, ReadOptions, "reads")
        freshness = self._freshness(
            options.get("token"), options.get("consistent", False), options.get("fresh_mapping")
        )
        return freshness, self.deadline(options.get("timeout"))

    def _begin_write(self, options: WriteOptions) -> tuple[str, float]:
        """Return the request id of a write, and its deadline."""
        reject_unknown(options, WriteOptions, "writes")
        request_id = valid_request_id(options.get("request_id"))
        extra = EVERYWHERE_CALL_SECONDS if options.get("everywhere") else 0
        return request_id, self.deadline(options.get("timeout"), extra)

    def _write(self, fields: Json, options: WriteOptions, request_id: str, deadline: float) -> Steps[Json]:
        fields = fields | {name: v for name in ("reason", "on_behalf_of", "everywhere") if (v := options.get(name))}
        extra = SECONDS_PER_CHANGE * len(fields["changes"])
        if options.get("everywhere"):
            extra += EVERYWHERE_ATTEMPT_SECONDS
        call = Call(APPLY, fields, request_id=request_id, extra_seconds=extra)
        try:
            message = yield from self.send(call, deadline)
        except RemitError as error:
            if error.reason == "MAPPED_RECORD" and error.metadata.get("committed") == "true":
                self._own.keep(token_in(error.metadata))  # so that later reads see the part that is done
            raise
        self._own.keep(token_in(message))
        return message

    def _write_in_parts(self, kind: str, change: Json, count: str, options: WriteOptions) -> Steps[str]:
        """Make a change again and again, until nothing is left. As a change of Apply, it can wait for all nodes."""
        first_id, deadline = self._begin_write(options)
        # The operation and the ids follow from the first id. So who repeats the call sends the same requests.
        request_id, operation = first_id, f"{kind} {uuid.UUID(first_id)}"
        while True:
            try:
                fields = {"changes": [{kind: change}], "operation": operation}
                message = yield from self._write(fields, options, request_id, deadline)
            except RemitError as error:
                if error.reason == "OUTCOME_UNKNOWN":  # the caller repeats the whole call
                    error.message = error.message.replace(request_id, first_id)
                    error.metadata["request_id"] = first_id
                raise
            results = field(message, "results", list)
            if len(results) != 1:
                raise unexpected(f"got {len(results)} results for one change")
            result = field(results[0], kind, dict)
            if result.get(count) is None:  # such a node does not know whether more remains
                raise older_node()
            if not field(result, "more", bool):
                return field(message, "token", str)
            request_id = str(uuid.uuid5(uuid.UUID(request_id), "next"))


def _filter_too_large(request: FilterRequest) -> ResourceExhaustedError:
    limit = str(request.max_values)
    message = f"the list filter is too large for the cap of {limit} values: fix a column, or use list_page"
    return ResourceExhaustedError("FILTER_TOO_LARGE", message, {"limit": limit, "unit": "values"})


def _is_unknown_to_node(error: RemitError, call: Call) -> bool:
    """Return whether a node lacks the path, the method or a field of a call that this SDK has built."""
    if error.reason == "UNKNOWN_PATH":  # any other path is the fault of the client's URL, or of a proxy
        return error.metadata.get("path") == call.path
    if error.reason == "INVALID_BODY":  # an invalid value has the same reason and metadata
        return error.message.startswith("unknown field")
    return error.reason in ("UNKNOWN_METHOD", "UNKNOWN_PARAMETER")


def warn_of_conditions(found: Iterable[object]) -> None:
    for text in found:
        warnings.warn(str(text), ConditionWarning, stacklevel=_level_of_application())


def _warn(results: list[object]) -> None:
    for result in results:
        match result:
            case {"set_role_conditions": {"warnings": list(found)}}:
                warn_of_conditions(found)
            case {"update_permission_rules": {"warnings": list(found)}}:
                for text in found:
                    warnings.warn(str(text), RulesWarning, stacklevel=_level_of_application())


def _level_of_application() -> int:
    """Return the stack level of the first frame outside this package, whose depth differs between the clients."""
    level, frame = 0, inspect.currentframe()
    while frame and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    return level


def _require_finished(results: list[object]) -> None:
    """Fail if a removal in a transaction is unfinished. Continuing it would also remove what later changes grant."""
    for number, result in enumerate(results, 1):
        for kind, fields in result.items() if isinstance(result, dict) else ():
            if isinstance(fields, dict) and fields.get("more"):
                text = f"the transaction was applied, but change {number} was too large to finish"
                text += f": call {kind} for the rest"
                raise FailedPreconditionError("REMOVAL_INCOMPLETE", text, {"change": str(number)})


def next_cursor(message: Json) -> str:
    pagination = field(message, "pagination", dict)
    return field(pagination, "next_cursor", str) if pagination.get("next_cursor") else ""


def _is_cacheable(permission: str, parents: Any) -> bool:
    # Check denies an empty permission where the other calls refuse it, so such an answer does not serve them.
    return bool(permission) and len(parents) <= MAX_CACHED_PARENTS


def _where_in(pages: list[Json]) -> Where:
    resources = [uri for page in pages for uri in texts(page, "resource_uris")]
    closed = [uri for page in pages for uri in texts(page, "closed_resources")]
    try:
        return Where(resources, closed)
    except InvalidArgumentError as error:
        raise unexpected("it contains an invalid resource") from error


def _description_in(message: Json) -> ResourceDescription:
    resource, name = field(message, "resource_uri", str), field(message, "display_name", str)
    parents, limited_links = tuple(texts(message, "parent_uris")), links_in(message, "limited_links")
    return ResourceDescription(resource, name, parents, field(message, "closed", bool), limited_links)


def _allowed_in(result: object, place: int) -> bool:
    if isinstance(result, dict) and result.get("error") is None:
        allowed = result.get("allowed")
        if allowed is True or allowed is False:
            return allowed
    if error := error_in(result):
        metadata = {**error.metadata, "question": str(place)}
        raise error_of(error.code, error.reason, f"check {place}: {error.message}", metadata)
    raise unexpected("a result has neither a decision nor an error")
