"""`merged`, `followed` and `fitted` agree with plain dicts while sources and profiles change."""

import random

import pytest
from support.worlds.snapshots import contents

from rrdns.config.lists.claims import fitted, followed, merged
from rrdns.model.domains import NO_DOMAINS, DomainMapBuilder, have_same_blocks, newer_domains
from rrdns.model.names import from_text
from rrdns.model.zones import Profile

# Several times as many names as an overlay holds, but few enough for the sources to overlap.
NAMES = [from_text(f"{number}.test.") for number in range(4 * NO_DOMAINS.space)]
SOURCES = ("file", "api", "command", "sql")
PROFILES = ("default", "gold", "parked", "old")
STEPS = ("fetch", "put", "drop", "overrule", "remove", "reorder", "profile", "zone")
CONTENTS = contents("", "test.")


class World:
    """The profiles and each source's content, both as a domain map and as a plain dict."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.profiles = {name: Profile(name, CONTENTS) for name in PROFILES}
        self.maps = {}
        self.dicts = {}
        self.taken = []

    def step(self, space):
        """Make one random change; `space` is what the merged map's overlay can still hold."""
        source = self.random.choice(SOURCES)
        domains = self.maps.get(source, NO_DOMAINS)
        limit = self.random.choice([space, domains.space])
        count = self.random.choice([1, 5, limit, limit + 1, 2 * NO_DOMAINS.space])
        start = self.random.randrange(len(NAMES) - count)
        names = NAMES[start : start + count]
        # A source may name a profile that has been removed, and has its own objects of the others.
        profile = Profile(self.random.choice(PROFILES), CONTENTS)
        match self.random.choice(STEPS):
            case "fetch":
                self._fetch(source, names, profile)
            case "put":
                self._change(source, dict.fromkeys(names, profile), ())
            case "drop":
                self._change(source, {}, names)
            case "overrule":
                self._overrule(profile)
            case "remove":
                self.maps.pop(source, None)
                self.dicts.pop(source, None)
            case "reorder":
                self.maps = dict(reversed(self.maps.items()))
            case "profile":
                self._edit_or_remove(profile)
            case "zone":
                self.taken = names[: self.random.choice([0, 0, 3])]

    def _fetch(self, source, names, profile):
        builder = DomainMapBuilder()
        builder.add(names, profile)
        # The list repeats a name with another profile, which the first entry overrules.
        builder.add(names[:1], Profile(self.random.choice(PROFILES), CONTENTS))
        self.maps[source], self.dicts[source] = builder.build(), dict.fromkeys(names, profile)

    def _change(self, source, put, drop):
        self.maps[source] = self.maps.get(source, NO_DOMAINS).changed(put, drop)
        plain = self.dicts.setdefault(source, {})
        for name in drop:
            plain.pop(name, None)
        plain.update(put)

    def _overrule(self, winner):
        """Let the first source list all domains of a profile with the profile `winner`."""
        loser = self.random.choice(PROFILES)
        put = {
            name: winner
            for plain in self.dicts.values()
            for name, profile in plain.items()
            if profile.name == loser
        }
        self._change(next(iter(self.maps), SOURCES[0]), put, ())

    def _edit_or_remove(self, profile):
        if profile.name in self.profiles and self.random.random() < 0.5:
            del self.profiles[profile.name]
        else:
            self.profiles[profile.name] = profile


def plainly_fitted(plain, profiles, taken=()):
    return {
        name: profiles[profile.name]
        for name, profile in plain.items()
        if profile.name in profiles and name not in taken
    }


def check(domains, expected, profiles):
    """Compare a map with a dict. Equal profiles are not enough: it must have the current ones."""
    assert len(domains) == len(expected)
    assert sorted(domains) == sorted(expected)
    assert [name for name in NAMES if domains.get(name) is not expected.get(name)] == []
    # The C executor looks up each of these profiles, even one that no domain has.
    referred = [*domains.profiles, *filter(None, newer_domains(domains).values())]
    assert [each.name for each in referred if each is not profiles.get(each.name)] == []


def play(seed):
    """Check a random sequence of changes; return the situations that occurred."""
    world, seen = World(seed), set()
    lists, domains = {}, NO_DOMAINS
    for _ in range(25):
        world.step(domains.space)
        profiles, new, expected = world.profiles, {}, {}
        for source, content in world.maps.items():
            new[source] = fitted(content, profiles, world.taken)
            plain = plainly_fitted(world.dicts[source], profiles, world.taken)
            check(new[source], plain, profiles)
            expected = plain | expected
        whole = merged(new)
        check(whole, expected, profiles)
        if sum(map(bool, new.values())) > 1:
            is_shared = any(have_same_blocks(whole, each) for each in new.values())
            seen.add("merged in the overlay" if is_shared else "merged by a copy")

        known = fitted(domains, profiles, ())
        before, domains = domains, followed(known, lists, new)
        check(domains, expected, profiles)
        if len(domains) != len(before):
            is_shared = have_same_blocks(known, domains)
            seen.add("followed in the overlay" if is_shared else "followed by a copy")
        lists = new

        # Remove each profile on trial, because chance seldom picks one that was just overruled.
        used = {profile.name for profile in expected.values()}
        for gone in whole.profiles:
            others = {name: each for name, each in profiles.items() if name != gone.name}
            check(fitted(whole, others, ()), plainly_fitted(expected, others), others)
            if gone.name not in used and whole.newer is None:
                seen.add("removed an overruled profile")
    return seen


@pytest.mark.parametrize("seeds", [10, pytest.param(100, marks=pytest.mark.slow)])
def test_domain_maps_agree_with_dicts_and_refer_to_no_removed_profile(seeds):
    seen = set()
    for seed in range(seeds):
        seen |= play(seed)
    assert seen == {
        "merged in the overlay",
        "merged by a copy",
        "followed in the overlay",
        "followed by a copy",
        "removed an overruled profile",
    }
