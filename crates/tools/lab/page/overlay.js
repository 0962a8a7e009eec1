// Everything on the ring besides nodes and bus messages: regions, clients, requests, data and notes. They share the free room,
// so they are drawn together, the most important first.

import { drawActor, drawRequest, placeActors, resultOf } from "lab/actors.js";
import { LABELLED, drawAnswers, drawCountedVotes } from "lab/ballots.js";
import { drawKeys, drawPile, keysInWords, narrow } from "lab/data-boxes.js";
import { add } from "lab/dom.js";
import { towards } from "lab/layout.js";
import { crossOf, isPing, positionOf } from "lab/messages.js";
import { drawHops, hopsAt } from "lab/news.js";
import { hasName } from "lab/node-figure.js";
import { labelsOf, wrapped } from "lab/notes.js";
import { isRecorded } from "lab/recorded-page.js";
import { drawWalls, drawZone, labelSides, zonesOf } from "lab/regions.js";
import { LINE, Room, drawBox, drawLines, widthOf } from "lab/room.js";
import { calm } from "lab/transport.js";

/** @typedef {import("./layout.js").Layout} Layout */
/** @typedef {import("./types.js").ClientRequest} ClientRequest */

/**
 * The data of a moment.
 * @typedef {object} Scene
 * @property {number} ms
 * @property {import("./health.js").Health} health
 * @property {import("./sides.js").Side[]} sides
 * @property {{ name: string, kind: string }[]} hosts the clients and the terminal that are shown
 * @property {ClientRequest[]} requests
 * @property {import("./types.js").Packet[]} packets
 * @property {import("./types.js").MessageHit[]} dropped the messages that have just been dropped
 * @property {number} shown the shortest time for which a message can be seen; 0 while the run is paused
 * @property {import("./types.js").Rumour | undefined} rumour the news that is drawn instead of all else
 * @property {import("./ballots.js").Ballot[]} ballots
 * @property {import("./losses.js").Pile[]} piles
 * @property {{ slot: number | null, holders: import("./types.js").Holder[] }} keys
 * @property {(number | null)[]} epochs by place: the config epochs that are shown
 * @property {boolean} hasCurrentEpochs whether each node shows the highest epoch that it has seen
 * @property {(packet: import("./types.js").Packet) => number | undefined} epochOf a vote, or a request for one
 * @property {import("./stage.js").Details} details
 */

/**
 * @typedef {object} Choices
 * @property {(pile: import("./losses.js").Pile) => void} pile
 * @property {(zone: string, isOff: boolean) => void} zone
 * @property {(lines: string[]) => void} unplaced shows the answers of voters for which the ring has no room
 */

/** The corner with the state of the cluster (ring.js). */
const STATUS = { x: 88, y: 22, width: 172, height: 40 };
/** A note that is farther from its node than this could be taken for another node's, in px. */
const BESIDE = 14;
/** The time in which a request is seen to travel, in real ms. */
const TRAVEL = 1000;

export class Overlay {
  /**
   * @param {Element} below the layer under the nodes
   * @param {Element} above the layer over them
   * @param {Pick<import("./types.js").Run, "nodes" | "zones">} run
   */
  constructor(below, above, { nodes, zones }) {
    this.names = nodes;
    this.zones = zonesOf(zones);
    this.below = below;
    this.travellers = add(above, "g", { "aria-hidden": "true" });
    this.labels = add(above, "g");
    this.buttonLayer = add(above, "g");
    /** Buttons outlive a drawing, so that they keep the focus and a click that has begun. @type {Map<string, HTMLElement>} */
    this.buttons = new Map();
    /** @type {Set<string>} */
    this.shownButtons = new Set();
    /** @type {import("./actors.js").Actor[]} */
    this.actors = [];
    /** @type {ClientRequest[]} */
    this.travelled = [];
    this.drawn = "";
  }

  /**
   * @param {Layout} layout
   * @param {Scene} scene
   * @param {{ notes: import("./node-figure.js").Note[], isOff: boolean[] }} nodes by place
   * @param {Choices} choices
   */
  draw(layout, scene, nodes, choices) {
    const { ms, sides, hosts, requests, ballots, piles, keys, epochs, details: { event } } = scene;
    if (scene.rumour) return this.drawNews(layout, scene.rumour, ms);
    // No label may cover a message that stands still.
    const halted = scene.packets.filter(([, , from, to, kind]) => !scene.shown && !isPing(kind) && layout.points[from] && layout.points[to]).map((it) => ({ ...positionOf(it, layout, ms, 0), epoch: scene.epochOf(it) }));
    const crosses = scene.dropped.flatMap((hit) => crossOf(hit, layout) ?? []);
    const results = requests.map((request) => resultOf(request, request.hops.length - 1, ms));
    const key = JSON.stringify([layout.size, sides, hosts, requests, results, halted, crosses, ballots, piles.map((pile) => pile.lines), keys, epochs, event, nodes]);
    if (key === this.drawn) return;
    this.drawn = key;
    const { below, labels } = this;
    below.replaceChildren();
    labels.replaceChildren();
    this.shownButtons.clear();
    const room = new Room(layout);
    room.taken.push(STATUS);
    this.drawNames(room);
    this.actors = placeActors(room, hosts, sides);
    room.taken.push(...[...halted, ...crosses].map((point) => ({ ...point, width: 14, height: 14 })));
    this.drawMessageEpochs(room, halted);
    const isOff = (/** @type {number[]} */ places) => places.every((place) => nodes.isOff[place]);
    for (const [, places] of this.zones) drawZone(below, layout, places, isOff(places));
    drawWalls(below, layout, sides, this.actors);
    this.actors.forEach((actor) => drawActor(labels, actor));
    piles.forEach((pile, index) => {
      const button = this.button(`pile ${index}`, pile.lines.join(" "), () => choices.pile(pile));
      if (!drawPile(button, room, pile)) this.shownButtons.delete(`pile ${index}`);
    });
    drawCountedVotes(below, room, ballots);
    if (event) room.labelNodes(labels, [event.place], wrapped(`${this.names[event.place]} ${event.what}`), "");
    for (const holder of narrow.matches ? [] : keys.holders) drawKeys(labels, room, holder.node, keysInWords(keys.slot ?? 0, holder, this.names));
    epochs.forEach((epoch, place) => epoch !== null && room.label(labels, room.node(place), [`config epoch ${epoch}`], ""));
    labelSides(labels, room, sides);
    for (const [zone, places] of this.zones) this.drawSwitch(room, zone, places, isOff(places), choices);
    this.drawRequests(room, requests, ms);
    choices.unplaced(drawAnswers(labels, room, ballots, this.names));
    for (const { places, lines, bare, mark } of labelsOf(nodes.notes, this.names, sides)) {
      if (!bare || !room.labelNodes(labels, places, [bare], mark, BESIDE)) room.labelNodes(labels, places, lines, mark);
    }
    for (const [name, button] of this.buttons) {
      if (this.shownButtons.has(name)) continue;
      button.remove();
      this.buttons.delete(name);
    }
  }

  /**
   * @param {Layout} layout
   * @param {import("./types.js").Rumour} rumour
   * @param {number} ms
   */
  drawNews(layout, rumour, ms) {
    const hops = hopsAt(rumour, ms);
    const key = JSON.stringify([layout.points, hops]);
    if (key === this.drawn) return;
    this.drawn = key;
    for (const layer of [this.below, this.labels, this.buttonLayer]) layer.replaceChildren();
    this.buttons.clear();
    this.actors = [];
    drawHops(this.below, layout, hops);
  }

  /**
   * Writes the epoch beside each vote and vote request that stands still.
   * @param {Room} room
   * @param {(import("./layout.js").Point & { epoch?: number })[]} messages
   */
  drawMessageEpochs(room, messages) {
    const numbered = messages.filter(({ epoch }) => epoch !== undefined);
    if (numbered.length > 2 * LABELLED) return;
    for (const { x, y, epoch } of numbered) room.label(this.labels, { x, y, radius: 7 }, [`epoch ${epoch}`], "carried", 2 * BESIDE + 4);
  }

  /** Writes the names that do not fit into their nodes like spokes, inside the ring. @param {Room} room */
  drawNames(room) {
    const { order, points, radius, halo } = room.layout;
    const size = Math.min(10, halo * 1.8);
    order.forEach((place, index) => {
      const name = this.names[place];
      if (hasName(name, radius)) return;
      const [at, before, after] = [0, order.length - 1, 1].map((step) => points[order[(index + step) % order.length]]);
      const inward = { x: at.x - (after.y - before.y), y: at.y + (after.x - before.x) };
      const length = name.length * size * 0.65;
      const { x, y } = towards(at, inward, halo + 4 + length / 2);
      const degrees = (Math.atan((inward.y - at.y) / (inward.x - at.x)) * 180) / Math.PI || 0;
      add(this.labels, "text", { class: "spoke", "font-size": size, dy: size / 3, transform: `translate(${x} ${y}) rotate(${degrees})`, "aria-hidden": "true" }, name);
      room.taken.push({ x, y, width: length, height: length });
    });
  }

  /**
   * @param {Room} room
   * @param {ClientRequest[]} requests
   * @param {number} ms
   */
  drawRequests(room, requests, ms) {
    for (const request of requests) {
      const box = this.actors.find((actor) => actor.name === request.who)?.box;
      const place = this.names.indexOf(request.who);
      const sender = box ? { ...box, radius: box.height / 2 } : place >= 0 && { ...room.node(place), radius: room.layout.radius };
      if (!sender) continue;
      const way = drawRequest({ arrows: this.below, labels: this.labels }, room, sender, request, ms);
      const isNew = !this.travelled.some((it) => it.who === request.who && it.from === request.from);
      if (isNew && !calm.matches) this.travel(way);
    }
    this.travelled = requests;
  }

  /** Moves a dot along a path, once. A request is far too fast for the speed of the run. @param {string} way */
  travel(way) {
    const dot = add(this.travellers, "circle", { class: "traveller", r: 5 });
    dot.style.offsetPath = `path("${way}")`;
    dot.animate({ offsetDistance: ["0%", "100%"] }, TRAVEL).onfinish = () => dot.remove();
  }

  /**
   * The name of a zone, which switches its power.
   * @param {Room} room
   * @param {string} zone
   * @param {number[]} places
   * @param {boolean} isOff
   * @param {Choices} choices
   */
  drawSwitch(room, zone, places, isOff, choices) {
    const members = room.layout.order.filter((place) => places.includes(place));
    const text = `zone ${zone}${isRecorded() ? "" : `: switch ${isOff ? "on" : "off"}`}`;
    const box = room.take(room.node(members[members.length >> 1]), widthOf(text) + 12, LINE + 10);
    if (!box) return;
    const parent = isRecorded() ? this.labels : this.button(`zone ${zone}`, text, () => choices.zone(zone, isOff));
    drawBox(parent, box, "");
    drawLines(parent, box, [text], "");
  }

  /**
   * An empty button for this drawing.
   * @param {string} name
   * @param {string} label
   * @param {() => void} action
   */
  button(name, label, action) {
    const button = this.buttons.get(name) ?? add(this.buttonLayer, "g", { class: "ring-button", role: "button", tabindex: 0 });
    this.buttons.set(name, button);
    this.shownButtons.add(name);
    button.replaceChildren();
    button.setAttribute("aria-label", label);
    // A pile that grows is drawn anew between the press and the release, and then there is no click.
    button.onpointerup = action;
    button.onkeydown = (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      event.stopPropagation();
      action();
    };
    return button;
  }
}
