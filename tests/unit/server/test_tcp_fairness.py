"""Each event loop iteration answers a limited number of non-precompiled TCP queries in total."""

import asyncio

from rrdns.server.tcp_fairness import MISSES_A_TURN, Turns


async def test_a_turn_is_over_after_its_misses_and_others_wait_for_the_next() -> None:
    begun: list[str] = []
    turns = Turns(lambda: begun.append("turn"))
    for _ in range(MISSES_A_TURN):
        assert not turns.is_over
        turns.note_miss()
    assert turns.is_over
    turns.wait(lambda: begun.append("first"))
    turns.wait(lambda: begun.append("second"))
    assert begun == []
    await asyncio.sleep(0)
    assert begun == ["turn", "first", "second"]
    assert not turns.is_over


async def test_who_waits_longest_is_first_and_may_use_up_the_next_turn() -> None:
    served: list[int] = []
    turns = Turns(lambda: None)

    def use_up(number: int) -> None:
        served.append(number)
        for _ in range(MISSES_A_TURN):
            turns.note_miss()

    turns.note_miss()
    for number in range(3):
        turns.wait(lambda number=number: use_up(number))  # type: ignore[misc]
    for expected in ([0], [0, 1], [0, 1, 2]):
        await asyncio.sleep(0)
        assert served == expected
