// The figure of one node on the ring: its role, what the other nodes think of it, and its election.

import { add } from "lab/dom.js";
import { isMember } from "lab/states.js";

/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {import("./layout.js").Point} Point */

/**
 * What another node thinks of this one: the name of that node, its opinion as in `NodeState.thinks`, and which part of the node
 * timeout has passed since its unanswered PING.
 * @typedef {[string, string, number]} Suspicion
 */

/**
 * @typedef {object} Figure
 * @property {string} name
 * @property {NodeState} state
 * @property {string} colour the class of its shard, or of its part in some news
 * @property {Suspicion[]} suspicions
 * @property {number | null} left how many ms are left until it asks for votes
 * @property {boolean} gauges whether it shows how much data it has, and that it sees the cluster down
 * @property {{ number: number, isAhead: boolean } | null} epoch its current epoch if that is shown, and whether another node has a lower one
 */

/** @typedef {{ at: Point, radius: number }} Place */

/** A figure is drawn in this size around the origin, and then scaled. @type {Place} */
const UNIT = { at: { x: 0, y: 0 }, radius: 24 };

/**
 * A short text beside a node.
 * @typedef {object} Note
 * @property {string} text
 * @property {string} mark whether it is bad news
 * @property {boolean} [isPersonal] whether it needs a label of its own, because the nodes are to be compared
 */

/**
 * A piece of a circle; angles are turns, clockwise from the top.
 * @param {Point} centre
 * @param {number} radius
 * @param {number} from
 * @param {number} to
 */
function arc(centre, radius, from, to) {
  const point = (/** @type {number} */ turn) => {
    const angle = (turn - 0.25) * 2 * Math.PI;
    return `${(centre.x + radius * Math.cos(angle)).toFixed(2)} ${(centre.y + radius * Math.sin(angle)).toFixed(2)}`;
  };
  const end = Math.min(to, from + 0.9999);
  return `M${point(from)}A${radius} ${radius} 0 ${end - from > 0.5 ? 1 : 0} 1 ${point(end)}`;
}

/** The size of a name before its figure is scaled. @param {string} name @param {number} scale */
function fontSizeOf(name, scale) {
  return UNIT.radius * Math.min(scale < 0.6 ? 0.9 : scale < 0.8 ? 0.78 : 0.68, 2.9 / Math.max(3, name.length));
}

/** Whether a node is large enough for its name. @param {string} name @param {number} radius */
export function hasName(name, radius) {
  const scale = radius / UNIT.radius;
  return fontSizeOf(name, scale) * scale >= 7;
}

/**
 * @param {Element} group what belongs to this node; a click on it chooses the node
 * @param {Place} where
 * @param {Figure} figure
 * @returns {Note} for the ring to place; the name of the group says the same to a screen reader
 */
export function drawFigure(group, where, figure) {
  const place = UNIT;
  const { at, radius } = place;
  const scale = where.radius / radius;
  const { name, state, colour, suspicions, gauges, epoch } = figure;
  const runs = state.process === "runs";
  const role = !runs ? state.process : state.master ? "master" : "replica";
  group.setAttribute("class", `node ${role} ${colour}`);
  group.setAttribute("transform", `translate(${where.at.x} ${where.at.y}) scale(${scale})`);
  group.replaceChildren();
  add(group, "circle", { class: "target", cx: at.x, cy: at.y, r: radius + 12 });
  const around = add(group, "g", { "aria-hidden": "true" });
  add(group, "circle", { class: "body", cx: at.x, cy: at.y, r: role === "master" ? radius : radius - 2 });
  const size = fontSizeOf(name, scale);
  const hasBar = gauges && runs && scale >= 0.6;
  if (hasName(name, where.radius)) add(group, "text", { class: "name", x: at.x, y: at.y + size * 0.36 - (hasBar ? 3 : 0), "font-size": size.toFixed(1) }, name);
  else add(group, "title", {}, name);
  if (hasBar) drawData(group, state);
  if (!runs || (gauges && !state.ok)) drawBadge(group, place, state.process);
  const opinion = drawSuspicions(around, place, suspicions);
  const says = (runs && drawElection(group, place, figure)) || (runs && (gauges || state.master) && dataInWords(state).text && opinion.mark === "soft" ? dataInWords(state) : opinion);
  if (epoch && scale >= 0.7) drawEpoch(group, place, epoch);
  const is = { runs: state.master ? "a master" : "a replica", paused: "paused", down: "dead", off: "without power" }[state.process];
  const alarm = runs && !state.ok ? ", sees the cluster down" : "";
  group.setAttribute("aria-label", `${name}, ${epoch ? `epoch ${epoch.number}, ` : ""}${is}${alarm}${says.text ? `, ${says.text}` : ""}`);
  return says;
}

/**
 * A tag at the lower edge of the node.
 * @param {Element} group
 * @param {Place} place
 * @param {NonNullable<Figure["epoch"]>} epoch
 */
function drawEpoch(group, { at, radius }, { number, isAhead }) {
  const text = `epoch ${number}`;
  const width = 5.8 * text.length + 6;
  // A screen reader joins the name and the epoch without this space.
  group.append(" ");
  const tag = add(group, "g", { class: `epoch${isAhead ? " newer" : ""}` });
  add(tag, "rect", { x: at.x - width / 2, y: at.y + radius - 9, width, height: 13, rx: 6.5 });
  add(tag, "text", { x: at.x, y: at.y + radius + 0.5 }, text);
}

/**
 * A bar inside the node: how much of its shard's data it has.
 * @param {Element} group
 * @param {NodeState} state
 */
function drawData(group, { master, slots, lag, has }) {
  // The smallest lag leaves a gap that can be seen.
  const share = master ? Number(slots > 0) : lag ? Math.min(0.85, has / 100) : 1;
  add(group, "rect", { class: "data-track", x: -12, y: 8, width: 24, height: 5 });
  add(group, "rect", { class: "data", x: -12, y: 8, width: 24 * share, height: 5 });
}

/** @param {NodeState} state @returns {Note} */
function dataInWords(state) {
  const { master, slots, lag } = state;
  if (master) return { text: slots ? "" : isMember(state) ? "no slots" : "not in the cluster", mark: "soft" };
  const amount = lag < 10_000 ? `${lag} bytes` : `${Math.round(lag / 1000)} kB`;
  return { text: lag > 0 ? `${amount} behind` : lag < 0 ? "not synced yet" : "", mark: "warn" };
}

/**
 * A sign at the upper right: the process does not run, or it sees the cluster down.
 * @param {Element} group
 * @param {Place} place
 * @param {NodeState["process"]} process
 */
function drawBadge(group, { at, radius }, process) {
  const [x, y] = [at.x + radius * 0.8, at.y - radius * 0.8];
  if (process === "runs") {
    add(group, "rect", { class: "alarm", x: x - 6, y: y - 8, width: 12, height: 16, rx: 3 });
    add(group, "path", { class: "bang", d: `M${x} ${y - 5}v6m0 2v2` });
  } else {
    add(group, "circle", { class: "badge", cx: x, cy: y, r: 8 });
    add(group, "path", { class: "gone", d: process === "paused" ? `M${x - 2.5} ${y - 3.5}v7m5 -7v7` : `M${x - 3.5} ${y - 3.5}l7 7m0 -7l-7 7` });
  }
}

/**
 * A piece of a circle for each other node: it fills while that node waits for an answer.
 * @param {Element} group
 * @param {Place} place
 * @param {Suspicion[]} suspicions
 * @returns {Note}
 */
function drawSuspicions(group, { at, radius }, suspicions) {
  const all = suspicions.length;
  const counts = { fail: 0, pfail: 0, waiting: 0 };
  suspicions.forEach(([viewer, opinion, part], index) => {
    const [from, to] = [index / all, (index + 1) / all - Math.min(0.02, 0.2 / all)];
    add(group, "path", { class: "track", d: arc(at, radius + 7, from, to) });
    if (part === 0) return;
    const kind = opinion === "F" ? "fail" : opinion === "P" ? "pfail" : "waiting";
    const piece = add(group, "path", { class: kind, d: arc(at, radius + (kind === "fail" ? 8 : 7), from, from + (to - from) * part) });
    const says = { fail: "has marked this node as FAIL", pfail: "thinks that this node is down (PFAIL)", waiting: "waits for an answer" }[kind];
    add(piece, "title", {}, `${viewer} ${says}`);
    counts[kind] += 1;
  });
  if (counts.fail) return { text: `marked FAIL by ${counts.fail} of ${all}`, mark: "bad" };
  // A single node that is cut off misses all others. A note at each of them would bury the one that matters.
  const isWorthNoting = (/** @type {number} */ count) => count > all / 10;
  if (isWorthNoting(counts.pfail)) return { text: `suspected by ${counts.pfail} of ${all} nodes`, mark: "warn" };
  return { text: counts.waiting > all / 2 ? `${counts.waiting} of ${all} await its reply` : "", mark: "soft" };
}

/**
 * The time until a replica asks for votes, and the votes that it has.
 * @param {Element} group
 * @param {Place} place
 * @param {Figure} figure
 * @returns {Note | null} nothing unless it is a candidate
 */
function drawElection(group, { at, radius }, { state, left }) {
  if (!state.stands) return null;
  if (left === null) {
    add(group, "circle", { class: "asking", cx: at.x, cy: at.y, r: radius + 6 });
    return { text: `${state.stands.votes} of ${state.majority} needed votes`, mark: "", isPersonal: true };
  }
  add(group, "path", { class: "due", d: arc(at, radius + 6, 0, Math.min(1, left / 1000)) });
  return { text: left < 1 ? "is about to ask" : `asks in ${Math.round(left)} ms`, mark: "", isPersonal: true };
}
