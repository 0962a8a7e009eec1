// The ring: the places of the nodes, the links from replicas to their masters, and whether the cluster is up.

import { listenForCuts } from "lab/cutting.js";
import { narrow } from "lab/data-boxes.js";
import { add } from "lab/dom.js";
import { layOut } from "lab/layout.js";
import { drawMessages } from "lab/messages.js";
import { layOutTree } from "lab/news-tree.js";
import { hopsAt, newsStatus } from "lab/news.js";
import { drawFigure } from "lab/node-figure.js";
import { Overlay } from "lab/overlay.js";
import { shardColour } from "lab/shards.js";

/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {import("./types.js").Packet} Packet */
/** @typedef {import("./layout.js").Point} Point */

/**
 * @typedef {import("./overlay.js").Choices & {
 *   node: (place: number, element: Element) => void,
 *   message: (packet: Packet) => void,
 *   split: (side: string[], isOneWay: boolean) => void,
 * }} Choices
 */

/** In a larger place than this the picture is enlarged, in px. The style sheet's `--zoom` enlarges it sooner. */
const NATURAL = { width: 820, height: 440 };
/** In a lower place than this the picture is reduced, in px. */
const LOWEST = 290;
/** While all nodes have waited for less than this part of the node timeout, no suspicion is drawn. */
const CALM = 0.04;
/** With more nodes than this, news is shown as a tree instead of on the ring. */
const FEW_NODES = 12;

export class Ring {
  /**
   * @param {HTMLElement} parent
   * @param {import("./types.js").Run} run
   * @param {number[]} shards
   * @param {Choices} choices
   */
  constructor(parent, run, shards, choices) {
    const names = (this.names = run.nodes);
    this.shards = shards;
    this.zones = run.zones;
    this.choices = choices;
    this.layout = layOut(NATURAL, shards, run.zones, false);
    this.linksDrawn = "";
    this.statusDrawn = "";
    /** What was drawn last. @type {Parameters<Ring["draw"]> | null} */
    this.last = null;
    /** The news whose tree gives the nodes their positions. @type {import("./types.js").Rumour | undefined} */
    this.tree = undefined;
    this.packetsDrawn = "";
    parent.replaceChildren();
    this.svg = add(parent, "svg", { class: "ring", role: "group", "aria-label": "The nodes" });
    const below = add(this.svg, "g", { "aria-hidden": "true" });
    this.links = add(this.svg, "g", { class: "links" });
    this.trails = add(this.svg, "g", { "aria-hidden": "true" });
    this.status = add(this.svg, "g", { class: "status" });
    this.nodes = names.map((name, place) => {
      const node = add(this.svg, "g", { class: "node", tabindex: place === 0 ? 0 : -1, role: "button", "aria-haspopup": "dialog", "data-node": name });
      node.addEventListener("click", () => this.choices.node(place, node));
      node.addEventListener("keydown", (event) => this.key(event, place));
      return node;
    });
    this.packets = add(this.svg, "g", { class: "packets", "aria-hidden": "true" });
    this.overlay = new Overlay(below, add(this.svg, "g"), run);
    /** @type {import("./node-figure.js").Note[]} */
    this.notes = [];
    /** What each node was drawn from: only what is new is drawn. @type {string[]} */
    this.drawn = [];
    listenForCuts(/** @type {SVGSVGElement} */ (/** @type {Element} */ (this.svg)), () => this.hosts(), (side, isOneWay) => this.choices.split(side, isOneWay));
    this.fitInto(parent.clientWidth ? parent.getBoundingClientRect() : NATURAL);
    const observer = new ResizeObserver(([{ contentRect }]) => {
      if (!this.svg.isConnected) observer.disconnect();
      else if (contentRect.width && contentRect.height) this.fitInto(contentRect);
    });
    observer.observe(parent);
  }

  /** The nodes and clients with their positions. @returns {[string, Point][]} */
  hosts() {
    const nodes = this.names.map((name, place) => /** @type {[string, Point]} */ ([name, this.layout.points[place]]));
    const clients = this.overlay.actors.filter(({ kind }) => kind === "client");
    return [...nodes, ...clients.map(({ name, box }) => /** @type {[string, Point]} */ ([name, box]))];
  }

  /**
   * Gives the picture the shape of its place.
   * @param {{ width: number, height: number }} place
   */
  fitInto({ width, height }) {
    const zoom = Number(getComputedStyle(this.svg).getPropertyValue("--zoom")) || 1;
    const scale = Math.min(Math.max(0.5, height / LOWEST), Math.max(1, zoom * Math.min(width / NATURAL.width, height / NATURAL.height)));
    const size = { width: Math.round(width / scale), height: Math.round(Math.max(LOWEST, height / scale)) };
    this.svg.setAttribute("viewBox", `0 0 ${size.width} ${size.height}`);
    this.arrange(size);
    if (this.last) this.draw(...this.last);
  }

  /** @param {import("./layout.js").Size} size */
  arrange(size) {
    const ring = layOut(size, this.shards, this.zones, narrow.matches);
    this.layout = this.tree ? layOutTree(ring, this.tree) : ring;
    this.svg.classList.toggle("tree", Boolean(this.tree));
    this.linksDrawn = this.statusDrawn = this.packetsDrawn = "";
    this.drawn = [];
  }

  /**
   * Arrow keys go round the ring.
   * @param {KeyboardEvent} event
   * @param {number} place
   */
  key(event, place) {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const { order } = this.layout;
    const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
    if (event.key === "Enter" || event.key === " ") this.choices.node(place, this.nodes[place]);
    else if (step) this.focus(order[(order.indexOf(place) + step + order.length) % order.length]);
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  /** @param {number} place */
  focus(place) {
    this.nodes.forEach((node, index) => node.setAttribute("tabindex", index === place ? "0" : "-1"));
    this.nodes[place].focus();
  }

  /**
   * Draws the nodes as they are at a time.
   * @param {NodeState[]} states
   * @param {import("./overlay.js").Scene} scene
   * @param {number} timeout the node timeout
   */
  draw(states, scene, timeout) {
    this.last = [states, scene, timeout];
    const { ms, rumour } = scene;
    const tree = this.names.length > FEW_NODES ? rumour : undefined;
    if (tree !== this.tree) {
      this.tree = tree;
      this.arrange(this.layout.size);
    }
    const { points, radius } = this.layout;
    this.drawLinks(rumour ? [] : states, scene.sides);
    const gauges = scene.details.gauges && !rumour;
    const informed = new Set(rumour && hopsAt(rumour, ms).map(([, hearer]) => hearer));
    const lowestEpoch = Math.min(...states.filter((it) => it.process === "runs").map((it) => it.newest));
    this.nodes.forEach((node, place) => {
      const state = rumour ? { ...states[place], stands: null } : states[place];
      const colour = !rumour ? `s${shardColour(this.shards, place)}` : informed.has(place) ? "informed" : place === rumour.subject ? "subject" : "uninformed";
      const suspicions = scene.details.suspicions && !rumour ? this.suspicionsOf(states, place, ms, timeout) : [];
      const stands = state.process === "runs" ? state.stands : null;
      const left = stands && !stands.asked ? Math.max(0, stands.due - ms) : null;
      const hasEpoch = scene.hasCurrentEpochs && !rumour && state.process === "runs";
      const epoch = hasEpoch ? { number: state.newest, isAhead: state.newest > lowestEpoch } : null;
      const key = JSON.stringify([colour, gauges, epoch, suspicions, state.process, state.master, state.ok, state.slots > 0, state.lag, state.has, state.slots || state.thinks, stands, left === null ? null : Math.round(left / 10)]);
      if (this.drawn[place] === key) return;
      this.drawn[place] = key;
      const figure = { name: this.names[place], state, colour, suspicions, left, gauges, epoch };
      this.notes[place] = drawFigure(node, { at: points[place], radius }, figure);
    });
    const choices = { pile: this.choices.pile, zone: this.choices.zone, unplaced: this.choices.unplaced };
    this.overlay.draw(this.layout, scene, { notes: this.notes, isOff: states.map((state) => state.process === "off") }, choices);
    this.drawStatus(rumour ? newsStatus(rumour, this.names, ms) : scene.health);
    this.drawPackets(states, scene);
  }

  /**
   * A line from each replica to its master, unless the master is dead or its writes cannot get there.
   * @param {NodeState[]} states
   * @param {import("./sides.js").Side[]} sides
   */
  drawLinks(states, sides) {
    const isCut = (/** @type {number} */ place) => sides.some(({ places, unheard }) => places.includes(place) && unheard.includes(states[place].of ?? -1));
    const isAlive = (/** @type {number | null} */ place) => ["runs", "paused"].includes(states[place ?? -1]?.process);
    const links = states.map((state, place) => (state.process === "runs" && !state.master && !isCut(place) && isAlive(state.of) ? state.of : null));
    const key = JSON.stringify(links);
    if (key === this.linksDrawn) return;
    this.linksDrawn = key;
    this.links.replaceChildren();
    const { centre, points } = this.layout;
    links.forEach((master, place) => {
      if (master === null || master === undefined) return;
      const [from, to] = [points[place], points[master]];
      const half = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
      const bend = `${half.x + (centre.x - half.x) * 0.22} ${half.y + (centre.y - half.y) * 0.22}`;
      add(this.links, "path", { class: `link s${shardColour(this.shards, place)}`, "data-way": `${place} ${master}`, d: `M${from.x} ${from.y}Q${bend} ${to.x} ${to.y}` });
    });
  }

  /**
   * What the other nodes think of one; nothing while all is well.
   * @param {NodeState[]} states
   * @param {number} subject
   * @param {number} ms
   * @param {number} timeout
   * @returns {import("./node-figure.js").Suspicion[]}
   */
  suspicionsOf(states, subject, ms, timeout) {
    /** @type {import("./node-figure.js").Suspicion[]} */
    const suspicions = [];
    states.forEach((state, viewer) => {
      if (viewer === subject || state.process !== "runs") return;
      const since = state.waits?.[subject];
      const opinion = state.thinks[subject];
      const waited = since === undefined ? 0 : Math.min(1, Math.max(0, (ms - since) / timeout));
      suspicions.push([this.names[viewer], opinion, "PF".includes(opinion) ? 1 : Math.round(waited * 60) / 60]);
    });
    return suspicions.some(([, , part]) => part >= CALM) ? suspicions : [];
  }

  /** @param {{ mark: string, title: string, detail: string }} status */
  drawStatus({ mark, title, detail }) {
    if (title + detail === this.statusDrawn) return;
    this.statusDrawn = title + detail;
    this.status.replaceChildren();
    const [x, y] = [10, 20];
    add(this.status, "text", { class: `state ${mark}`, x, y }, title);
    add(this.status, "text", { class: "count", x, y: y + 17 }, detail);
  }

  /**
   * @param {NodeState[]} states
   * @param {import("./overlay.js").Scene} scene
   */
  drawPackets(states, scene) {
    // A message that is drawn anew between the press and the release gets no click.
    const key = String([scene.ms, scene.shown, scene.packets, JSON.stringify(scene.dropped)]);
    if (key === this.packetsDrawn) return;
    this.packetsDrawn = key;
    this.packets.classList.toggle("still", !scene.shown);
    drawMessages(this, this.layout, scene, (packet) => this.choices.message(packet), (place) => states[place].slots > 0);
  }
}
