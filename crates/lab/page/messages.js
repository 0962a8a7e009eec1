// The shapes of the messages that travel between the nodes.

import { add } from "lab/dom.js";

/** @typedef {import("./types.js").Packet} Packet */
/** @typedef {import("./layout.js").Point} Point */

/** The outline of each kind of message. @type {Record<string, string>} */
const SHAPES = {
  ping: "M-3 0a3 3 0 1 0 6 0a3 3 0 1 0 -6 0",
  pong: "M-3 0a3 3 0 1 0 6 0a3 3 0 1 0 -6 0",
  meet: "M0 -5l5 5l-5 5l-5 -5z",
  fail: "M0 -8l8 14h-16z",
  "auth-req": "M0 -8l8 8l-8 8l-8 -8z",
  "auth-ack": "M-8 0l3 -3l3 3l7 -7l3 3l-10 10z",
  update: "M-6 -6h12v12h-12z",
  lost: "M-5 -5l10 10m0 -10l-10 10",
  other: "M-4 -4h8v8h-8z",
};

/** More PINGs and PONGs than this are not drawn at once: they would hide everything else. */
const MOST_PINGS = 40;

/** The part of its way at which a message other than PING and PONG appears. */
export const HEAD_START = 0.5;

/** Names that say more than those of the protocol. @type {Record<string, string>} */
const NAMES = { "auth-req": "a vote request", "auth-ack": "a vote" };

/** @param {string} kind of a message */
export function messageName(kind) {
  return NAMES[kind] ?? kind.toUpperCase();
}

/** @param {string} kind of a message */
export function isPing(kind) {
  return kind === "ping" || kind === "pong";
}

/**
 * The messages other than PING and PONG that have not arrived at a time, as if sent just then: a still picture has each at its
 * head start, and none that is only drawn longer than it took.
 * @param {Packet[]} packets
 * @param {number} ms
 * @returns {Packet[]}
 */
export function haltedAt(packets, ms) {
  return packets.flatMap(([, arrives, from, to, kind]) => (!isPing(kind) && arrives !== null && arrives > ms ? [[ms, arrives, from, to, kind]] : []));
}

/**
 * Draws the messages that are on their way at a time.
 * @param {Element} parent
 * @param {Packet[]} packets
 * @param {Point[]} points the place of each node
 * @param {number} ms
 * @param {number} shown the shortest time for which a message can be seen, in virtual ms: most are faster than an eye
 */
export function drawMessages(parent, packets, points, ms, shown) {
  parent.replaceChildren();
  let pings = 0;
  for (const [sent, arrives, from, to, kind] of packets) {
    const takes = Math.max((arrives ?? sent) - sent, shown);
    const part = (ms - sent) / takes;
    if (part < 0 || part > 1 || !points[from] || !points[to]) continue;
    if (isPing(kind) && ++pings > MOST_PINGS) continue;
    const isLost = arrives === null;
    // A lost message stops halfway. One that matters is seen at once, and not only when it comes out from under its sender.
    const way = Math.min(isLost ? 0.5 : 1, isPing(kind) ? part : HEAD_START + (1 - HEAD_START) * part);
    const [a, b] = [points[from], points[to]];
    const [x, y] = [a.x + (b.x - a.x) * way, a.y + (b.y - a.y) * way];
    if (!isPing(kind)) add(parent, "line", { class: `trail ${kind}`, x1: a.x, y1: a.y, x2: x, y2: y });
    const shape = isLost ? "lost" : kind;
    add(parent, "path", { class: `packet ${shape}`, d: SHAPES[shape] ?? SHAPES.other, transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})` });
  }
}

/**
 * What the shapes on the ring mean.
 * @param {HTMLElement} parent
 */
export function drawLegend(parent) {
  /** @type {[string, string][]} */
  const words = [["ping", "PING"], ["pong", "PONG"], ["meet", "MEET"], ["update", "UPDATE"], ["fail", "FAIL message"], ["auth-req", "vote request"], ["auth-ack", "vote"]];
  for (const [kind, word] of words) {
    const item = add(parent, "span", { "data-kind": kind });
    add(add(item, "svg", { viewBox: "-10 -10 20 20" }), "path", { class: `packet ${kind}`, d: SHAPES[kind] });
    item.append(` ${word}`);
  }
  const signs = [["suspicion", "◌ nodes that miss its reply"], ["due", "◜ time until it asks"], ["alarm", "! sees the cluster down"], ["data", "▬ how up to date"]];
  for (const [kind, words] of signs) add(parent, "span", { "data-kind": kind }, words);
  for (const words of ["● master", "○ replica"]) add(parent, "span", {}, words);
}
