// Regions on the ring: the walls around the sides of a partition, and the zones.

import { add } from "lab/dom.js";

/** @typedef {import("./layout.js").Layout} Layout */
/** @typedef {import("./layout.js").Point} Point */
/** @typedef {import("./room.js").Room} Room */
/** @typedef {import("./sides.js").Side} Side */

/**
 * A path through some nodes that joins neighbours on the ring. With a wide stroke it is a band around them.
 * @param {Layout} layout
 * @param {number[]} places
 */
function pathThrough({ order, points }, places) {
  const pieces = places.map((place) => {
    const next = order[(order.indexOf(place) + 1) % order.length];
    return segment(points[place], points[places.includes(next) ? next : place]);
  });
  return pieces.join("");
}

/** @param {Point} from @param {Point} to */
function segment(from, to) {
  return `M${from.x} ${from.y}L${to.x + 0.01} ${to.y}`;
}

/**
 * @param {Element} parent
 * @param {Layout} layout
 * @param {Side[]} sides
 * @param {import("./actors.js").Actor[]} actors
 */
export function drawWalls(parent, layout, sides, actors) {
  for (const side of sides.filter((it) => it.isWalled)) {
    const home = layout.points[side.places[0]];
    const members = actors.filter((actor) => side.hosts.includes(actor.name));
    const bands = [{ d: pathThrough(layout, side.places), width: 2 * layout.halo }, ...members.map(({ box }) => ({ d: segment(home ?? box, box), width: box.width + 12 }))];
    const wall = add(parent, "g", { class: `wall${side.isOneWay ? " one-way" : ""}` });
    for (const { d, width } of bands) add(wall, "path", { class: "edge", d, "stroke-width": width + (layout.halo > 15 ? 9 : 4) });
    for (const { d, width } of bands) add(wall, "path", { class: "inside", d, "stroke-width": width });
  }
}

/**
 * @param {Element} parent
 * @param {Room} room
 * @param {Side[]} sides
 */
export function labelSides(parent, room, sides) {
  for (const { places, label, isWalled } of sides.filter((side) => side.label.length)) room.labelNodes(parent, places, label, isWalled ? "side walled" : "side");
}

/**
 * @param {(string | null)[]} zones by place
 * @returns {[string, number[]][]} each zone with the places of its nodes
 */
export function zonesOf(zones) {
  const names = [...new Set(zones)].flatMap((zone) => (zone ? [zone] : []));
  return names.map((name) => [name, zones.flatMap((zone, place) => (zone === name ? [place] : []))]);
}

/**
 * @param {Element} parent
 * @param {Layout} layout
 * @param {number[]} places
 * @param {boolean} isOff
 */
export function drawZone(parent, layout, places, isOff) {
  add(parent, "path", { class: `zone${isOff ? " off" : ""}`, d: pathThrough(layout, places), "stroke-width": 2.3 * layout.halo });
}
