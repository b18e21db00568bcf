"""The keys `transaction`, `agent` and `command` of `health`: their schema and their settings."""

from dataclasses import replace
from typing import Annotated, Any

from rrdns.config import hostnames, scalars
from rrdns.config.document import Scalar
from rrdns.config.fields import Port, Timeout, listed
from rrdns.config.schema_reader import (
    BeforeValidator,
    Model,
    PlainValidator,
    Read,
    WrapValidator,
    accepts,
    reshapes,
)
from rrdns.config.schema_reader import ValidationError as SchemaError
from rrdns.model.targets import AgentSettings, CommandSettings, Sample, TransactionSettings

_TRANSACTION, _AGENT, _COMMAND = TransactionSettings(), AgentSettings(), CommandSettings()
_ARGUMENT = {"type": ["string", "number", "boolean"]}
_FIELDS = {"interval": "interval_seconds", "timeout": "timeout_seconds", "run": "arguments"}


def _sender(value: Any) -> str:
    """Read a mail address; "" and "<>" are the null sender."""
    return "" if scalars.text(value) in ("", "<>") else hostnames.recipient(value)


@accepts(_ARGUMENT)
def _argument(value: Any) -> str:
    if isinstance(value, dict):
        raise ValueError('must be text: put a placeholder in quotes, such as "{address}"')
    text = value.text if isinstance(value, Scalar) else scalars.text(value)
    if "\0" in text:
        raise ValueError("must not contain a NUL character")
    return text


@reshapes(lambda schema: {**schema, "minItems": 1})
def _arguments(value: Any, read: Read) -> Any:
    arguments = read(value)
    if not arguments or not arguments[0]:
        raise ValueError("the list is empty: write a command and its arguments")
    return tuple(arguments)


class TransactionModel(Model):
    """The schema of `health.transaction`, the check that runs a test mail transaction."""

    interval: Timeout = _TRANSACTION.interval_seconds
    timeout: Timeout = _TRANSACTION.timeout_seconds
    sender: Annotated[str, PlainValidator(_sender)] | None = None
    recipient: Annotated[str, PlainValidator(hostnames.recipient)] | None = None
    samples: Annotated[
        list[Annotated[str, PlainValidator(scalars.choice(*Sample))]], BeforeValidator(listed)
    ] = []
    unfiltered: Annotated[str, PlainValidator(scalars.choice("remove", "alert"))] = "remove"


class AgentModel(Model):
    """The schema of `health.agent`, the check that queries an agent on the node."""

    port: Port = _AGENT.port
    interval: Timeout | None = None
    timeout: Timeout = _AGENT.timeout_seconds


class CommandModel(Model):
    """The schema of `health.command` when it is written as a mapping, not as a list."""

    run: Annotated[list[Annotated[str, PlainValidator(_argument)]], WrapValidator(_arguments)]
    interval: Timeout | None = None
    timeout: Timeout = _COMMAND.timeout_seconds


@reshapes(lambda schema: {"anyOf": [scalars.BOOLEAN, schema]})
def switchable(value: Any, read: Read) -> Any:
    """Read a check's settings. True selects the defaults; false disables it and returns None."""
    if value is None:
        # Raise an error so that `Model` treats a null value as an omitted key. Returning None would
        # disable the check.
        raise ValueError("is empty")
    if scalars.looks_boolean(value):
        return read({}) if scalars.boolean(value) else None
    return read(value)


@reshapes(lambda schema: {"anyOf": [scalars.FALSE, {"type": "array", "items": _ARGUMENT}, schema]})
def command_forms(value: Any, read: Read) -> Any:
    """Read `command`: a list of arguments or a mapping. False disables it and returns None."""
    if isinstance(value, Scalar):
        if scalars.looks_boolean(value) and not scalars.boolean(value):
            return None
        raise ValueError(
            "must be a list, because the command is run without a shell: write [PROGRAM, -H,"
            ' "{address}"]'
        )
    if not isinstance(value, list):
        return read(value)
    try:
        return read({"run": value})
    except SchemaError as error:
        # In the short form the file has no key `run`, so remove it from the error paths.
        raise SchemaError(each._replace(path=each.path[1:]) for each in error.findings) from None


def overridden[Settings: (TransactionSettings, AgentSettings, CommandSettings)](
    base: Settings, model: Model | None
) -> Settings | None:
    """Return `base` updated with the keys set in `model`, or None if the check is disabled."""
    if model is None:
        return None
    values = {_FIELDS.get(key, key): getattr(model, key) for key in model.model_fields_set}
    if "samples" in values:
        values["samples"] = tuple(dict.fromkeys(map(Sample, values["samples"])))
    if "unfiltered" in values:
        values["removes_unfiltered"] = values.pop("unfiltered") == "remove"
    return replace(base, **values)
