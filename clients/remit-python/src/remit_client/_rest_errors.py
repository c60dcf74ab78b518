"""The errors that Django REST framework renders for each status."""

from http import HTTPStatus

from rest_framework import exceptions

_OWN: dict[HTTPStatus, type[Exception]] = {
    HTTPStatus.UNAUTHORIZED: exceptions.NotAuthenticated,
    HTTPStatus.FORBIDDEN: exceptions.PermissionDenied,
    HTTPStatus.NOT_FOUND: exceptions.NotFound,
}


def api_error(status: HTTPStatus) -> Exception:
    if status in _OWN:
        return _OWN[status]()
    error: Exception = exceptions.APIException(status.phrase, status.name.lower())
    vars(error)["status_code"] = status.value
    return error
