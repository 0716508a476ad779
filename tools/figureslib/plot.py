"""Draws the rate of vector queries against their recall, as SVG. It measures nothing.

Both axes are logarithmic: that of the recall in the share of missed neighbours."""
import math
from typing import NamedTuple

# A panel and its margins, in pixels.
WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 240, 240, 64, 20, 56, 44
RECALL_MIN, RECALL_MAX = 0.8, 0.999
RECALL_TICKS = [RECALL_MIN, 0.9, 0.95, 0.99, RECALL_MAX]


class Line(NamedTuple):
    label: str
    style: str  # SVG attributes
    points: list[tuple[float, float]]  # a recall, and queries a second


def _text(x: float, y: float, text: str, anchor: str = "middle") -> str:
    return '<text x="%.0f" y="%.0f" text-anchor="%s">%s</text>' % (x, y, anchor, text)


def _x(recall: float) -> float:
    """An exact answer is drawn at the right edge."""
    misses = (1 - min(recall, RECALL_MAX)) / (1 - RECALL_MIN)
    return WIDTH * math.log(misses) / math.log((1 - RECALL_MAX) / (1 - RECALL_MIN))


def _rate_ticks(rates: list[float]) -> list[int]:
    """Returns the shortest run of 1, 2, 5, 10 ... that has all rates strictly inside it."""
    steps = [digit * 10**power for power in range(9) for digit in (1, 2, 5)]
    low = max((step for step in steps if step < min(rates)), default=1)
    high = min(step for step in steps if step > max(rates))
    return [step for step in steps if low <= step <= high]


def _panel(title: str, lines: list[Line]) -> list[str]:
    shown = [[point for point in line.points if point[0] >= RECALL_MIN] for line in lines]
    ticks = _rate_ticks([rate for points in shown for _, rate in points] or [1000])

    def y(rate: float) -> float:
        return HEIGHT * math.log(ticks[-1] / rate) / math.log(ticks[-1] / ticks[0])

    parts = [_text(WIDTH / 2, -10, title), _text(WIDTH / 2, HEIGHT + 34, "recall at 10")]
    for recall in RECALL_TICKS:
        parts += ['<path d="M%.0f 0V%d" stroke="#ddd"/>' % (_x(recall), HEIGHT),
                  _text(_x(recall), HEIGHT + 16, "%g" % recall)]
    for rate in ticks:
        parts += ['<path d="M0 %.0fH%d" stroke="#ddd"/>' % (y(rate), WIDTH),
                  _text(-6, y(rate) + 4, format(rate, ","), "end")]
    for line, points in zip(lines, shown, strict=True):
        places = [(_x(recall), y(rate)) for recall, rate in points]
        parts.append('<polyline points="%s" fill="none" stroke-width="2" %s/>'
                     % (" ".join("%.1f,%.1f" % place for place in places), line.style))
        parts += ['<circle cx="%.1f" cy="%.1f" r="1" stroke-width="3" %s/>' % (*place, line.style)
                  for place in places]
    return parts


def render(panels: dict[str, list[Line]]) -> str:
    """Draws a panel for each title. The legend is that of the first panel."""
    step = LEFT + WIDTH + RIGHT
    size = max(3, len(panels)) * step, TOP + HEIGHT + BOTTOM
    parts = ['<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d"' % size
             + ' viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">' % size,
             '<rect width="100%" height="100%" fill="#fff"/>',
             _text(12, 20, "Queries in a second of CPU time", "start")]
    for index, line in enumerate(next(iter(panels.values()))):
        x = step + LEFT + 110 * index
        parts += ['<path d="M%d 16h24" stroke-width="2" %s/>' % (x, line.style),
                  _text(x + 30, 20, line.label, "start")]
    for index, (title, lines) in enumerate(panels.items()):
        parts += ['<g transform="translate(%d %d)">' % (index * step + LEFT, TOP),
                  *_panel(title, lines), "</g>"]
    return "\n".join([*parts, "</svg>"]) + "\n"
