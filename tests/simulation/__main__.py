"""Replays one sequence: `make simulate ARGS="SETUP EVENT..."`. Exits with 1 if it fails."""

import asyncio
import logging
import sys

from support.stages.scheduler import VirtualLoop

from rrdns.health.events import describe_result
from simulation import lookalikes, timed_properties, world
from simulation.conditions import CONDITIONS
from simulation.network import Network
from simulation.scheduled import SPACINGS, through_the_scheduler
from simulation.search import Search, violations
from simulation.setups import SETUPS

_PAUSES_SECONDS = (4, 50, 150)


def describe(moment):
    for server, states in moment.states.items():
        headline = moment.headline(server)
        returned = sorted(moment.returned(server))
        yield f"  {server} returns {returned}; {headline.level.name}: {headline.flow}"
        for node in moment.world.nodes:
            for target in moment.targets(server)[node.number]:
                state, met = states[target.key], node.met_by(server, target.family)
                notes = [describe_result(each.failure) for each in state.failed.values()]
                notes += [f"warning={warning.caution}" for _, warning in state.warnings]
                summary = " ".join([state.assessment.label, *notes])
                yield f"    {target.address} {sorted(met)}: {summary}"
    for violation in violations(moment):
        excuse = lookalikes.explanation(moment.world, violation) or "NOT EXPLAINED"
        place = f"property {violation.property}, node {violation.node.number}"
        yield f"  {place}: {violation.text} ({excuse})"


async def replay(name, words):
    lines = []
    with Network().plugged_in() as network:
        search = Search(name, network)
        for count in range(len(words) + 1):
            if count == len(words) or not words[count].startswith("+"):
                lines += [f"after {' '.join(words[:count]) or 'the start'}"]
                lines += describe(await search.settled(words[:count]))
        lines += ["after a further restart", *describe(await search.restarted(words))]
        await search.judge(words)
    phases = await through_the_scheduler(name, words)
    lines += ["through the real scheduler", *describe(phases[-1].moments[-1])]
    failures = search.report()
    for spacing in SPACINGS if len(SETUPS[name].servers) == 1 else ():
        for seconds in _PAUSES_SECONDS:
            phases = await through_the_scheduler(name, words, seconds, spacing)
            how = f"checks {spacing}, {seconds} s after each event"
            failures += [f"{how}: {each}" for each in timed_properties.violations(phases)]
    sys.stdout.write("\n".join([*lines, *failures, ""]))
    return bool(failures)


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in SETUPS:
        sys.exit(
            f"{__doc__}\n\nSetups: {' '.join(SETUPS)}\nConditions: {' '.join(CONDITIONS)}\n\n"
            f"{world.__doc__}"
        )
    logging.disable(logging.WARNING)
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        sys.exit(runner.run(replay(sys.argv[1], tuple(sys.argv[2:]))))
