"""Finding "did you mean" suggestions for a misspelled name."""

from rrdns.model.similar_names import near_names


def test_the_nearest_comes_first_if_it_is_near_enough() -> None:
    names = ["primary", "secondary", "prime"]
    assert near_names("primery", names) == ["primary"]
    assert near_names("primery", names, 2) == ["primary", "prime"]
    assert near_names("primery", names, 2, 0.8) == ["primary", "prime"]
    assert near_names("backup", names) == []
