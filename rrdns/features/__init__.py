"""The optional features, one package each; `table.py` lists them."""

from typing import Protocol


class Handle[ComponentType](str):
    """A feature's package name, which also gives the type checker the class of its component.

    A feature that other code calls defines its handle as `COMPONENT` in its `__init__.py`.
    """

    __slots__ = ()


class Components(Protocol):
    """The components of the features that a server has loaded."""

    def get[ComponentType](self, handle: Handle[ComponentType]) -> ComponentType | None:
        """Return a feature's component, or None if the feature was never used."""

    async def require[ComponentType](self, handle: Handle[ComponentType]) -> ComponentType:
        """Return a feature's component, loading it if necessary; only on the main event loop."""
