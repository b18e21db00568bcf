import pytest
from support.servers.fake_resolver import fake_resolver

from rrdns.features.delegation import queries
from rrdns.features.delegation.expected import Expected, ExpectedMx
from rrdns.features.delegation.report import Finding, SkippedCheck
from rrdns.model.names import from_text

EXPECTED = Expected((), (ExpectedMx(from_text("mx1.test.")),))


@pytest.mark.parametrize(
    ("failing", "kind"), [({"mx1.test."}, Finding), ({"mx1.test.", "random.test."}, SkippedCheck)]
)
async def test_servfail_counts_only_if_the_resolver_reaches_other_names(monkeypatch, failing, kind):
    monkeypatch.setattr(queries.secrets, "token_hex", lambda _: "random")
    with fake_resolver() as resolver:
        resolver.failing = failing
        (result,) = await queries.check_dns(EXPECTED, (resolver.endpoint,))
    assert type(result) is kind
