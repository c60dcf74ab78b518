"""The settings of a client, from arguments and from the environment."""

import ipaddress
import math
import os
import re
import ssl
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TypeAlias

import httpx

from ._tls import CaFile, TlsSource

Authority: TypeAlias = str | os.PathLike[str] | ssl.SSLContext

DEFAULT_URL = "http://127.0.0.1:7600"
DEFAULT_TIMEOUT = 10.0


@dataclass(frozen=True)
class Settings:
    urls: tuple[httpx.URL, ...]
    key: str = field(repr=False)
    project: str
    tls: TlsSource
    timeout: float
    fail_fast_after: float | None = None


def read_settings(
    url: str | Sequence[str] | None,
    key: str | None,
    project: str | None,
    ca: Authority | None,
    insecure: bool | None,
    timeout: float,
    fail_fast_after: float | None = None,
) -> Settings:
    if url is None:
        url = os.environ.get("REMIT_URL") or DEFAULT_URL
    if insecure is None:
        insecure = os.environ.get("REMIT_INSECURE", "").strip().lower() in ("true", "1")
    if not isinstance(insecure, bool):  # "false" would count as true
        raise TypeError(f"invalid insecure {insecure!r}: expected True or False")
    texts = [text.strip() for text in (url.split(",") if isinstance(url, str) else url)]
    urls = tuple(dict.fromkeys(_parse_url(text, insecure) for text in texts if text))
    if not urls:
        raise ValueError(f"invalid url {url!r}: expected at least one URL, such as {DEFAULT_URL}")

    key = (os.environ.get("REMIT_KEY", "") if key is None else key).strip()
    if not re.fullmatch("[!-~]*", key):
        raise ValueError("the API key contains spaces or other invalid characters: pass only the key (remit_...)")
    if project is None:
        project = os.environ.get("REMIT_PROJECT", "").strip()
    if any(url.scheme == "https" for url in urls):
        tls = _tls_source(ca or os.environ.get("REMIT_TLS_CA"))
    else:
        tls = _tls_source(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))  # it is never used, and loading CAs takes a while
    return Settings(urls, key, project, tls, valid_timeout(timeout), _valid_threshold(fail_fast_after))


def _valid_threshold(seconds: float | None) -> float | None:
    if seconds is None:
        return None
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not 0 < seconds < math.inf:
        raise ValueError(f"invalid fail_fast_after {seconds!r}: expected a positive number of seconds, or None")
    return seconds


def valid_timeout(seconds: float) -> float:
    if not 0 < seconds < math.inf:
        raise ValueError(f"invalid timeout {seconds!r}: expected a positive number of seconds")
    return seconds


def is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _parse_url(text: str, insecure: bool) -> httpx.URL:
    if "@" in text:  # the message must not repeat a password
        raise ValueError("a node URL contains '@': remove the user and password, and set the key in REMIT_KEY")
    wrong = ValueError(f"invalid node URL {text!r}: expected a URL such as https://remit.example.com:7600")
    try:
        url = httpx.URL(text)
    except httpx.InvalidURL as error:
        raise wrong from error
    if url.scheme not in ("http", "https") or not url.host or url.query or url.fragment or (url.port or 0) > 65535:
        raise wrong
    is_loopback = url.host == "localhost" or (is_address(url.host) and ipaddress.ip_address(url.host).is_loopback)
    if url.scheme == "http" and not is_loopback and not insecure:
        raise ValueError(
            f"{text} would send the key over the network unencrypted: use https://, "
            "or allow it with insecure=True or REMIT_INSECURE=true"
        )
    return url


def _tls_source(ca: Authority | None) -> TlsSource:
    if not ca or isinstance(ca, ssl.SSLContext):
        context = ca if isinstance(ca, ssl.SSLContext) else httpx.create_ssl_context()
        return lambda: context
    try:
        return CaFile(ca).context
    except OSError as error:
        raise ValueError(f"cannot read the CA certificate {str(ca)!r} ({error}): expected a PEM file") from error
