// Clients and terminals on the ring, and the way of their requests.

import { drawArrow } from "lab/arrows.js";
import { add } from "lab/dom.js";
import { towards } from "lab/layout.js";
import { LINE, drawBox, drawLines, widthOf } from "lab/room.js";

/** @typedef {import("./room.js").Room} Room */
/** @typedef {import("./types.js").ClientRequest} ClientRequest */
/** @typedef {{ name: string, kind: string, box: import("./room.js").Box }} Actor */

const HEIGHT = 2 * LINE + 4;
/** The room between a node and a client behind its wall, for the arrow of a request. */
const ARROW = 16;
/** The room that a wall takes around a client. */
const WALL = 22;
const NUMBERS = "①②③④⑤⑥⑦⑧⑨";
/** A label names at most this many characters of a reply. */
const LONGEST_REPLY = 14;

/**
 * Gives each client and terminal a position: in the middle of the ring, or beside its node if it is behind a wall.
 * @param {Room} room
 * @param {{ name: string, kind: string }[]} hosts
 * @param {import("./sides.js").Side[]} sides
 * @returns {Actor[]}
 */
export function placeActors(room, hosts, sides) {
  const { centre } = room.layout;
  return hosts.flatMap(({ name, kind }) => {
    const width = Math.max(widthOf(name), widthOf(kind)) + 10;
    const home = sides.find((side) => side.isWalled && side.hosts.includes(name))?.places[0];
    const middle = { ...centre, width, height: HEIGHT };
    if (home === undefined && room.isFree(middle)) {
      room.taken.push(middle);
      return [{ name, kind, box: middle }];
    }
    const anchor = home === undefined ? { ...centre, radius: 36 } : { ...room.node(home), radius: room.layout.halo + ARROW };
    const wall = home === undefined ? 0 : WALL;
    const box = room.take(anchor, width + wall, Math.max(HEIGHT, wall && width + wall));
    return box ? [{ name, kind, box: { ...box, width, height: HEIGHT } }] : [];
  });
}

/** @param {Element} parent @param {Actor} actor */
export function drawActor(parent, { name, kind, box }) {
  const group = add(parent, "g", { class: "actor", "data-actor": name });
  drawBox(group, box, "");
  drawLines(group, box, [kind, name], "")[0].classList.add("soft");
}

/**
 * The result of one hop: the class of its arrow, and the reply in a word or two.
 * @param {ClientRequest} request
 * @param {number} index
 * @param {number} ms
 * @returns {[string, string]}
 */
export function resultOf({ words, hops, to }, index, ms) {
  const { reply, isError } = hops[index];
  if (index === hops.length - 1 && (to === null || to > ms + 1e-6)) return ["waits", "no reply yet"];
  if (reply === null) return ["refused", "no reply"];
  // WAIT reports too few replicas with an ordinary number, not with an error.
  if (!isError && words[0].toUpperCase() === "WAIT" && Number(reply) < Number(words[1])) return ["refused", reply];
  if (!isError) return ["answered", reply.length > LONGEST_REPLY ? `${reply.slice(0, LONGEST_REPLY)}…` : reply];
  const [code] = reply.split(" ");
  return [code === "MOVED" || code === "ASK" ? "redirected" : "refused", code];
}

/**
 * An arrow to each node that was asked, with its reply.
 * @param {{ arrows: Element, labels: Element }} layers
 * @param {Room} room
 * @param {import("./room.js").Anchor} sender
 * @param {ClientRequest} request
 * @param {number} ms
 * @returns {string} the way of the request and its replies, as a path
 */
export function drawRequest({ arrows, labels }, room, sender, request, ms) {
  const { points, radius } = room.layout;
  const { hops } = request;
  const ways = hops.map(({ node }, index) => {
    // In a loop of redirections only the last visit to each node is drawn.
    if (hops.findLastIndex((hop) => hop.node === node) !== index) return "";
    const [mark, reply] = resultOf(request, index, ms);
    const [start, end] = [towards(sender, points[node], sender.radius), towards(points[node], sender, radius + 3)];
    drawArrow(arrows, start, end, mark).dataset.to = String(node);
    const text = request.sender === "node" ? `moves ${request.words[1]}` : `${hops.length > 1 ? `${NUMBERS[index] ?? `(${index + 1})`} ` : ""}${commandName(request)}: ${reply}`;
    room.labelLine(labels, start, end, text, mark);
    return `M${start.x} ${start.y}L${end.x} ${end.y}${request.sender === "node" || mark === "waits" ? "" : `L${start.x} ${start.y}`}`;
  });
  return ways.join("");
}

/** @param {ClientRequest} request */
function commandName({ words }) {
  // FORCE and TAKEOVER make another command of a failover.
  const [option] = /^CLUSTER FAILOVER (\w+)$/i.exec(words.join(" "))?.slice(1) ?? [];
  return option ? `FAILOVER ${option}` : words.slice(0, words[0].toUpperCase() === "CLUSTER" ? 2 : 1).join(" ");
}
