// The positions of the nodes in the tree of who told whom. Across a large ring, its arrows could not be followed.

import { distance, towards } from "lab/layout.js";

/** @typedef {import("./layout.js").Layout} Layout */
/** @typedef {import("./layout.js").Point} Point */

/** The height of the words in the corner. */
const TOP = 42;
/** How often the nodes are pushed apart. */
const ROUNDS = 150;

/**
 * The news starts in the middle, and each teller's hearers share its sector. Nodes that never hear it are on the rim.
 * @param {Layout} ring
 * @param {import("./types.js").Rumour} rumour
 * @returns {Layout}
 */
export function layOutTree(ring, { hops }) {
  const { size } = ring;
  const count = ring.points.length;
  /** By place; last, the nodes that nobody told. @type {number[][]} */
  const hearers = Array.from({ length: count + 1 }, () => []);
  const informed = new Set();
  for (const [, hearer, teller] of hops) {
    hearers[teller !== null && informed.has(teller) ? teller : count].push(hearer);
    informed.add(hearer);
  }
  const firstDepth = hearers[count].length === 1 ? 0 : 1;
  hearers[count].push(...ring.order.filter((place) => !informed.has(place)));
  const pitch = Math.sqrt((size.width * (size.height - TOP)) / count);
  const radius = Math.min(20, pitch * 0.29);
  const centre = { x: size.width / 2, y: (size.height + TOP) / 2 };
  const [wide, high] = [centre.x - radius - 4, size.height - centre.y - radius - 4];
  const leaves = hearers.filter((it) => !it.length).length;
  /** @type {Point[]} */
  const points = [];
  /** @type {number[]} */
  const order = [];
  let leaf = 0;
  /** @param {number} place @param {number} depth @returns {number} the most hops below it */
  const visit = (place, depth) => {
    const first = leaf;
    order.push(place);
    const height = Math.max(0, ...hearers[place].map((hearer) => visit(hearer, depth + 1) + 1));
    if (!height) leaf += 1;
    const [angle, out] = [(Math.PI * (first + leaf)) / leaves, height ? depth / (depth + height) : 1];
    // The longer sides of the picture get more of the leaves.
    const [dx, dy] = [Math.cos(angle) * Math.sqrt(high), Math.sin(angle) * Math.sqrt(wide)];
    const reach = out / Math.max(Math.abs(dx), Math.abs(dy));
    points[place] = { x: centre.x + wide * reach * dx, y: centre.y + high * reach * dy };
    return height;
  };
  hearers[count].forEach((place) => visit(place, firstDepth));
  const within = (/** @type {number} */ it, /** @type {number} */ middle, /** @type {number} */ half) => Math.max(middle - half, Math.min(middle + half, it));
  // Nodes in one straight line could never give way to each other, so every second one starts further in.
  order.forEach((place, index) => (points[place] = towards(points[place], centre, (index % 2) * radius)));
  for (let round = 0; round < ROUNDS; round++) {
    pushApart(points, Math.min(pitch * 0.86, radius * 3.6));
    points.forEach(({ x, y }, place) => (points[place] = { x: within(x, centre.x, wide), y: within(y, centre.y, high) }));
  }
  return { size, centre, order, points, radius, halo: radius };
}

/** @param {Point[]} points @param {number} least the distance that any two should have */
function pushApart(points, least) {
  for (let one = 0; one < points.length; one++) {
    for (let other = 0; other < one; other++) {
      const [a, b] = [points[one], points[other]];
      const gap = (distance(a, b) - least) / 2;
      if (gap < 0) [points[one], points[other]] = [towards(a, b, gap), towards(b, a, gap)];
    }
  }
}
