// The shapes of the messages that travel between the nodes.

import { add } from "lab/dom.js";
import { distance, towards } from "lab/layout.js";

/** @typedef {import("./types.js").Packet} Packet */
/** @typedef {import("./layout.js").Point} Point */

/** The outline of each kind of message. @type {Record<string, string>} */
const SHAPES = {
  // Circles stand for nodes, so these two are arrowheads that point to their receiver.
  ping: "M-2 -4l4 4l-4 4",
  pong: "M-4 -4l4 4l-4 4m5 -8l4 4l-4 4",
  meet: "M0 -5l5 5l-5 5l-5 -5z",
  fail: "M0 -8l8 14h-16z",
  "auth-req": "M0 -8l8 8l-8 8l-8 -8z",
  "auth-ack": "M-8 0l3 -3l3 3l7 -7l3 3l-10 10z",
  "auth-nack": "M-8 -3h16v6h-16z",
  update: "M-6 -6h12v12h-12z",
  lost: "M-5 -5l10 10m0 -10l-10 10",
  other: "M-4 -4h8v8h-8z",
};

/** While the run plays, more PINGs and PONGs than this are not drawn at once: they would hide everything else. */
const MOST_PINGS = 40;

/** In a larger cluster, the epochs of moving messages would cover each other. */
const FEW_NODES = 12;

/** Messages keep this far to the right, so that those in opposite directions pass each other. */
const LANE = 5;

/** How long the mark of a dropped message stays, in virtual ms. */
const MARKED = 1000;

/** Names that say more than those of the protocol. @type {Record<string, string>} */
const NAMES = { "auth-req": "a vote request", "auth-ack": "a vote", "auth-nack": "a refusal" };

/** @param {string} kind of a message */
export function messageName(kind) {
  return NAMES[kind] ?? kind.toUpperCase();
}

/** @param {string} kind of a message */
export function isPing(kind) {
  return kind === "ping" || kind === "pong";
}

/** @param {Packet} packet @param {string[]} names */
export function messageInWords([, , from, to, kind], names) {
  return `${messageName(kind)} from ${names[from]} to ${names[to]}`;
}

/** When a message is read, or else gets lost. @param {Packet} packet */
export function endOf([sent, read, , , , due]) {
  return read ?? due ?? sent;
}

/** @param {import("./types.js").Run} run @param {number} ms */
export function droppedAt({ hits }, ms) {
  return hits.filter(({ t, isDropped }) => isDropped && t <= ms + 1e-6 && ms < t + MARKED);
}

/**
 * Where the cross of a dropped message is: halfway between its nodes.
 * @param {import("./types.js").MessageHit} hit
 * @param {import("./layout.js").Layout} layout
 * @returns {Point | undefined}
 */
export function crossOf({ from, to }, { points }) {
  const [start, end] = [points[from], points[to]];
  return start && end && towards(start, end, distance(start, end) / 2);
}

/**
 * Where a message is. It waits at its sender while its path is cut, and at its receiver until it is read.
 * @param {Packet} packet
 * @param {import("./layout.js").Layout} layout
 * @param {number} ms
 * @param {number} shown as for `drawMessages`
 * @returns {Point}
 */
export function positionOf([sent, read, from, to, , due], { points, radius }, ms, shown) {
  const [a, b] = [points[from], points[to]];
  const length = distance(a, b) || 1;
  const edge = Math.min(radius + 9, length / 2);
  const part = Math.min(due !== null ? 1 : read === null ? 0.5 : 0, (ms - sent) / Math.max((due ?? sent) - sent, shown, 1e-3));
  const { x, y } = towards(a, b, edge + part * (length - 2 * edge));
  return { x: x - (LANE * (b.y - a.y)) / length, y: y + (LANE * (b.x - a.x)) / length };
}

/**
 * @param {{ trails: Element, packets: Element }} layers
 * @param {import("./layout.js").Layout} layout
 * @param {import("./overlay.js").Scene} scene `shown` is the shortest time that a flight is drawn to take,
 *   in virtual ms: most are faster than an eye. It is 0 while the run is paused.
 * @param {(packet: Packet) => void} open
 * @param {(place: number) => boolean} isVoter
 */
export function drawMessages(layers, layout, { packets, dropped, ms, shown, epochOf }, open, isVoter) {
  layers.trails.replaceChildren();
  layers.packets.replaceChildren();
  for (const hit of dropped) {
    const cross = crossOf(hit, layout);
    if (!cross) continue;
    const { from, to } = hit;
    const [start, end] = [layout.points[from], layout.points[to]];
    const { x, y } = cross;
    add(layers.trails, "line", { class: "trail onward fail", x1: start.x, y1: start.y, x2: end.x, y2: end.y });
    add(layers.packets, "path", { class: "dropped", "data-way": `${from} ${to}`, d: SHAPES.lost, transform: `translate(${x} ${y}) scale(1.5)` });
  }
  // The rare messages come last, so that they are on top.
  const pings = packets.filter((it) => isPing(it[4])).slice(0, shown ? MOST_PINGS : Infinity);
  for (const packet of [...pings, ...packets.filter((it) => !isPing(it[4]))]) {
    const [, read, from, to, kind, due] = packet;
    if (!layout.points[from] || !layout.points[to]) continue;
    const [start, { x, y }] = [layout.points[from], positionOf(packet, layout, ms, shown)];
    const isMinor = kind === "auth-req" && !isVoter(to);
    if (!isPing(kind) && !isMinor) {
      add(layers.trails, "line", { class: `trail ${kind}`, x1: start.x, y1: start.y, x2: x, y2: y });
      if (!shown) add(layers.trails, "line", { class: `trail onward ${kind}`, x1: x, y1: y, x2: layout.points[to].x, y2: layout.points[to].y });
    }
    const shape = read === null && due === null ? "lost" : kind;
    const group = add(layers.packets, "g", { class: `message${isMinor ? " minor" : ""}`, "data-way": `${from} ${to}`, "data-type": kind, transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})` });
    add(group, "circle", { r: 10 });
    const degrees = (Math.atan2(layout.points[to].y - start.y, layout.points[to].x - start.x) * 180) / Math.PI;
    add(group, "path", { class: `packet ${shape}`, d: SHAPES[shape] ?? SHAPES.other, transform: isPing(shape) && `rotate(${degrees.toFixed(0)})` });
    // A message that stands still gets a label that covers nothing (overlay.js).
    const epoch = shown && layout.points.length <= FEW_NODES ? epochOf(packet) : undefined;
    if (epoch !== undefined) add(group, "text", { class: "note carried", y: -12 }, `epoch ${epoch}`);
    group.addEventListener("click", () => open(packet));
  }
}

/**
 * What the shapes on the ring mean.
 * @param {HTMLElement} parent
 */
export function drawLegend(parent) {
  /** @type {[string, string][]} */
  const words = [["ping", "PING"], ["pong", "PONG"], ["meet", "MEET"], ["update", "UPDATE"], ["fail", "FAIL message"], ["auth-req", "vote request"], ["auth-ack", "vote"], ["auth-nack", "refusal"]];
  for (const [kind, word] of words) {
    const item = add(parent, "span", { "data-kind": kind });
    add(add(item, "svg", { viewBox: "-10 -10 20 20" }), "path", { class: `packet ${kind}`, d: SHAPES[kind] });
    item.append(` ${word}`);
  }
  const signs = [["suspicion", "◌ nodes that miss its reply"], ["ballot", "→ counted vote"], ["told", "◎ source"], ["told", "→ told"], ["told", "grey: not told yet"], ["due", "◜ time until it asks"], ["alarm", "! sees the cluster down"], ["data", "▬ how up to date"]];
  for (const [kind, words] of signs) add(parent, "span", { "data-kind": kind }, words);
  for (const words of ["● master", "○ replica"]) add(parent, "span", {}, words);
}
