// The whole run at a glance: a lane for each node, and what happened in it.

import { drawClientLane, drawClientLegend } from "lab/client-lanes.js";
import { drawCloseUp, electionFor } from "lab/closeup.js";
import { add, addButton } from "lab/dom.js";
import { shardColour } from "lab/shards.js";
import { subjectOf } from "lab/story.js";

/** @typedef {import("./types.js").Election} Election */
/** @typedef {import("./types.js").Run} Run */
/** @typedef {import("./states.js").StateHistory} StateHistory */

const GUTTER = 52, AXIS = 20, EDGE = 8, GAP = 28;
/** Distances between the marks of the axis, in ms. */
const STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 3e4, 6e4, 12e4, 3e5, 6e5];

/** Symbols of events: up, down, a fault, a broken promise. @type {Record<string, string>} */
const MARKS = { up: "M0 -5l5 8h-10z", down: "M0 5l5 -8h-10z", fault: "M1 -7l-5 8h4l-2 6l6 -8h-4z", broken: "M0 -6l6 6l-6 6l-6 -6z" };

/** The lanes of the nodes take at most this share of the window's height. */
const SHARE = 0.14;
/** The height of a client's lane, and the most clients that get one. */
const CLIENT_LANE = 12, MOST_CLIENTS = 6;
/** Lanes that are wider than this have room for a close-up of the elections. */
const WIDE = 900;
/** The part of the width that the close-up takes. */
const CLOSE_UP = 0.3;

/**
 * The time between the marks of an axis, in ms.
 * @param {number} span the time that it shows
 * @param {number} width in px
 */
export function axisStep(span, width) {
  return STEPS.find((it) => (span / it) * 56 < width) ?? 3.6e6 * Math.ceil((span * 56) / width / 3.6e6);
}

/** @param {number} nodes */
function laneHeight(nodes) {
  return Math.min(15, (innerHeight * SHARE) / nodes, innerHeight / 60);
}

/**
 * What a reader chooses in the lanes.
 * @typedef {object} Choices
 * @property {(ms: number) => void} moment
 * @property {(place: number) => void} role why a node has the role that it has at the moment that is shown
 */

export class Lanes {
  /**
   * @param {HTMLElement} parent
   * @param {Run} run
   * @param {StateHistory} history
   * @param {{ end: number, parting?: number }} times where they end, and where this run and the one beside it part
   * @param {Choices} choices
   */
  constructor(parent, run, history, { end, parting }, choices) {
    this.parent = parent;
    this.run = run;
    this.history = history;
    this.end = end;
    this.parting = parting;
    this.choices = choices;
    this.lane = 0;
    this.height = 0;
    this.width = 0;
    /** Where the whole run ends and the close-up begins. */
    this.right = 0;
    this.ms = 0;
    /** The time that is shown: all of it, unless the reader comes closer. */
    this.from = 0;
    this.span = end;
    /** @type {Element | null} */
    this.svg = null;
    /** What has not happened yet is pale. @type {Element | null} */
    this.later = null;
    /** @type {Element | null} */
    this.cursor = null;
    /** The election from close by, and what it shows. @type {{ election: Election | null, group: Element, cursor: Element, later: Element, span: [number, number] | null } | null} */
    this.closeUp = null;
    /** The question about the place that was clicked. @type {Element | null} */
    this.question = null;
    let start = 0;
    parent.onpointerdown = (event) => {
      if (event.target instanceof HTMLButtonElement) return;
      parent.setPointerCapture(event.pointerId);
      start = event.clientX;
      choices.moment(this.timeAt(event.clientX));
    };
    parent.onpointermove = (event) => {
      if (parent.hasPointerCapture(event.pointerId) && Math.abs(event.clientX - start) > 2) choices.moment(this.timeAt(event.clientX));
    };
    parent.onpointerup = (event) => {
      if (Math.abs(event.clientX - start) <= 2) this.offerQuestion(event);
    };
    this.resize();
  }

  /** @param {number} clientX */
  timeAt(clientX) {
    const x = clientX - this.parent.getBoundingClientRect().left;
    const span = this.closeUp?.span;
    if (span && x > this.right + GAP / 2) {
      const part = (x - this.right - GAP) / (this.width - EDGE - this.right - GAP);
      return span[0] + Math.max(0, Math.min(1, part)) * (span[1] - span[0]);
    }
    return Math.max(0, Math.min(1, (x - GUTTER) / (this.right - GUTTER))) * this.span + this.from;
  }

  /** @param {number} ms */
  x(ms) {
    return GUTTER + Math.max(0, Math.min(1, (ms - this.from) / this.span)) * (this.right - GUTTER);
  }

  /**
   * Whether something of this time can be seen.
   * @param {number} from
   * @param {number} to
   */
  shows(from, to) {
    return to >= this.from - 1e-6 && from <= this.from + this.span + 1e-6;
  }

  /**
   * Shows more time, or less.
   * @param {number} factor
   */
  zoom(factor) {
    this.span = Math.max(Math.min(10, this.end), Math.min(this.end, this.span * factor));
    this.centre();
  }

  /** Puts the moment into the middle, as far as the run goes. */
  centre() {
    this.from = Math.max(0, Math.min(this.ms - this.span / 2, this.end - this.span));
    this.resize();
  }

  resize() {
    const { run } = this;
    const lane = (this.lane = laneHeight(run.nodes.length));
    const clients = run.clients.slice(0, MOST_CLIENTS);
    const clientsTop = AXIS + lane * run.nodes.length;
    const height = (this.height = clientsTop + (clients.length && clients.length + 1) * CLIENT_LANE + 2);
    this.width = Math.max(280, this.parent.clientWidth);
    const hasCloseUp = this.width > WIDE && run.elections.length > 0;
    this.right = (this.width - EDGE) * (hasCloseUp ? 1 - CLOSE_UP : 1);
    this.closeUp = null;
    this.parent.replaceChildren();
    const svg = add(this.parent, "svg", { viewBox: `0 0 ${this.width} ${height}`, height, class: "lanes", "aria-hidden": "true" });
    this.svg = svg;
    const step = axisStep(this.span, this.right - GUTTER);
    for (let ms = Math.ceil(this.from / step) * step; ms <= this.from + this.span; ms += step) {
      add(svg, "line", { class: "grid", x1: this.x(ms), x2: this.x(ms), y1: AXIS - 4, y2: height });
      if (this.x(ms) < this.right - 22) add(svg, "text", { class: "axis", x: this.x(ms), y: 11 }, `${ms / 1000} s`);
    }
    for (const fault of run.faults.filter(({ from, to }) => this.shows(from, to))) {
      const box = add(svg, "rect", { class: "fault", x: this.x(fault.from), y: AXIS, width: Math.max(2, this.x(fault.to) - this.x(fault.from)), height: height - AXIS });
      add(box, "title", {}, `${fault.kind} fault, active in this period: ${fault.targets.join(" ").replaceAll(" | ", " cut off from ")}`);
    }
    for (const election of run.elections.filter(({ from, to }) => this.shows(from, to))) {
      add(svg, "rect", { class: "election", x: this.x(election.from), y: AXIS, width: Math.max(3, this.x(election.to) - this.x(election.from)), height: height - AXIS });
    }
    run.nodes.forEach((name, place) => this.drawLane(svg, name, place, AXIS + place * lane, lane));
    clients.forEach(({ name }, client) => {
      const y = clientsTop + client * CLIENT_LANE;
      drawName(svg, name, y + CLIENT_LANE / 2);
      drawClientLane(svg, this, client, y, CLIENT_LANE);
    });
    if (lane > 8) this.drawMarks(svg, lane);
    if (this.parting !== undefined && this.shows(this.parting, this.parting)) {
      const x = this.x(this.parting);
      add(add(svg, "line", { class: "parting", x1: x, x2: x, y1: AXIS - 4, y2: height }), "title", {}, "The runs diverge here");
    }
    this.later = add(svg, "rect", { class: "later", y: AXIS, height: height - AXIS });
    if (clients.length) drawClientLegend(svg, GUTTER, height - 3);
    this.cursor = add(svg, "g", { class: "cursor" });
    add(this.cursor, "line", { x1: 0, x2: 0, y1: 14, y2: height });
    add(this.cursor, "path", { d: "M-6 4h12v6l-6 6l-6 -6z" });
    this.draw(this.ms);
  }

  /** Shows the election of this moment from close by. */
  drawCloseUp() {
    const { run, svg, ms } = this;
    if (!svg || this.right >= this.width - EDGE) return;
    const election = electionFor(run, ms);
    if (this.closeUp?.election !== election || !this.closeUp) {
      this.closeUp?.group.remove();
      const group = add(svg, "g");
      const box = { left: this.right + GAP, right: this.width - EDGE, top: AXIS, bottom: this.height, lane: this.lane };
      const span = drawCloseUp(group, run, election, box);
      const later = add(group, "rect", { class: "later", y: AXIS, height: this.height - AXIS });
      const cursor = add(group, "line", { class: "now", y1: AXIS, y2: this.height });
      this.closeUp = { election, group, cursor, later, span };
    }
    const { span, cursor, later } = this.closeUp;
    const part = span ? (ms - span[0]) / (span[1] - span[0]) : 1;
    const [left, right] = [this.right + GAP, this.width - EDGE];
    const x = left + Math.max(0, Math.min(1, part)) * (right - left);
    cursor.setAttribute("transform", `translate(${part > 0 && part < 1 ? x.toFixed(1) : -9} 0)`);
    later.setAttribute("x", x.toFixed(1));
    later.setAttribute("width", (right - x).toFixed(1));
  }

  /**
   * A click on a lane can be asked about: why is this node no master here?
   * @param {PointerEvent} event
   */
  offerQuestion(event) {
    const box = this.parent.getBoundingClientRect();
    const place = Math.floor((event.clientY - box.top - AXIS) / this.lane);
    const name = this.run.nodes[place];
    if (!name) return;
    const state = this.history.at(this.ms)[place];
    const what = state.process !== "runs" ? `is ${name} not running` : state.master ? `is ${name} a master` : `is ${name} not a master`;
    this.question = addButton(this.parent, `Why ${what} here?`, () => this.choices.role(place), { class: "here" });
    const question = /** @type {HTMLElement} */ (this.question);
    question.style.left = `${Math.max(0, Math.min(event.clientX - box.left + 10, box.width - question.offsetWidth))}px`;
    question.style.top = `${AXIS + place * this.lane - question.offsetHeight - 2}px`;
  }

  /**
   * @param {Element} svg
   * @param {string} name
   * @param {number} place
   * @param {number} y
   * @param {number} lane
   */
  drawLane(svg, name, place, y, lane) {
    if (lane > 8) drawName(svg, name, y + lane / 2);
    const states = this.history.states[place];
    /** @type {[number, string][]} Kinds of bands, and where each begins. */
    const bands = [];
    for (const [from, state] of states) {
      const kind = state.process !== "runs" ? state.process : `${state.master ? "master" : "replica"}${state.ok ? "" : " cut"}`;
      if (bands.at(-1)?.[1] !== kind) bands.push([from, kind]);
    }
    bands.forEach(([from, kind], index) => {
      const end = bands[index + 1]?.[0] ?? this.run.end;
      if (!this.shows(from, end)) return;
      const [left, right] = [this.x(from), this.x(end)];
      const middle = y + lane / 2;
      const [role, isCut] = kind.split(" ");
      if (role === "master" || role === "replica") {
        const high = role === "master" ? lane * 0.62 : lane * 0.22;
        add(svg, "rect", { class: `band s${shardColour(this.history.shards, place)}`, x: left, y: middle - high / 2, width: Math.max(0, right - left), height: high });
        if (isCut) add(svg, "line", { class: "nocluster", x1: left, x2: Math.max(right, left + 2), y1: y + lane - 1, y2: y + lane - 1 });
      } else {
        add(svg, "line", { class: `absent ${role}`, x1: left, x2: right, y1: middle, y2: middle });
      }
    });
  }

  /**
   * @param {Element} svg
   * @param {number} lane
   */
  drawMarks(svg, lane) {
    for (const line of this.run.lines) {
      if (!MARKS[line.mark] || !this.shows(line.t, line.t)) continue;
      for (const who of line.who) {
        const place = this.run.nodes.indexOf(who);
        if (place < 0) continue;
        const at = `translate(${this.x(line.t).toFixed(1)} ${AXIS + place * lane + lane / 2})`;
        add(add(svg, "path", { class: `event ${line.mark}`, d: MARKS[line.mark], transform: at }), "title", {}, `${subjectOf(line)}${line.what}`);
      }
    }
  }

  /** @param {number} ms */
  draw(ms) {
    if (ms !== this.ms) this.question?.remove();
    this.ms = ms;
    if (!this.shows(ms, ms)) return this.centre();
    this.cursor?.setAttribute("transform", `translate(${this.x(ms).toFixed(1)} 0)`);
    this.later?.setAttribute("x", this.x(ms).toFixed(1));
    this.later?.setAttribute("width", String(Math.max(0, this.right - this.x(ms))));
    this.drawCloseUp();
  }
}

/**
 * @param {Element} svg
 * @param {string} name
 * @param {number} middle of its lane
 */
function drawName(svg, name, middle) {
  add(svg, "text", { class: "who", x: GUTTER - 8, y: middle + 4 }, name.length > 6 ? `…${name.slice(-5)}` : name);
}
