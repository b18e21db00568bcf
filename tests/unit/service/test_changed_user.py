"""A changed `server.user` waits for a restart, also in the health check process."""

from support.waiting import until


async def test_checks_go_on_after_a_reload_that_names_a_missing_user(stage, caplog):
    await stage.peers.add("127.0.4.1")
    await stage.peers.add("127.0.4.2")
    stage.write("127.0.4.1")
    async with stage.running() as service:
        stage.write("127.0.4.1", "127.0.4.2")
        text = stage.path.read_text()
        stage.path.write_text(text.replace("server:\n", "server:\n  user: no-such-user\n"))
        assert not (await service.reload()).refused

        async def both_pass():
            states = service.checking.checks.states.values()
            return [state.verdict for state in states] == ["up", "up"]

        await until(both_pass, "the new node passes its check")
    assert "event=checker_lost" not in caplog.text
