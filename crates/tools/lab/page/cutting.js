// A line that the reader draws across the ring splits the cluster.

import { add } from "lab/dom.js";
import { distance } from "lab/layout.js";
import { isRecorded } from "lab/recorded-page.js";

/** @typedef {import("./layout.js").Point} Point */

/** A shorter line is a click. */
const SHORTEST = 40;

/**
 * @param {SVGSVGElement} svg
 * @param {() => [string, Point][]} hosts the nodes and clients with their positions
 * @param {(side: string[], isOneWay: boolean) => void} split gets the smaller side; with Shift the cut is one-way
 */
export function listenForCuts(svg, hosts, split) {
  const pointOf = (/** @type {PointerEvent} */ event) => new DOMPoint(event.clientX, event.clientY).matrixTransform(svg.getScreenCTM()?.inverse());
  svg.addEventListener("pointerdown", (press) => {
    // A finger scrolls the page. The menu splits any groups without a pointer.
    if (isRecorded() || press.button || press.pointerType === "touch" || /** @type {Element} */ (press.target).closest("[role=button], .message")) return;
    const start = pointOf(press);
    const line = add(svg, "line", { class: "cutting", x1: start.x, y1: start.y, x2: start.x, y2: start.y });
    svg.setPointerCapture(press.pointerId);
    svg.onpointermove = (move) => {
      line.setAttribute("x2", String(pointOf(move).x));
      line.setAttribute("y2", String(pointOf(move).y));
    };
    svg.onpointerup = svg.onpointercancel = (release) => {
      svg.onpointermove = svg.onpointerup = svg.onpointercancel = null;
      line.remove();
      const end = pointOf(release);
      if (release.type !== "pointerup" || distance(start, end) < SHORTEST) return;
      const isLeft = (/** @type {Point} */ { x, y }) => (end.x - start.x) * (y - start.y) < (end.y - start.y) * (x - start.x);
      const sides = [true, false].map((left) => hosts().filter(([, point]) => isLeft(point) === left).map(([name]) => name));
      const [smaller] = sides.sort((a, b) => a.length - b.length);
      if (smaller.length) split(smaller, release.shiftKey);
    };
  });
}
