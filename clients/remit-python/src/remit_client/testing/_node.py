"""The REST calls of the double."""

import json
import os
import threading
import time
import uuid
from dataclasses import replace

import httpx

from .._core import (
    APPLY,
    BATCH_CHECK,
    CHECK,
    DESCRIBE_PRINCIPALS,
    DESCRIBE_RESOURCES,
    FILTER,
    LIST_FILTER,
    LIST_LINKS,
    LIST_RESOURCES,
    RESOURCE_STOPS,
    SCOPED_GROUPS,
    SCOPED_ROLES,
    STOP_ON_RESOURCE,
)
from .._errors import InvalidArgumentError, RemitError, UnimplementedError, error_of
from .._questions import Json
from .._resources import parse
from .._tokens import Token, parse_token
from . import _links, _reads, _scopes, _stops, _writes
from ._names import validate_text
from ._project import Project

MAX_CHANGES = 10_000


class Node:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._project = Project()
        self._token = Token(cluster=os.urandom(16), epoch=os.urandom(16), revision=1)
        self._writes: dict[uuid.UUID, tuple[Json, Json]] = {}  # requests and their answers, by id

    def handle(self, request: httpx.Request) -> httpx.Response:
        try:
            with self._lock:
                return httpx.Response(200, content=json.dumps(self._answer(request)))
        except RemitError as error:
            return httpx.Response(400, content=json.dumps(_error_fields(error)))

    def _answer(self, request: httpx.Request) -> Json:
        fields = dict(request.url.params) if not request.content else json.loads(request.content)
        try:
            json.dumps(fields, ensure_ascii=False).encode()
        except UnicodeEncodeError:
            raise InvalidArgumentError("INVALID_BODY", "a string in the request is not valid Unicode") from None
        self._project.end_what_is_due(time.time())
        if fields.get("dry_run"):
            raise _writes.unsupported("dry runs")
        if request.url.path == APPLY:
            return self._apply_once(uuid.UUID(request.headers["Remit-Request-Id"]), fields)
        if request.url.path == STOP_ON_RESOURCE:
            origin = {name: fields.pop(name) for name in ("reason", "on_behalf_of") if name in fields}
            transaction = {"changes": [{"stop_on_resource": fields}], **origin}
            applied = self._apply_once(uuid.UUID(request.headers["Remit-Request-Id"]), transaction)
            return {"token": applied["token"], **_reads.remaining_access(self._project, fields)}
        if text := fields.get("token"):
            token = parse_token(text)
            if token is None or not self._token.includes(token):
                message = f"invalid revision token {text!r}: this fake did not issue it"
                raise InvalidArgumentError("INVALID_REVISION_TOKEN", message, {"token": text})
        return {**self._read(request.url.path, fields), "token": str(self._token)}

    def _read(self, path: str, fields: Json) -> Json:
        if path == CHECK:
            [passed] = _reads.allowed(self._project, fields, fields["permissions"][0], fields["resource_uris"])
            return {"passed": passed}
        if path == BATCH_CHECK:
            return {"results": [self._result_of(question) for question in fields.get("checks", ())]}
        if path == FILTER:
            return {"resource_uris": self._filter(fields, fields["resource_uris"])}
        if path == LIST_RESOURCES:
            return _reads.list_resources(self._project, fields)
        if path == SCOPED_ROLES:
            return {"roles": _scopes.list_roles(self._project, fields["scope"]), "pagination": {}}
        if path == SCOPED_GROUPS and "member" not in fields:
            return {"groups": _scopes.list_groups(self._project, fields["scope"]), "pagination": {}}
        if path == DESCRIBE_RESOURCES:
            return {"resources": [_links.describe(self._project, parse(uri)) for uri in fields["resource_uris"]]}
        if path == DESCRIBE_PRINCIPALS:
            return {"principals": _links.describe_principals(self._project, fields["principal_ids"])}
        if path == LIST_LINKS:
            return {"links": _links.links_to(self._project, fields["resource_uri"]), "pagination": {}}
        if path == RESOURCE_STOPS:
            return {"stops": _stops.list_stops(self._project, fields), "pagination": {}}
        if path == LIST_FILTER:
            message = "the fake does not compute list filters: use a real node, from remit_client.testing.start_node"
            raise UnimplementedError("LIST_FILTERS_UNSUPPORTED", message)
        raise _writes.unsupported(path)

    def _filter(self, question: Json, resources: list[str]) -> list[str]:
        if not question["permission"]:
            _reads.allowed(self._project, question, "", resources[:1])  # a node finds other mistakes first
            raise InvalidArgumentError("INCOMPLETE_REQUEST", "permission is required, such as document.read")
        answers = _reads.allowed(self._project, question, question["permission"], resources)
        return [resource for resource, allowed in zip(resources, answers, strict=True) if allowed]

    def _result_of(self, question: Json) -> Json:
        try:
            return {"allowed": bool(self._filter(question, [question["resource_uri"]]))}
        except RemitError as error:
            return {"allowed": False, **_error_fields(error)}

    def _apply_once(self, request_id: uuid.UUID, fields: Json) -> Json:
        if request_id not in self._writes:
            self._writes[request_id] = fields, self._apply(fields)
            return self._writes[request_id][1]
        first, answer = self._writes[request_id]
        if fields != first:
            message = f"request ID {request_id} was already used for a different request: generate a new one"
            raise InvalidArgumentError("REQUEST_ID_REUSED", message, {"request_id": request_id.hex})
        # A node repeats the result of a single change, so that a client does not continue a finished removal.
        return answer if len(fields["changes"]) == 1 else {**answer, "results": []}

    def _apply(self, fields: Json) -> Json:
        for name in ("reason", "on_behalf_of"):
            if name in fields:
                validate_text(name, fields[name].replace("\r\n", "\n"))
        changes = fields["changes"]
        if len(changes) > MAX_CHANGES:
            raise InvalidArgumentError(
                "INVALID_BATCH_SIZE", f"the request has {len(changes)} changes: send 1 to {MAX_CHANGES} at a time"
            )
        draft, results = self._project.copy(), []
        for number, change in enumerate(changes, 1):
            try:
                results.append(_writes.make(draft, change, time.time()))
            except RemitError as error:
                if len(changes) == 1:
                    raise
                metadata = {**error.metadata, "change": str(number)}
                raise error_of(error.code, error.reason, f"change {number}: {error.message}", metadata) from None
        self._project, self._token = draft, replace(self._token, revision=self._token.revision + 1)
        return {"results": results, "token": str(self._token)}


def _error_fields(error: RemitError) -> Json:
    return {"error": {"code": error.code, "reason": error.reason, "message": error.message, "metadata": error.metadata}}
