"""`dataclass` as in the standard library, for programs that start with hundreds of them.

The library compiles six functions for each class, which takes a quarter of a start. Here the
classes share five of them, and `__init__` is compiled once somebody makes many instances.
"""

import dataclasses
from collections.abc import Callable, Sequence
from dataclasses import MISSING, FrozenInstanceError
from operator import attrgetter, ge, gt, le, lt
from typing import TYPE_CHECKING, Any

__all__ = ["dataclass"]

# To compile `__init__` takes as long as to make some fifty instances without that.
_FEW = 20

if TYPE_CHECKING:
    from dataclasses import dataclass
else:

    def dataclass(
        *, frozen: bool = False, eq: bool = True, order: bool = False, **slots: bool
    ) -> Callable[[type], type]:
        """Return the decorator for these options, which mean what they mean in the library.

        `slots` may have `slots` and `weakref_slot`.
        """
        return lambda written: _made(written, frozen, eq, order, slots)


def _made(written: type, frozen: bool, eq: bool, order: bool, slots: dict[str, bool]) -> Any:
    own = set(vars(written))
    # The library would parse a signature for a class without it.
    written.__doc__ = written.__doc__ or written.__name__
    made: Any = dataclasses.dataclass(init=False, repr=False, eq=False, **slots)(written)
    compared = [each.name for each in dataclasses.fields(made) if each.compare]
    values = attrgetter(*compared) if compared else lambda _: ()
    methods: dict[str, Any] = {"__init__": _first_init(made), "__repr__": _repr}
    if eq:
        methods |= _comparing(values) if frozen else {**_comparing(values), "__hash__": None}
    if order:
        methods |= {f"__{sign.__name__}__": _ordering(values, sign) for sign in (lt, le, gt, ge)}
    if frozen:
        methods |= {"__setattr__": _keep, "__delattr__": _keep}
        if slots.get("slots"):
            methods |= _pickling([each.name for each in dataclasses.fields(made)])
    for name in methods.keys() - own:
        setattr(made, name, methods[name])
    return made


def _comparing(values: Callable[[Any], Any]) -> dict[str, Callable[..., Any]]:
    def __eq__(self: object, other: object) -> bool:  # noqa: N807
        if other.__class__ is not self.__class__:
            return NotImplemented
        return bool(values(self) == values(other))

    def __hash__(self: object) -> int:  # noqa: N807
        return hash(values(self))

    return {"__eq__": __eq__, "__hash__": __hash__}


def _ordering(
    values: Callable[[Any], Any], sign: Callable[[Any, Any], bool]
) -> Callable[[object, object], Any]:
    def compare(self: object, other: object) -> Any:
        if other.__class__ is not self.__class__:
            return NotImplemented
        return sign(values(self), values(other))

    return compare


def _first_init(made: Any) -> Callable[..., None]:
    """Return an `__init__` for a few instances.

    The class gets a compiled one for others, and for arguments that do not fit.
    """
    fields = dataclasses.fields(made)
    names = [each.name for each in fields]
    has_post_init = hasattr(made, "__post_init__")
    few = iter(range(_FEW))

    def __init__(self: object, *values: object, **named: object) -> None:  # noqa: N807
        given = {**dict(zip(names, values, strict=False)), **named}
        lacking = [each for each in fields if each.name not in given]
        for each in lacking:
            if each.default is not MISSING:
                given[each.name] = each.default
            elif each.default_factory is not MISSING:
                given[each.name] = each.default_factory()
        is_right = len(given) == len(names) == len(values) + len(named) + len(lacking)
        if not is_right or next(few, None) is None:
            made.__init__ = _init(fields, has_post_init)
            made.__init__(self, *values, **named)
            return
        for name in names:
            object.__setattr__(self, name, given[name])
        if has_post_init:
            made.__post_init__(self)

    return __init__


def _init(fields: Sequence["dataclasses.Field[Any]"], has_post_init: bool) -> Callable[..., None]:
    known: dict[str, Any] = {"_set": object.__setattr__, "_missing": MISSING}
    arguments, lines = ["self"], []
    for name, each in ((each.name, each) for each in fields):
        value, default = name, f"_default_{name}"
        if each.default is not MISSING:
            known[default] = each.default
            arguments.append(f"{name}={default}")
        elif each.default_factory is not MISSING:
            known[default] = each.default_factory
            arguments.append(f"{name}=_missing")
            value = f"{default}() if {name} is _missing else {name}"
        else:
            arguments.append(name)
        lines.append(f"_set(self, {name!r}, {value})")
    lines.append("self.__post_init__()" if has_post_init else "return")
    exec(f"def __init__({', '.join(arguments)}):\n " + "\n ".join(lines), known)  # noqa: S102
    made: Callable[..., None] = known["__init__"]
    return made


def _repr(self: Any) -> str:
    shown = (each.name for each in dataclasses.fields(self) if each.repr)
    values = ", ".join(f"{name}={getattr(self, name)!r}" for name in shown)
    return f"{type(self).__qualname__}({values})"


def _keep(self: object, name: str, *_value: object) -> None:
    raise FrozenInstanceError(f"cannot change {name!r} of {type(self).__name__}")


def _pickling(names: Sequence[str]) -> dict[str, Callable[..., Any]]:
    def __reduce__(self: object) -> tuple[type, tuple[Any, ...]]:  # noqa: N807
        return type(self), tuple(map(self.__getattribute__, names))

    return {"__reduce__": __reduce__}
