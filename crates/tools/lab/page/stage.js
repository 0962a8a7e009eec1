// One run on the screen: its ring, its table of beliefs and its lanes, all at the same moment. Two can stand side by side.

import { applicationRequestsAt } from "lab/application-requests.js";
import { ballotsAt, electionEpochOf } from "lab/ballots.js";
import { keysInWords, listKeys } from "lab/data-boxes.js";
import { byId } from "lab/dom.js";
import { electionAt } from "lab/election.js";
import { healthOf } from "lab/health.js";
import { Lanes } from "lab/lanes.js";
import { pilesAt } from "lab/losses.js";
import { Matrix } from "lab/matrix.js";
import { droppedAt } from "lab/messages.js";
import { split } from "lab/operations.js";
import { offerRemedies } from "lab/remedies.js";
import { MOST_CLIENTS, RequestChoice, drawRequestLines, isOutdated } from "lab/request-choice.js";
import { Ring } from "lab/ring.js";
import { inputOf } from "lab/runs.js";
import { sidesAt } from "lab/sides.js";
import { drawSlotBar } from "lab/slot-bar.js";
import { StateHistory } from "lab/states.js";
import { Traffic } from "lab/traffic.js";

/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./types.js").Run} Run */

/**
 * What a reader chooses on a stage.
 * @typedef {object} Choices
 * @property {(stage: Stage, place: number, element: Element) => void} node
 * @property {(stage: Stage, viewer: number, subject: number) => void} belief
 * @property {(stage: Stage, place: number) => void} role
 * @property {(stage: Stage, groups: import("./types.js").LossGroup[]) => void} losses
 * @property {(stage: Stage, entry: import("./types.js").Entry) => void} act
 * @property {(stage: Stage, packet: import("./types.js").Packet) => void} message
 * @property {() => void} loaded the messages of a second have come
 * @property {(ms: number) => void} moment
 */

/**
 * What a stage shows only for a lesson, or leaves out for it.
 * @typedef {object} Details
 * @property {boolean} epochs the config epochs of the masters
 * @property {boolean | null} currentEpochs those of all nodes; `null` to show them during elections
 * @property {boolean} suspicions
 * @property {boolean} votes
 * @property {boolean} clients
 * @property {boolean} gauges how much data each node has, and whether it sees the cluster down
 * @property {number | null} since at a stop of a lesson: the stop before it. What was over by then is not shown again.
 * @property {import("./types.js").LessonStep["event"]} event is written beside its node
 */

/** @type {Details} */
export const USUAL = { epochs: false, currentEpochs: null, suspicions: true, votes: true, clients: true, gauges: true, since: null, event: null };

export class Stage {
  /**
   * @param {Plan} plan
   * @param {Run} run
   * @param {Choices} choices
   * @param {{ side: string, end: number, parting?: number }} place which of two sides it has; where the lanes end, and where the two part
   * @param {Stage} [last] what stood there before: what fits is drawn upon, which is much faster than to build it anew
   */
  constructor(plan, run, choices, { side, end, parting }, last) {
    this.plan = plan;
    /** @type {Run} */
    this.run = run;
    /** @type {StateHistory} */
    this.history = new StateHistory(run);
    this.ms = 0;
    this.shown = 0;
    this.plays = false;
    this.details = USUAL;
    this.side = side;
    this.traffic = new Traffic(inputOf(plan), run, () => {
      if (this.isReplaced) return;
      this.drawRing();
      choices.loaded();
    });
    /** The news that the stage follows. @type {import("./types.js").Rumour | undefined} */
    this.rumour = undefined;
    this.requests = new RequestChoice();
    /** The request that the reader chose in the list. It is shown until time moves. @type {import("./types.js").SentRequest | null} */
    this.chosenRequest = null;
    /** The key that the reader looked for. It is shown until time moves. @type {import("./types.js").KeySearch | null} */
    this.search = null;
    /** The last second that was loaded. It stays on the stage while the next one loads. @type {import("./types.js").Period | undefined} */
    this.period = undefined;
    /** Whether a later stage draws on this one's ring now. */
    this.isReplaced = false;
    if (last) last.isReplaced = true;
    const same = last && hasNodes(last, run) ? last : undefined;
    /** @type {import("./ring.js").Choices} */
    const onRing = {
      node: (place, element) => choices.node(this, place, element),
      message: (packet) => choices.message(this, packet),
      pile: (pile) => choices.losses(this, pile.groups),
      unplaced: (lines) => void (side || (byId("unplaced").textContent = lines.join("\n"))),
      split: (hosts, isOneWay) => choices.act(this, split(hosts, isOneWay ? "out" : "both")),
      zone: (zone, isOff) => choices.act(this, { [isOff ? "restart" : "power-off"]: `zone:${zone}` }),
    };
    const isSameRing = same && String([same.history.shards, same.run.zones]) === String([this.history.shards, run.zones]);
    /** @type {Ring} */
    this.ring = (isSameRing && same.ring) || new Ring(byId(`${side}ring`), run, this.history.shards, onRing);
    this.ring.choices = onRing;
    this.ring.overlay.drawn = "";
    const explain = (/** @type {string} */ text) => (byId("meaning").textContent = text);
    const askBelief = (/** @type {number} */ viewer, /** @type {number} */ subject) => choices.belief(this, viewer, subject);
    /** @type {Matrix | null} */
    this.matrix = side ? null : same?.matrix ?? new Matrix(byId("beliefs"), run.nodes, askBelief, explain);
    if (this.matrix) this.matrix.choose = askBelief;
    this.lanes = new Lanes(byId(`${side}lanes`), run, this.history, { end, parting }, {
      moment: choices.moment,
      role: (place) => choices.role(this, place),
    });
    offerRemedies(byId(`${side}losses`), run, () => choices.losses(this, run.lossGroups));
  }

  /** All nodes at the moment that is shown. */
  get states() {
    return this.history.at(this.ms);
  }

  /**
   * @param {number} ms
   * @param {number} shown the shortest time for which a message can be seen, in virtual ms
   * @param {boolean} plays
   */
  draw(ms, shown, plays) {
    this.ms = Math.min(ms, this.run.end);
    if ((this.chosenRequest?.to ?? this.run.end) !== this.ms) this.chosenRequest = null;
    this.shown = shown;
    this.plays = plays;
    this.drawRing();
    this.matrix?.draw(this.states, this.ms);
    this.lanes.draw(this.ms);
  }

  drawRing() {
    const { run, ms, traffic, shown, rumour } = this;
    const { since } = this.details;
    const packets = traffic.around(ms, shown);
    const period = (this.period = traffic.periodAt(ms) ?? (this.plays ? this.period : undefined));
    byId(`${this.side}ring`).ariaBusy = traffic.isLoading(ms) ? "true" : null;
    const search = this.search?.ms === ms ? this.search : null;
    const clients = run.clients.slice(0, this.details.clients && !rumour ? MOST_CLIENTS : 0).map((client) => client.name);
    const earlier = traffic.periodAt(ms - 1000)?.requests.filter((it) => it.to !== null) ?? [];
    const known = [...earlier, ...(period?.requests ?? [])];
    const chosen = since === null ? this.requests.choose(known, clients, ms, this.plays) : this.requests.atStop(known, clients, since, ms);
    const requests = search?.request ? [search.request] : chosen.filter((it) => !isOutdated(it, this.history, ms));
    requests.push(...applicationRequestsAt(run, this.chosenRequest, ms).filter((it) => this.chosenRequest || !isOutdated(it, this.history, ms)));
    const slots = period?.slots.findLast(([t]) => t <= ms + 1e-6)?.[1];
    const { states } = this;
    const { slot = null, holders: sampled = [] } = search ?? slots ?? {};
    // Keys are sampled every few ms, and roles are exact.
    const holders = sampled.filter(({ node }) => states[node].process === "runs").map((it) => ({ ...it, owns: it.owns && states[it.node].master }));
    const epochs = states.map(({ process, slots, epoch }) => (this.details.epochs && process === "runs" && slots ? epoch : null));
    const terminals = requests.filter((it) => it.sender === "terminal").map(({ who }) => ({ name: who, kind: "redis-cli" }));
    const hosts = [...clients.map((name) => ({ name, kind: run.applications?.names.includes(name) ? "program" : "client" })), ...terminals];
    const election = electionAt(run, ms);
    const ballots = this.details.votes ? ballotsAt(election, this.history, ms) : [];
    const hasCurrentEpochs = this.details.currentEpochs ?? Boolean(election);
    const epochOf = (/** @type {import("./types.js").Packet} */ packet) => electionEpochOf(packet, this.history);
    const scene = { ms, health: healthOf(run, states, ms), sides: sidesAt(run, this.history, ms), hosts, requests, packets, dropped: droppedAt(run, ms), shown, rumour, ballots, piles: pilesAt(run, ms), keys: { slot, holders }, epochs, hasCurrentEpochs, epochOf, details: this.details };
    this.ring.draw(states, scene, run.timeout);
    if (this.side) return;
    drawRequestLines(byId("requests"), run, requests, ms);
    listKeys(byId("slot-keys"), holders.map((holder) => keysInWords(slot ?? 0, holder, run.nodes)));
    drawSlotBar(byId("slot-bar"), this, slots?.open ?? [], slot);
  }
}

/**
 * @param {Stage} stage
 * @param {Run} run
 */
function hasNodes(stage, run) {
  return String(stage.run.nodes) === String(run.nodes);
}
