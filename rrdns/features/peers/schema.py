"""The keys of the section `peers`."""

from typing import Annotated

from rrdns.config import scalars
from rrdns.config.fields import FilePath, listed
from rrdns.config.schema_reader import BeforeValidator, Model, PlainValidator
from rrdns.model.endpoints import Endpoint


class PeersModel(Model):
    """`peers`: the name servers of our zones, and the secret that they share."""

    servers: Annotated[
        list[Annotated[Endpoint, PlainValidator(scalars.resolver)]], BeforeValidator(listed)
    ] = []
    secret_file: FilePath | None = None
