"""Tests that a fetched list in the wrong encoding drops no customer."""

import pytest
from support.stages.service import Stage
from support.waiting import until
from support.worlds.served import content, loaded

from rrdns.features.domain_sources.fetcher import FetchError, parse_list
from rrdns.model.names import from_text
from rrdns.model.sources import Source

BOOKS = from_text("xn--bcher-kva.test.")


async def test_a_list_that_turns_to_latin_1_is_refused_whole(stage: Stage) -> None:
    export = stage.path.parent / "export.txt"
    export.write_bytes(b"b\xc3\xbccher.test\nm\xfcller.test\na.test\n")
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(f"{stage.path.read_text()}  - command: {{run: [cat, {export}]}}\n")
    async with stage.running() as service:
        await until(lambda: BOOKS in service.domain_lists.lists["cat"], "the first list")
        export.write_bytes(b"b\xfccher.test\na.test\n")
        await service.reload()
        assert "lacks xn--bcher-kva.test" in str(service.view().sources["cat"].trouble)
        assert BOOKS in service.domain_lists.lists["cat"]


@pytest.mark.parametrize(
    ("name", "encoding"), [("żółw.test", "cp1250"), ("ソフト.test", "shift_jis")], ids=ascii
)
def test_no_code_page_costs_a_served_domain(tmp_path, name, encoding):
    source, config = Source("cat", "default", None), loaded(tmp_path).config
    served = content([name.encode("idna").decode()])
    with pytest.raises(FetchError, match="not UTF-8"):
        parse_list({None: name.encode(encoding)}, source, config, served)
    domains, _, _ = parse_list({None: b"a.test\nm\xfcller.example\n"}, source, config, served)
    assert len(domains) == 1


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("пример.рф", b"m\xfcller.test"),
        ("müller.test", b"schm\xfcller.test"),
        ("müller.test", b"schmitt-keller.test # J\xfcrgen"),
    ],
    ids=ascii,
)
def test_an_international_domain_may_leave_beside_another_bad_line(tmp_path, name, line):
    source, config = Source("cat", "default", None), loaded(tmp_path).config
    served = content([name.encode("idna").decode()])
    domains, _, _ = parse_list({None: b"a.test\nALL\n" + line}, source, config, served)
    assert from_text("a.test.") in domains


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("пример.рф", "пример.рф".encode("cp1251")),
        ("żółw.test", b" ?\xf3?W.test. # a comment"),
        ("plain.test", b"plain.test\xa0"),
    ],
    ids=ascii,
)
def test_a_served_domain_is_recognized_on_an_untidy_line(tmp_path, name, line):
    source, config = Source("cat", "default", None), loaded(tmp_path).config
    with pytest.raises(FetchError, match="not UTF-8"):
        parse_list({None: line}, source, config, content([name.encode("idna").decode()]))
