"""The reply to `GET /api/v1/history`; see docs/api.md."""

from rrdns.status.history import document, is_known, names_for, parse_since
from rrdns.status.view import View
from rrdns.web.replies import Response, error_reply, json_reply


def reply(view: View, since: str | None, node: str | None) -> Response:
    """Return the reply to a request with these query parameters."""
    try:
        start = 0.0 if since is None else parse_since(since, view.unix_now)
    except ValueError as error:
        return error_reply(400, error)
    if node is None:
        return json_reply(document(view.history, view.unix_now, start))
    names = names_for(view, node)
    if not is_known(view, names):
        return error_reply(
            404, f"no node, address or MX host named {node!r} is configured or in the history"
        )
    return json_reply(document(view.history, view.unix_now, start, names))
