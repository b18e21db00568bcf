"""The field types of the schema, each annotated with its reader from `scalars`."""

from collections.abc import Callable
from typing import Annotated, Any

from rrdns.config import scalars
from rrdns.config.document import InvalidValue
from rrdns.config.scalars import DAY_SECONDS
from rrdns.config.schema_reader import BeforeValidator, PlainValidator, Read, reshapes
from rrdns.model.endpoints import Endpoint
from rrdns.model.zones import MAX_TTL_SECONDS


@reshapes(lambda schema: {"anyOf": [schema["items"], schema]} if "items" in schema else {})
def listed(value: Any) -> Any:
    """Wrap a single value in a list; return a list unchanged."""
    return value if isinstance(value, list) else [value]


def some(empty: Any, what: str = "name server") -> Callable[[Any, Read], Any]:
    """Return a validator that rejects an empty collection.

    A value that was already reported as invalid (`InvalidValue`) is replaced by `empty`.
    """

    @reshapes(lambda schema: schema)
    def validate(value: Any, handler: Read) -> Any:
        if isinstance(value, InvalidValue):
            return empty
        items = handler(value)
        if not items:
            raise ValueError(f"the list is empty: at least one {what} is needed")
        return items

    return validate


def read_by(reader: scalars.Reader) -> Any:
    """Return the `Annotated` metadata that makes the schema parse a field with `reader`."""
    return PlainValidator(reader)


Text = Annotated[str, PlainValidator(scalars.text)]
Texts = Annotated[tuple[Text, ...], BeforeValidator(listed)]
FilePath = Annotated[str, PlainValidator(scalars.file_path)]
ShortText = Annotated[str, PlainValidator(scalars.bounded_text(255))]
Word = Annotated[str, PlainValidator(scalars.word)]
Words = Annotated[list[Word], BeforeValidator(listed)]
Flag = Annotated[bool, PlainValidator(scalars.boolean)]
Address = Annotated[str, PlainValidator(scalars.address)]
Addresses = Annotated[list[Address], BeforeValidator(listed)]
Listen = Annotated[Endpoint, PlainValidator(scalars.endpoint)]
Network = Annotated[str, PlainValidator(scalars.network)]
Ttl = Annotated[int, PlainValidator(scalars.whole_seconds(0, MAX_TTL_SECONDS))]
Timer = Annotated[int, PlainValidator(scalars.whole_seconds(1, MAX_TTL_SECONDS))]
Timeout = Annotated[float, PlainValidator(scalars.duration(0.001, DAY_SECONDS))]
Refresh = Annotated[float, PlainValidator(scalars.duration(1, DAY_SECONDS))]
Port = Annotated[int, PlainValidator(scalars.whole_number(1, 65535))]
Count = Annotated[int, PlainValidator(scalars.whole_number(0, 1_000_000))]
Positive = Annotated[int, PlainValidator(scalars.whole_number(1, 1_000_000))]
Threshold = Annotated[int, PlainValidator(scalars.whole_number(1, 1000))]
