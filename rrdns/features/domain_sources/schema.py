"""The keys of `domains` items that name SQL, URL, command and API sources.

To add a kind of source, add a line to `Item`. Its module is imported when a configuration first
uses the key.
"""

from importlib import import_module
from typing import Annotated, Any

from rrdns.config.document import Tree
from rrdns.config.fields import read_by
from rrdns.config.scalars import BOOLEAN
from rrdns.config.schema import DomainsModel
from rrdns.config.schema_reader import Read, WrapValidator, accepts, reshapes
lazy from rrdns.features.domain_sources.config import api_domains


class _LazyModel:
    """Stands in for a schema class of this package, and imports its module on first use."""

    def __init__(self, module: str, name: str) -> None:
        self._place = module, name
        self.__name__ = name

    def _made(self) -> Any:
        module, name = self._place
        return getattr(import_module(f"rrdns.features.domain_sources.{module}"), name)

    @property
    def model_fields(self) -> Any:
        return self._made().model_fields

    @property
    def others(self) -> Any:
        return self._made().others

    def model_validate(self, tree: Any) -> Any:
        return self._made().model_validate(tree)


@reshapes(lambda schema: schema)
def _unless_none(value: Any, read: Read) -> Any:
    return None if value is None else read(value)


def _kind(module: str, name: str) -> Any:
    return Annotated[_LazyModel(module, name), WrapValidator(_unless_none)]


@accepts(BOOLEAN)
def _api_domains(value: Tree) -> object:
    return api_domains(value)


class Item(DomainsModel):
    """One item of `domains`, with a key for each kind of source."""

    sql: _kind("sql", "SqlQuery") = None  # type: ignore[valid-type]
    url: _kind("url", "WebPage") = None  # type: ignore[valid-type]
    command: _kind("command", "Command") = None  # type: ignore[valid-type]
    api: Annotated[Any, read_by(_api_domains)] = None
