// The free room on the ring. Each label and box gets a position where it covers no node and no earlier label.

import { add } from "lab/dom.js";
import { distance, towards } from "lab/layout.js";

/** @typedef {import("./layout.js").Point} Point */
/** A rectangle by its centre. @typedef {Point & { width: number, height: number }} Box */
/** The round thing that a label belongs to. @typedef {Point & { radius: number }} Anchor */

/** The height of a line of text, and its font size (`.note` in style.css). */
export const LINE = 15;
const FONT_SIZE = 12;
/** The distances from its anchor at which a box is tried. From the third on, a line leads to it. */
const GAPS = [3, 14, 32, 56, 86, 120];
/** The directions in which a box is tried, in sixteenths of a turn from the outward one. */
const TURNS = [0, 1, -1, 2, -2, 3, -3, 4, -4, 5, -5, 6, -6, 7, -7, 8];
/** The distance between the positions that are tried in the whole picture. */
const GRID = 8;

const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));
ruler.font = `700 ${FONT_SIZE}px ${getComputedStyle(document.body).fontFamily}`;

/** @param {string} text */
export function widthOf(text) {
  // All digits count alike, so that a label does not jump while it counts.
  return Math.ceil(ruler.measureText(text.replaceAll(/\d/g, "0")).width);
}

export class Room {
  /** @param {import("./layout.js").Layout} layout */
  constructor(layout) {
    this.layout = layout;
    /** @type {Box[]} */
    this.taken = [];
  }

  /** @param {number} place @returns {Anchor} */
  node(place) {
    return { ...this.layout.points[place], radius: this.layout.halo + 2 };
  }

  /**
   * Takes a free position near an anchor, outside the ring if possible.
   * @param {Anchor} anchor
   * @param {number} width
   * @param {number} height
   * @param {number} [farthest] the largest distance that is tried
   * @returns {Box | null}
   */
  take(anchor, width, height, farthest = Infinity) {
    const { centre } = this.layout;
    const outward = Math.atan2(anchor.y - centre.y, anchor.x - centre.x);
    const edge = (/** @type {number} */ share) => Math.max(-1, Math.min(1, share * 1.5)) / 2;
    for (const gap of GAPS.filter((it) => it <= farthest)) {
      for (const turn of TURNS) {
        const [dx, dy] = [Math.cos(outward + (turn * Math.PI) / 8), Math.sin(outward + (turn * Math.PI) / 8)];
        const [x, y] = [anchor.x + dx * (anchor.radius + gap) + edge(dx) * width, anchor.y + dy * (anchor.radius + gap) + edge(dy) * height];
        const box = { x, y, width, height };
        if (!this.isFree(box)) continue;
        this.taken.push(box);
        return box;
      }
    }
    return null;
  }

  /**
   * Like `take`, for a box that must be seen: if there is no room near its anchor, it gets the nearest free position.
   * @param {Anchor} anchor
   * @param {number} width
   * @param {number} height
   */
  takeAnywhere(anchor, width, height) {
    let best = this.take(anchor, width, height);
    if (best) return best;
    const { size } = this.layout;
    for (let y = height / 2 + 2; y < size.height; y += GRID) {
      for (let x = width / 2 + 2; x < size.width; x += GRID) {
        const box = { x, y, width, height };
        if ((!best || distance(anchor, box) < distance(anchor, best)) && this.isFree(box)) best = box;
      }
    }
    if (best) this.taken.push(best);
    return best;
  }

  /** @param {Box} box */
  isFree(box) {
    const { size, points, halo } = this.layout;
    const isInside = Math.abs(box.x - size.width / 2) <= (size.width - box.width) / 2 - 2 && Math.abs(box.y - size.height / 2) <= (size.height - box.height) / 2 - 2;
    const overlaps = (/** @type {Box} */ other) => Math.abs(box.x - other.x) < (box.width + other.width) / 2 + 2 && Math.abs(box.y - other.y) < (box.height + other.height) / 2 + 2;
    return isInside && !this.taken.some(overlaps) && points.every((point) => distance(point, nearest(box, point)) > halo + 1);
  }

  /**
   * Writes lines of text near an anchor, unless there is no room.
   * @param {Element} parent
   * @param {Anchor} anchor
   * @param {string[]} lines
   * @param {string} mark the class of the text
   * @param {number} [farthest]
   * @returns {boolean} whether it had room
   */
  label(parent, anchor, lines, mark, farthest) {
    const box = this.take(anchor, Math.max(...lines.map(widthOf)), lines.length * LINE, farthest);
    if (!box) return false;
    drawLeader(parent, anchor, box);
    drawLines(parent, box, lines, mark);
    return true;
  }

  /**
   * Writes a text near the middle of a line: beside it if there is room, and otherwise across it.
   * @param {Element} parent
   * @param {Point} start
   * @param {Point} end
   * @param {string} text
   * @param {string} mark
   */
  labelLine(parent, start, end, text, mark) {
    const length = distance(start, end);
    const middle = { ...towards(start, end, length / 2), radius: 3 };
    const line = Array.from({ length: Math.ceil(length / GRID) }, (_, index) => ({ ...towards(start, end, index * GRID), width: 2, height: 2 }));
    this.taken.push(...line);
    if (this.label(parent, middle, [text], mark, GAPS[1])) return;
    this.taken.length -= line.length;
    this.label(parent, middle, [text], mark, GAPS[3]);
  }

  /**
   * Writes lines of text beside one of some nodes: as close as possible, and near the middle of them.
   * @param {Element} parent
   * @param {number[]} places
   * @param {string[]} lines
   * @param {string} mark
   * @param {number} [farthest]
   * @returns {boolean} whether it had room
   */
  labelNodes(parent, places, lines, mark, farthest = Infinity) {
    const members = this.layout.order.filter((place) => places.includes(place));
    const offCentre = (/** @type {number} */ place) => Math.abs(members.indexOf(place) - (members.length >> 1));
    const anchors = members.toSorted((a, b) => offCentre(a) - offCentre(b)).map((place) => this.node(place));
    return GAPS.some((gap) => gap <= farthest && anchors.some((anchor) => this.label(parent, anchor, lines, mark, gap)));
  }
}

/** The point of a box that is nearest to a point. @param {Box} box @param {Point} point */
function nearest(box, point) {
  const within = (/** @type {number} */ it, /** @type {number} */ middle, /** @type {number} */ length) => Math.max(middle - length / 2, Math.min(middle + length / 2, it));
  return { x: within(point.x, box.x, box.width), y: within(point.y, box.y, box.height) };
}

/**
 * A line from an anchor to its box, unless the two are close.
 * @param {Element} parent
 * @param {Anchor} anchor
 * @param {Box} box
 */
export function drawLeader(parent, anchor, box) {
  const end = nearest(box, anchor);
  if (distance(anchor, end) - anchor.radius < 18) return;
  const start = towards(anchor, end, anchor.radius);
  add(parent, "line", { class: "leader", x1: start.x, y1: start.y, x2: end.x, y2: end.y });
}

/**
 * @param {Element} parent
 * @param {Point} centre
 * @param {string[]} lines
 * @param {string} mark
 */
export function drawLines(parent, centre, lines, mark) {
  return lines.map((line, index) => {
    // A screen reader joins the lines of a button without this space.
    parent.append(" ");
    return add(parent, "text", { class: `note ${mark}`, x: centre.x, y: centre.y + (index - (lines.length - 1) / 2) * LINE + 4 }, line);
  });
}

/**
 * @param {Element} parent
 * @param {Box} box
 * @param {string} mark
 */
export function drawBox(parent, { x, y, width, height }, mark) {
  return add(parent, "rect", { class: `box ${mark}`, x: x - width / 2, y: y - height / 2, width, height, rx: 5 });
}
