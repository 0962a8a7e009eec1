// Arrows on the stage.

import { add } from "lab/dom.js";
import { distance, towards } from "lab/layout.js";

/** @typedef {import("./layout.js").Point} Point */

/** How far an arrow may bow to either side, in radii of a node. The straightest comes first. */
const BOWS = [0, 0.5, 1, 1.5, 2, 2.5].flatMap((it) => (it ? [it, -it] : [0]));

/**
 * @param {Element} parent
 * @param {Point} start
 * @param {Point} end
 * @param {string} mark its class
 * @param {number} [head] the length of its head
 * @param {Point} [bend] the control point of a curved arrow
 */
export function drawArrow(parent, start, end, mark, head = 9, bend = start) {
  const back = towards(end, bend, head);
  const [dx, dy] = [(end.y - back.y) / 2, (back.x - end.x) / 2];
  add(parent, "path", { class: `arrow-head ${mark}`, d: `M${end.x} ${end.y}L${back.x + dx} ${back.y + dy}L${back.x - dx} ${back.y - dy}z` });
  return add(parent, "path", { class: `arrow ${mark}`, d: `M${start.x} ${start.y}Q${bend.x} ${bend.y} ${back.x} ${back.y}` });
}

/**
 * An arrow from the edge of one node to that of another. It bows around third nodes, which would seem to be its start.
 * @param {Element} parent
 * @param {import("./layout.js").Layout} layout
 * @param {number} from
 * @param {number} to
 * @param {string} mark
 * @returns {Point[]} points along it, close enough to each other that no label fits between them
 */
export function joinNodes(parent, layout, from, to, mark) {
  const { points, radius } = layout;
  const bend = clearestBend(layout, points[from], points[to]);
  const [start, end] = [towards(points[from], bend, radius), towards(points[to], bend, radius * 1.1)];
  drawArrow(parent, start, end, mark, Math.max(6, radius / 2), bend).dataset.way = `${from} ${to}`;
  const count = Math.ceil(distance(start, end) / 10);
  return Array.from({ length: count + 1 }, (_, index) => {
    const between = (/** @type {Point} */ a, /** @type {Point} */ b) => towards(a, b, (distance(a, b) * index) / count);
    return between(between(start, bend), between(bend, end));
  });
}

/** @param {import("./layout.js").Layout} layout @param {Point} a @param {Point} b */
function clearestBend({ points, radius }, a, b) {
  const length = distance(a, b) || 1;
  const [dx, dy] = [(b.x - a.x) / length, (b.y - a.y) / length];
  const others = points.filter((it) => it !== a && it !== b).map(({ x, y }) => [((x - a.x) * dx + (y - a.y) * dy) / length, ((y - a.y) * dx - (x - a.x) * dy) / radius]);
  const between = others.filter(([along]) => along > 0 && along < 1);
  const overlaps = BOWS.map((bow) => between.reduce((sum, [along, aside]) => sum + Math.max(0, 1.4 - Math.abs(aside - 4 * bow * along * (1 - along))) ** 2, 0));
  const aside = 2 * radius * BOWS[overlaps.indexOf(Math.min(...overlaps))];
  return { x: (a.x + b.x) / 2 - dy * aside, y: (a.y + b.y) / 2 + dx * aside };
}
