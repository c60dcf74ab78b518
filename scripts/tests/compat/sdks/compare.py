"""Prints each change to the Python SDK's public types that breaks a program: python compare.py OLD NEW"""

import dataclasses
import importlib
import inspect
import pkgutil
import sys
from collections.abc import Callable, Iterator
from types import NoneType, UnionType
from typing import Any, ForwardRef, Literal, Union, clear_overloads, get_args, get_origin, get_overloads

PACKAGE = "remit_client"
Parameter = inspect.Parameter


@dataclasses.dataclass
class Function:
    """Has the signature of each overload, or else its own."""

    signatures: list[inspect.Signature]


def load(root: str) -> dict[str, Any]:
    """Return the public names, with the members of classes. Attributes become types."""
    sys.path.insert(0, f"{root}/src")
    clear_overloads()  # those of the other SDK have the same names
    package = importlib.import_module(PACKAGE)
    names = [m.name for m in pkgutil.iter_modules(package.__path__) if not m.name.startswith("_")]
    found: dict[str, Any] = {}
    for module in (package, *(importlib.import_module(f"{PACKAGE}.{name}") for name in names)):
        for name in module.__all__:
            found |= describe(f"{module.__name__}.{name}".removeprefix(f"{PACKAGE}."), getattr(module, name))
    for name in [name for name in sys.modules if name.startswith(PACKAGE)]:
        del sys.modules[name]
    return found


def describe(at: str, value: Any) -> Iterator[tuple[str, Any]]:
    if isinstance(value, property) and value.fget:
        yield at, inspect.signature(value.fget).return_annotation
    elif inspect.isfunction(value) or inspect.ismethod(value):
        yield at, Function([inspect.signature(one) for one in get_overloads(value) or [value]])
        yield f"{at} as {'a coroutine' if inspect.iscoroutinefunction(value) else 'a function'}", Any
    else:
        yield at, Any
    for owner in reversed(value.__mro__) if inspect.isclass(value) else ():
        if owner.__module__.startswith(PACKAGE):
            for name in vars(owner):
                if not name.startswith("_") or name in ("__init__", "__call__", "__iter__", "__enter__", "__aenter__"):
                    yield from describe(f"{at}.{name}", getattr(value, name))
            for name, kind in inspect.get_annotations(owner).items():
                if not name.startswith("_") and not isinstance(kind, dataclasses.InitVar):
                    yield f"{at}.{name}", kind


def alternatives(kind: Any) -> list[Any]:
    if get_origin(kind) in (Union, UnionType):
        return [one for member in get_args(kind) for one in alternatives(member)]
    if get_origin(kind) is Literal:
        return list(map(repr, get_args(kind)))
    kind = kind.__forward_arg__ if isinstance(kind, ForwardRef) else kind
    return kind.split(" | ") if isinstance(kind, str) else [NoneType if kind is None else kind]


def fits(source: Any, target: Any, provided: bool = False) -> bool:
    """Return whether a type is assignable to another. The classes of the two SDKs are matched by name."""
    # In a union, Any stands for None, which a reader need not expect.
    targets = [t for t in alternatives(target) if t is not Any] or [Any]
    sources = [s for s in alternatives(source) if not (provided and s is NoneType and Any in alternatives(target))]
    return all(any(fits_one(s, t, provided) for t in targets) for s in sources)


def fits_one(source: Any, target: Any, provided: bool) -> bool:
    if source in (Any, "Self") or target in (Any, object):
        return True
    ours, theirs = get_origin(source) or source, get_origin(target) or target
    if name_of(theirs) not in map(name_of, getattr(ours, "__mro__", [ours])):
        is_abstract = getattr(theirs, "__module__", "") == "collections.abc"
        if not (is_abstract and inspect.isclass(ours) and issubclass(ours, theirs)):
            return False
    if ours is theirs is tuple and len(get_args(source)) != len(get_args(target)):
        return False
    pairs = list(zip(get_args(source), get_args(target), strict=False))
    if ours is Callable and pairs and all(isinstance(side, list) for side in pairs[0]):
        given, taken = pairs.pop(0)
        if len(given) != len(taken) or not all(map(fits, taken, given)):
            return False
    return all(fits(s, t, provided) for s, t in pairs)


def name_of(kind: Any) -> str:
    return "None" if kind is NoneType else getattr(kind, "__name__", str(kind))


def compare_signatures(old: inspect.Signature, new: inspect.Signature) -> Iterator[str]:
    for place, (name, before) in enumerate(old.parameters.items()):
        after = new.parameters.get(name)
        if not after:
            yield f"({name}) is gone"
        elif before.kind < Parameter.KEYWORD_ONLY and (after.kind, list(new.parameters).index(name)) != (
            before.kind,
            place,
        ):
            yield f"({name}) has moved"
        elif not fits(before.annotation, after.annotation, provided=True):
            yield f"({name}) is provided, and changed from {before.annotation} to {after.annotation}"
    for name, after in new.parameters.items():
        was_optional = name not in old.parameters or old.parameters[name].default is not Parameter.empty
        is_variadic = after.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)
        if was_optional and after.default is Parameter.empty and not is_variadic:
            yield f"({name}) is now required"
    if not fits(new.return_annotation, old.return_annotation):
        yield f"() is read, and changed from {old.return_annotation} to {new.return_annotation}"


def compare_functions(old: Function, new: Function) -> Iterator[str]:
    """Compare each old signature with the new one that fits it best."""
    for signature in old.signatures:
        yield from min((list(compare_signatures(signature, other)) for other in new.signatures), key=len)


def compare(before: dict[str, Any], after: dict[str, Any]) -> Iterator[str]:
    for at, old in before.items():
        if at not in after:
            yield f"{at} is gone"
        elif isinstance(old, Function) and isinstance(after[at], Function):
            yield from (at + problem for problem in compare_functions(old, after[at]))
        elif not fits(after[at], old):
            yield f"{at} is read, and changed from {old} to {after[at]}"


if __name__ == "__main__":
    for line in compare(load(sys.argv[1]), load(sys.argv[2])):
        print(line)
