"""A minimal schema library: a class's annotations describe how to read a YAML mapping.

It imitates a small subset of pydantic, whose import would take a quarter of the start time. This
module handles lists, mappings and keys; the functions of `scalars` read single values. All errors
of a tree are collected and raised together.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Annotated, Any, ClassVar, NamedTuple, Self, Union, get_args, get_origin

Read = Callable[[Any], Any]
JsonSchema = dict[str, Any]

_NO_KEY: Any = ClassVar


class Finding(NamedTuple):
    """One validation error: its path, its kind, and the offending value.

    `kind` is one of:

    - ``value``: a reader rejected the value, and `message` says why.
    - ``mapping`` or ``list``: a value of that type was expected.
    - ``missing``: a required key is absent.
    - ``unknown``: the schema has no such key.
    """

    path: tuple[str | int, ...]
    kind: str
    value: Any
    message: str = ""


class ValidationError(Exception):
    """Carries all validation errors found in a YAML tree."""

    def __init__(self, findings: Iterable[Finding]) -> None:
        self.findings = tuple(findings)
        super().__init__("; ".join(each.message or each.kind for each in self.findings))

    def below(self, step: str | int) -> Iterable[Finding]:
        """Return the validation errors with a parent's key or index prepended to their paths."""
        return (each._replace(path=(step, *each.path)) for each in self.findings)


def accepts[Function: Callable[..., Any]](schema: JsonSchema) -> Callable[[Function], Function]:
    """Decorate a PlainValidator's function with the JSON Schema of the values that it accepts."""
    return _setting("json_schema", schema)


def reshapes[Function: Callable[..., Any]](
    change: Callable[[JsonSchema], JsonSchema],
) -> Callable[[Function], Function]:
    """Decorate a validator function with the change that it makes to its field's JSON Schema.

    For the functions of BeforeValidator and WrapValidator.
    """
    return _setting("reshape_schema", change)


def _setting[Function: Callable[..., Any]](
    attribute: str, value: object
) -> Callable[[Function], Function]:
    def decorate(function: Function) -> Function:
        setattr(function, attribute, value)
        return function

    return decorate


class PlainValidator(NamedTuple):
    """A validator that replaces a field's parser with `function`, which may raise ValueError."""

    function: Read

    def around(self, _: Read) -> Read:
        """Return a reader that calls `function` instead of the field type's own reader."""
        return _with_findings(self.function)


class BeforeValidator(NamedTuple):
    """Transforms the raw value with `function` before the field's reader gets it."""

    function: Read

    def around(self, read: Read) -> Read:
        """Return a reader that passes a value through `function` and then through `read`."""
        change = self.function
        return lambda value: read(change(value))


class WrapValidator(NamedTuple):
    """Reads a field with `function(value, inner_reader)`, which may raise ValueError."""

    function: Callable[[Any, Read], Any]

    def around(self, read: Read) -> Read:
        """Return a reader that calls `function(value, read)`."""
        function = self.function
        return _with_findings(lambda value: function(value, read))


def _with_findings(function: Read) -> Read:
    def read(value: Any) -> Any:
        try:
            return function(value)
        except ValueError as error:
            raise ValidationError([Finding((), "value", value, str(error))]) from error

    return read


class Field(NamedTuple):
    """One key of a model: its type annotation, and its default (``...`` if it is required)."""

    annotation: Any
    default: Any

    def is_required(self) -> bool:
        """Return whether the key is required, that is, has no default."""
        return self.default is ...


class Model:
    """The base class of schemas: each annotated attribute is a YAML key, with its default.

    `others` is the value type for undeclared keys. If it is None, undeclared keys are errors.
    `model_fields_set` holds the keys that are present in the file.
    Instances are treated as immutable.

    Setting an optional key to null is normally the same as omitting it. The exception is a key
    whose type allows None: there null sets the value to None, which overrides a default
    (``http: null``) or an inherited value.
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
        """Build an instance from a parsed YAML mapping. Raises ValidationError."""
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
                    if tree[key] is not None or cls.model_fields[key].is_required():
                        findings += error.below(key)
            elif cls.model_fields[key].is_required():
                findings.append(Finding((key,), "missing", tree))
        more = {key: value for key, value in tree.items() if key not in cls._readers}
        if cls.others is None:
            findings += (Finding((key,), "unknown", value) for key, value in more.items())
        else:
            more = {key: value for key, value in more.items() if value is not None}
            try:
                more = _all(more.items(), _reader(cls.others))
            except ValidationError as error:
                findings += error.findings
        if findings:
            raise ValidationError(findings)
        instance = cls(**values)
        vars(instance)["model_extra"] = more
        return instance

    def model_copy(self, *, update: dict[str, Any]) -> Self:
        """Return a copy with the values in `update` replaced."""
        instance = type(self)()
        vars(instance).update(vars(self) | update)
        return instance

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and self._values() == other._values()

    def __hash__(self) -> int:
        return hash((type(self), *self._values()))

    def __repr__(self) -> str:
        return f"{type(self).__name__}{self._values()}"

    def _values(self) -> tuple[Any, ...]:
        return (*(getattr(self, key) for key in self.model_fields), *self.model_extra.items())


def _reader(annotation: Any) -> Read:
    """Return the function that validates and converts values of an annotated type."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        own, *validators = arguments
        read = _same if isinstance(validators[0], PlainValidator) else _reader(own)
        for each in validators:
            read = each.around(read)
        return read
    if origin is Union:
        present = _reader(arguments[0])
        return lambda value: None if value is None else present(value)
    if origin in (list, tuple):
        return _items(origin, _reader(arguments[0]))
    if origin is dict:
        return _mapping(_reader(arguments[1]))
    # Look up `model_validate` only when a value occurs: the model class may be imported lazily.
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
    values, findings = {}, list[Finding]()
    for key, value in items:
        try:
            values[key] = read(value)
        except ValidationError as error:
            findings += error.below(key)
    if findings:
        raise ValidationError(findings)
    return values
