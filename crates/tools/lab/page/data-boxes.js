// Boxes beside the nodes that show their data: piles of writes, and the keys of one slot.

import { add, counted } from "lab/dom.js";
import { LINE, drawBox, drawLeader, drawLines, widthOf } from "lab/room.js";

/** @typedef {import("./room.js").Room} Room */

/** A pile has rows of bricks. */
const BRICK = { width: 10, height: 6, perRow: 14, rows: 3 };
const PADDING = 5;

/**
 * @param {Element} parent
 * @param {Room} room
 * @param {import("./losses.js").Pile} pile
 * @returns {boolean} whether it had room
 */
export function drawPile(parent, room, { place, isGone, count, share, lines }) {
  const rows = Math.min(BRICK.rows, Math.ceil(count / share / BRICK.perRow));
  const width = Math.max(BRICK.perRow * BRICK.width, ...lines.map(widthOf)) + 2 * PADDING;
  const box = room.takeAnywhere(room.node(place), width, lines.length * LINE + rows * BRICK.height + 2 * PADDING);
  if (!box) return drawCount(parent, room, place, isGone, count);
  drawLeader(parent, room.node(place), box);
  drawBox(parent, box, isGone ? "lost" : "piled");
  const [left, floor] = [box.x - (BRICK.perRow * BRICK.width) / 2, box.y - box.height / 2 + PADDING + rows * BRICK.height];
  const bricks = Array.from({ length: Math.min(count, Math.ceil(share * BRICK.perRow * rows)) }, (_, brick) => {
    const [x, y] = [left + (brick % BRICK.perRow) * BRICK.width, floor - (Math.floor(brick / BRICK.perRow) + 1) * BRICK.height];
    return `M${x} ${y}h${BRICK.width - 2}v${BRICK.height - 2}h${2 - BRICK.width}z`;
  });
  add(parent, "path", { class: isGone ? "bricks lost" : "bricks", d: bricks.join("") });
  drawLines(parent, { x: box.x, y: floor + (lines.length * LINE) / 2 }, lines, isGone ? "bad" : "warn");
  return true;
}

/**
 * A pile without its bricks, for a small ring.
 * @param {Element} parent
 * @param {Room} room
 * @param {number} place
 * @param {boolean} isGone
 * @param {number} count
 * @returns {boolean} whether it had room
 */
function drawCount(parent, room, place, isGone, count) {
  const lines = [counted(count, "write"), isGone ? "lost. Why?" : "only here"];
  const box = room.takeAnywhere(room.node(place), Math.max(...lines.map(widthOf)) + 2 * PADDING, lines.length * LINE + PADDING);
  if (!box) return false;
  drawLeader(parent, room.node(place), box);
  drawBox(parent, box, isGone ? "lost" : "piled");
  drawLines(parent, box, lines, isGone ? "bad" : "warn");
  return true;
}

/**
 * The keys of a slot on one node, in lines: a title, and the keys.
 * @param {number} slot
 * @param {import("./types.js").Holder} holder
 * @param {string[]} names of the nodes
 */
export function keysInWords(slot, { node, owns, to, from, count, keys }, names) {
  const part = to !== null ? `migrating to ${names[to]}` : from !== null ? `importing from ${names[from]}` : owns ? "owner" : "not the owner";
  const rest = count > keys.length ? [`and ${count - keys.length} more`] : count ? [] : ["no keys"];
  return [`slot ${slot} on ${names[node]}`, `(${part})`, ...keys, ...rest];
}

/** On a phone the ring has no room for keys, and they are listed below it. */
export const narrow = matchMedia("(max-width: 40rem)");

/**
 * @param {HTMLElement} parent
 * @param {string[][]} boxes each from `keysInWords`
 */
export function listKeys(parent, boxes) {
  if (parent.dataset.key === JSON.stringify(boxes)) return;
  parent.dataset.key = JSON.stringify(boxes);
  parent.replaceChildren();
  for (const [title, part, ...keys] of boxes) add(add(parent, "li", {}, `${title} ${part}: `), "b", {}, keys.join(", "));
}

/**
 * @param {Element} parent
 * @param {Room} room
 * @param {number} place
 * @param {string[]} lines from `keysInWords`
 */
export function drawKeys(parent, room, place, lines) {
  const box = room.takeAnywhere(room.node(place), Math.max(...lines.map(widthOf)) + 2 * PADDING, lines.length * LINE + PADDING);
  if (!box) return;
  const group = add(parent, "g", { class: "keys", role: "img", "aria-label": lines.join(", ") });
  drawLeader(group, room.node(place), box);
  drawBox(group, box, "");
  drawLines(group, box, lines, "").slice(0, 2).forEach((line) => line.classList.add("soft"));
}
