"""The language of the schema: classes whose annotations say how a mapping of the file is read.

It is a small part of pydantic's, whose import takes a quarter of a start. Functions of `scalars`
read each value. What stands here knows lists, mappings, and which keys there are. A whole tree is
read before its errors are raised together.
"""

from collections.abc import Callable, Iterable, Mapping
from types import UnionType
from typing import Annotated, Any, ClassVar, NamedTuple, Self, Union, get_args, get_origin

Read = Callable[[Any], Any]

_NO_KEY: Any = ClassVar


class Finding(NamedTuple):
    """An error: where it is, what `value` is not, and the text of a reader if it refused it.

    `kind` is ``value``, ``mapping``, ``list``, ``missing`` or ``unknown``.
    """

    path: tuple[str | int, ...]
    kind: str
    value: Any
    message: str = ""


class ValidationError(Exception):
    """All errors of a tree."""

    def __init__(self, findings: Iterable[Finding]) -> None:
        self.findings = tuple(findings)
        super().__init__("; ".join(each.message or each.kind for each in self.findings))

    def below(self, step: str | int) -> Iterable[Finding]:
        """Return the errors as those of a part of something larger."""
        return (each._replace(path=(step, *each.path)) for each in self.findings)


class PlainValidator(NamedTuple):
    """Makes the value; ValueError refuses it."""

    function: Read

    def around(self, _: Read) -> Read:
        """Return what reads a value so."""
        return _told(self.function)


class BeforeValidator(NamedTuple):
    """Changes what stands in the file before it is read."""

    function: Read

    def around(self, read: Read) -> Read:
        """Return what reads a value so."""
        change = self.function
        return lambda value: read(change(value))


class WrapValidator(NamedTuple):
    """Is called with the value and with what reads it; ValueError refuses it."""

    function: Callable[[Any, Read], Any]

    def around(self, read: Read) -> Read:
        """Return what reads a value so."""
        function = self.function
        return _told(lambda value: function(value, read))


def _told(function: Read) -> Read:
    def read(value: Any) -> Any:
        try:
            return function(value)
        except ValueError as error:
            raise ValidationError([Finding((), "value", value, str(error))]) from error

    return read


class Field(NamedTuple):
    """A key: how its value is read, and what it is without one."""

    annotation: Any
    default: Any

    def is_required(self) -> bool:
        """Return whether the key must be there."""
        return self.default is ...


class Model:
    """A mapping: each annotation is a key, with the default that it is set to.

    `others` says how the values of all other keys are read; by default there are none.
    `model_fields_set` are the keys that stand in the file. Nobody changes an instance.
    """

    model_fields: ClassVar[Mapping[str, Field]] = {}
    others: ClassVar[Any] = None
    model_fields_set: frozenset[str]
    model_extra: Mapping[str, Any]

    _readers: ClassVar[Mapping[str, Read]]

    def __init_subclass__(cls) -> None:
        own = {
            key: Field(annotation, vars(cls).get(key, ...))
            for key, annotation in cls.__annotations__.items()
            if get_origin(annotation) is not _NO_KEY
        }
        cls.model_fields = {**cls.model_fields, **own}

    def __init__(self, **values: Any) -> None:
        vars(self).update(values, model_fields_set=frozenset(values), model_extra={})

    @classmethod
    def model_validate(cls, tree: Any) -> Self:
        """Read a mapping. Raises ValidationError."""
        if not isinstance(tree, dict):
            raise ValidationError([Finding((), "mapping", tree)])
        if "_readers" not in vars(cls):
            cls._readers = {key: _reader(each.annotation) for key, each in cls.model_fields.items()}
        values, findings = dict[str, Any](), list[Finding]()
        for key, read in cls._readers.items():
            if key in tree:
                try:
                    values[key] = read(tree[key])
                except ValidationError as error:
                    findings += error.below(key)
            elif cls.model_fields[key].is_required():
                findings.append(Finding((key,), "missing", tree))
        more = {key: value for key, value in tree.items() if key not in cls._readers}
        if cls.others is None:
            findings += (Finding((key,), "unknown", value) for key, value in more.items())
        else:
            try:
                more = _all(more.items(), _reader(cls.others))
            except ValidationError as error:
                findings += error.findings
        if findings:
            raise ValidationError(findings)
        made = cls(**values)
        vars(made)["model_extra"] = more
        return made

    def model_copy(self, *, update: dict[str, Any]) -> Self:
        """Return a copy with other values of some keys."""
        made = type(self)()
        vars(made).update(vars(self) | update)
        return made

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and self._values() == other._values()

    def __hash__(self) -> int:
        return hash((type(self), *self._values()))

    def __repr__(self) -> str:
        return f"{type(self).__name__}{self._values()}"

    def _values(self) -> tuple[Any, ...]:
        return (*(getattr(self, key) for key in self.model_fields), *self.model_extra.items())


def _reader(annotation: Any) -> Read:
    """Return what reads values of this type."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        own, *validators = arguments
        read = _same if isinstance(validators[0], PlainValidator) else _reader(own)
        for each in validators:
            read = each.around(read)
        return read
    if origin in (Union, UnionType):
        present = _reader(arguments[0])
        return lambda value: None if value is None else present(value)
    if origin in (list, tuple):
        return _items(origin, _reader(arguments[0]))
    if origin is dict:
        return _mapping(_reader(arguments[1]))
    # The class may be imported only when there is such a value.
    return _same if annotation is Any else lambda tree: annotation.model_validate(tree)


def _same(value: Any) -> Any:
    return value


def _items(make: Read, read: Read) -> Read:
    def read_items(value: Any) -> Any:
        if not isinstance(value, list):
            raise ValidationError([Finding((), "list", value)])
        return make(value if read is _same else _all(enumerate(value), read).values())

    return read_items


def _mapping(read: Read) -> Read:
    def read_mapping(value: Any) -> Any:
        if not isinstance(value, dict):
            raise ValidationError([Finding((), "mapping", value)])
        return _all(value.items(), read)

    return read_mapping


def _all(items: Iterable[tuple[Any, Any]], read: Read) -> dict[Any, Any]:
    found, findings = {}, list[Finding]()
    for key, value in items:
        try:
            found[key] = read(value)
        except ValidationError as error:
            findings += error.below(key)
    if findings:
        raise ValidationError(findings)
    return found
