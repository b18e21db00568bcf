"""Describes each domain source for the status."""

from dataclasses import replace

from rrdns.model.sources import SourceState
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.fetched_lists import FetchedLists
from rrdns.web.feature_status import FeatureStatus


def list_status(lists: DomainLists, fetched: FetchedLists) -> FeatureStatus:
    """Return the state of each list and of each pattern of zone files."""
    states, followed = {}, fetched.followed()
    for name, domains in lists.lists.items():
        state = followed[name].state if name in followed else SourceState()
        if name in lists.held_files:
            state = SourceState(good_at=lists.held_since, held_back=lists.held_files[name])
        states[name] = lists.skipped.counted(name, replace(state, domains=len(domains)))
    return FeatureStatus(sources={**states, **lists.zone_files}, concerns=lists.skipped.concerns())
