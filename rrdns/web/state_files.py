"""The metric family of problems with state files."""

from rrdns.web.metric_family import MetricFamily, Rows, Scrape


def _problems(scrape: Scrape) -> Rows:
    for each in scrape.view.state_files:
        yield (each.file, each.problem), 1


STATE_FILE_FAMILIES = (
    MetricFamily("rrdns_state_file_problem", "gauge",
           "1 while a state file is unreadable, set aside as damaged, or unwritable.",
           ("file", "problem"), _problems),
)  # fmt: skip
