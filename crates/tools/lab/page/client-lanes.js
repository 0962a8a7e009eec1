// The lane of a client: its successes, its errors, the times at which it was blocked, and its lost writes.

import { add, counted } from "lab/dom.js";

/** @typedef {import("./lanes.js").Lanes} Lanes */

/**
 * The periods in which a count is not zero.
 * @param {number[]} counts by interval
 * @param {number} interval
 */
function periodsOf(counts, interval) {
  /** @type {[number, number][]} */
  const periods = [];
  counts.forEach((count, index) => {
    const last = periods.at(-1);
    if (count && last?.[1] === index * interval) last[1] += interval;
    else if (count) periods.push([index * interval, (index + 1) * interval]);
  });
  return periods;
}

/**
 * @param {Element} svg
 * @param {Lanes} lanes
 * @param {number} client its number
 * @param {number} y
 * @param {number} height
 */
export function drawClientLane(svg, lanes, client, y, height) {
  const { clients, lossGroups } = lanes.run;
  const { interval, ok, errors, blocked } = clients[client];
  /** @type {(periods: number[][], mark: string, title: string, top: number, share: number) => void} */
  const draw = (periods, mark, title, top, share) => {
    const pieces = periods.filter(([from, to]) => lanes.shows(from, to)).map(([from, to]) => {
      const width = Math.max(2, lanes.x(to) - lanes.x(from));
      return `M${lanes.x(from)} ${y + top * height}h${width}v${share * height}h${-width}z`;
    });
    if (pieces.length) add(add(svg, "path", { class: `client ${mark}`, d: pieces.join("") }), "title", {}, title);
  };
  draw(periodsOf(ok, interval), "answered", "successes", 0.1, 0.4);
  draw(blocked, "waits", "blocked: the client is waiting for replies", 0.55, 0.4);
  draw(periodsOf(errors, interval), "refused", "errors", 0.55, 0.4);
  for (const [, points] of lossGroups.flatMap((group) => group.clients).filter(([number]) => number === client)) {
    const [[from], [to, count]] = [points[0], points[points.length - 1]];
    draw([[from, to]], "lost", `${counted(count, "write")} acknowledged in this period will be lost`, 0, 0.55);
  }
}

/**
 * The colours of the clients' lanes in words, below them.
 * @param {Element} svg
 * @param {number} x
 * @param {number} y
 */
export function drawClientLegend(svg, x, y) {
  const text = add(svg, "text", { class: "client-legend", x, y });
  for (const [mark, words] of [["answered", "answered"], ["lost", "acknowledged writes that are lost later"], ["refused", "errors"], ["waits", "blocked"]]) {
    add(text, "tspan", { class: `client ${mark}` }, " ■ ");
    add(text, "tspan", {}, `${words} `);
  }
}
