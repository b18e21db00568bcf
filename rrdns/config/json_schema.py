"""Derives a JSON Schema (draft 7) from the classes that read the configuration.

The result must accept every valid file, whether the validator parses YAML 1.1 or 1.2. It may accept
more: rules that span several keys, and the syntax of names and addresses, are left to the reader.
"""

from typing import Annotated, Any, Union, get_args, get_origin

from rrdns.config.scalars import TEXT
from rrdns.config.schema_reader import JsonSchema, PlainValidator

_NULL: JsonSchema = {"type": "null"}


def json_schema(root: Any) -> JsonSchema:
    """Return the JSON Schema for the files that the model class `root` reads."""
    definitions: dict[str, JsonSchema] = {}
    return {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "rrdns configuration",
        **_of_model(root, definitions),
        "definitions": dict(sorted(definitions.items())),
    }


def _of_model(model: Any, definitions: dict[str, JsonSchema]) -> JsonSchema:
    properties, required = {}, []
    for key, field in model.model_fields.items():
        properties[key] = _of_type(field.annotation, definitions)
        if field.is_required():
            required.append(key)
        else:
            properties[key] = _or_null(properties[key])
    others = model.others
    return {
        "type": "object",
        "properties": properties,
        **({"required": required} if required else {}),
        "additionalProperties": others is not None and _or_null(_of_type(others, definitions)),
    }


def _of_type(annotation: Any, definitions: dict[str, JsonSchema]) -> JsonSchema:
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        return _of_validators(arguments[0], arguments[1:], definitions)
    if origin is Union:
        return _or_null(_of_type(arguments[0], definitions))
    if origin in (list, tuple):
        return {"type": "array", "items": _of_type(arguments[0], definitions)}
    if origin is dict:
        return {"type": "object", "additionalProperties": _of_type(arguments[1], definitions)}
    if annotation is Any:
        return {}
    name = annotation.__name__.removesuffix("Model")
    schema = _of_model(annotation, definitions)
    # Two features may have schema classes of the same name.
    while definitions.setdefault(name, schema) != schema:
        name = f"Other{name}"
    return {"$ref": f"#/definitions/{name}"}


def _of_validators(
    own: Any, validators: tuple[Any, ...], definitions: dict[str, JsonSchema]
) -> JsonSchema:
    if isinstance(validators[0], PlainValidator):
        undeclared = TEXT if own in (str, bytes) else {}
        schema: JsonSchema = getattr(validators[0].function, "json_schema", undeclared)
        validators = validators[1:]
    else:
        schema = _of_type(own, definitions)
    for validator in validators:
        schema = getattr(validator.function, "reshape_schema", _or_short_form)(schema)
    return schema


def _or_short_form(schema: JsonSchema) -> JsonSchema:
    """Extend a schema to allow any scalar or list.

    This is the default for a validator that does not declare its short forms with `@reshapes`.
    """
    return {"anyOf": [schema, {"type": ["string", "number", "boolean", "array"]}]}


def _or_null(schema: JsonSchema) -> JsonSchema:
    """Extend a schema to allow null, if possible without `anyOf`, which obscures errors."""
    if "type" in schema:
        types = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
        return {**schema, "type": list(dict.fromkeys([*types, "null"]))}
    if "enum" in schema:
        return {"enum": list(dict.fromkeys([*schema["enum"], None]))}
    # Among alternatives that fit equally badly, editors report the errors of the first. That should
    # be the mapping, so that a misspelled key is not answered with the values of a switch.
    forms = sorted(schema.get("anyOf", [schema]), key=lambda form: "enum" in form)
    return schema if not schema or _NULL in forms else {"anyOf": [*forms, _NULL]}
