"""A seeded simulation of senders: rrdns versus static round robin, with faulty or busy nodes."""

from statistics import mean

import pytest
from support.worlds.senders import Node, Simulation


@pytest.fixture(params=[1, pytest.param(8, marks=pytest.mark.slow)])
def seeds(request):
    return range(request.param)


def sometimes(result, share):
    return lambda now, chance: result if chance < share else "ok"


def silent_every_other_20_seconds(now, chance):
    return "silent" if now % 40 < 20 else "ok"


def with_one_sick_node(seeds, illness, **options):
    return [Simulation([Node(illness), Node(), Node()], seed, **options).run() for seed in seeds]


@pytest.mark.parametrize(
    ("illness", "most_late"),
    [(sometimes("hung", 0.3), 1 / 2), (silent_every_other_20_seconds, 1 / 3)],
)
def test_a_node_that_delays_mail_is_held_out(seeds, illness, most_late):
    ours, static = (
        with_one_sick_node(seeds, illness),
        with_one_sick_node(seeds, illness, static=True),
    )
    assert mean(each.late for each in ours) <= most_late * mean(each.late for each in static)
    assert max(each.changes_per_minute for each in ours) <= 0.5


@pytest.mark.parametrize("result", ["closed", "full"])
@pytest.mark.parametrize("share", [0.2, 0.5])
def test_quick_failures_do_not_make_the_answers_oscillate(seeds, result, share):
    outcomes = with_one_sick_node(seeds, sometimes(result, share))
    assert mean(each.changes_per_minute for each in outcomes) <= 0.5
    assert max(each.late for each in outcomes) == 0


def test_without_damping_they_do(seeds):
    outcomes = with_one_sick_node(seeds, silent_every_other_20_seconds, damping=False)
    assert min(each.changes_per_minute for each in outcomes) > 2.5


@pytest.mark.slow
def test_a_node_that_loses_one_connection_in_100_stays():
    # One hold costs a fifth of a run, so only the mean of several runs says anything.
    outcomes = with_one_sick_node(range(8), sometimes("closed", 0.01))
    assert mean(each.share(lambda answer: 0 in answer) for each in outcomes) >= 0.97


def under_load(seeds, illness=Node.illness, **options):
    """Simulate 80 % load: two mails a second, on three nodes with 10 sessions and 12 s per mail."""
    return [
        Simulation(
            [Node(illness, 10), Node(limit=10), Node(limit=10)],
            seed, rate=2, work_seconds=12, **options,
        ).run()
        for seed in seeds
    ]  # fmt: skip


def test_nodes_that_are_only_full_stay(seeds):
    ours, static = under_load(seeds), under_load(seeds, static=True)
    assert mean(each.share(lambda answer: len(answer) < 3) for each in ours) <= 0.05
    assert sum(len(each.delays) for each in ours) >= 0.99 * sum(len(each.delays) for each in static)


@pytest.mark.parametrize("death", ["closed", "silent"])
def test_a_dead_node_stays_out_while_the_others_are_full(seeds, death):
    def illness(now, chance):
        return death if now > 30 else "ok"

    ours, static = under_load(seeds, illness), under_load(seeds, illness, static=True)
    assert max(each.share(lambda answer: 0 in answer) for each in ours) == 0
    assert mean(each.share(lambda answer: answer != {1, 2}) for each in ours) <= 0.05
    assert sum(len(each.delays) for each in ours) >= 0.99 * sum(len(each.delays) for each in static)
