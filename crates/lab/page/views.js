// What else is known of the nodes, in the place of the table of beliefs: slots, roles, terminals, and what went wrong.

import { add, addButton, byId, clock } from "lab/dom.js";
import { explanationsFor } from "lab/glossary.js";
import { drawOwners, slotTables } from "lab/slot-bar.js";
import { subjects } from "lab/story.js";

/** @typedef {import("./types.js").Run} Run */
/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {{ run: Run, states: NodeState[], ms: number, shards: number[], seek: (ms: number) => void, ask: Ask }} Moment */
/** @typedef {(question: import("./types.js").Question) => void} Ask */

/** @type {{ id: string, title: string, has: (run: Run) => boolean, draw: (parent: HTMLElement, moment: Moment) => void }[]} */
const VIEWS = [
  { id: "Beliefs", title: "", has: () => true, draw: () => {} },
  { id: "Slots", title: "Slot owners, according to each node", has: () => true, draw: drawSlots },
  { id: "Nodes", title: "Role and epochs of each node, in its own view", has: () => true, draw: drawNodes },
  { id: "Terminal", title: "The latest command and its output", has: (run) => run.programs.length > 0, draw: drawTerminal },
  { id: "Findings", title: "Violated invariants and lost writes", has: (run) => run.findings.length + run.losses.length + run.unjudged.length + run.exemptions.length > 0 || run.servers !== undefined, draw: drawFindings },
];

export class Views {
  /**
   * @param {(ms: number) => void} seek
   * @param {() => void} changed another view was chosen
   * @param {Ask} ask
   */
  constructor(seek, changed, ask) {
    this.ask = ask;
    this.seek = seek;
    this.changed = changed;
    this.chosen = VIEWS[0];
    /** Whether the reader has chosen a view. Until then the beliefs are shown only while they differ. */
    this.isPinned = false;
    /** The reader's view, while a lesson shows another one. @type {typeof VIEWS[0] | null} */
    this.own = null;
    /** @type {Run | null} */
    this.run = null;
    /** The states from which the view was drawn. @type {unknown[]} */
    this.drawn = [];
  }

  /** @param {Run} run */
  begin(run) {
    this.run = run;
    if (!this.chosen.has(run)) this.chosen = VIEWS[0];
    byId("views").replaceChildren();
    for (const view of VIEWS.filter((view) => view.has(run))) {
      const choose = () => {
        this.isPinned = true;
        this.choose(view);
        this.changed();
      };
      addButton(byId("views"), view.id, choose, { "aria-pressed": "false" });
    }
    this.choose(this.chosen);
  }

  /** Shows the output of the reader's commands. */
  showTerminal() {
    const view = VIEWS.find((it) => it.draw === drawTerminal);
    if (view && this.run && view.has(this.run)) this.choose(view);
    this.changed();
  }

  /**
   * Shows the view of a lesson, and the reader's own one again after it.
   * @param {string | undefined} id
   */
  lend(id) {
    const lent = VIEWS.find((view) => view.id === id);
    const view = lent ?? this.own;
    this.own = lent ? (this.own ?? this.chosen) : null;
    if (view && view !== this.chosen) this.choose(view);
  }

  /** @param {typeof VIEWS[0]} view */
  choose(view) {
    this.chosen = view;
    this.drawn = [];
    const isOther = view !== VIEWS[0];
    for (const button of byId("views").children) button.setAttribute("aria-pressed", String(button.textContent === view.id));
    byId("beliefs-title").hidden = byId("beliefs").hidden = isOther;
    byId("view").hidden = !isOther;
    byId("view").setAttribute("aria-label", view.title);
  }

  /**
   * @param {NodeState[]} states
   * @param {number} ms
   * @param {number[]} shards
   */
  draw(states, ms, shards) {
    const { run, seek, ask, chosen } = this;
    const hasDoubts = states.some((state) => state.process !== "runs" || /[PFm]/.test(state.thinks) || Object.keys(state.waits ?? {}).length);
    byId("beliefs-panel").classList.toggle("calm-beliefs", chosen === VIEWS[0] && !this.isPinned && !this.own && !hasDoubts);
    if (!run || chosen === VIEWS[0]) return;
    const from = [...states, run.programs.findLast((program) => program.t <= ms)];
    if (from.length === this.drawn.length && from.every((it, index) => it === this.drawn[index])) return;
    this.drawn = from;
    const parent = byId("view");
    parent.replaceChildren();
    add(parent, "h2", {}, chosen.title);
    chosen.draw(parent, { run, states, ms, shards, seek, ask });
  }
}

/**
 * A bar for each different view of the slots.
 * @param {HTMLElement} parent
 * @param {Moment} moment
 */
function drawSlots(parent, { run, states, shards }) {
  for (const [owners, who] of slotTables(states, run.nodes)) {
    const view = add(parent, "div", { class: "owners" });
    add(view, "span", {}, `${subjects(who)} ${who.length > 1 ? "say" : "says"}`);
    drawOwners(view, owners, run.nodes, shards);
  }
}

/**
 * @param {HTMLElement} parent
 * @param {Moment} moment
 */
function drawNodes(parent, { run, states }) {
  const table = add(parent, "table");
  const head = add(table, "tr");
  for (const title of ["node", "role", "cluster", "config epoch", "current epoch", "slots"]) add(head, "th", { scope: "col" }, title);
  states.forEach((state, place) => {
    const row = add(table, "tr");
    add(row, "th", { scope: "row" }, run.nodes[place]);
    const words = { runs: "", paused: "paused", down: "dead", off: "without power" };
    const role = state.master ? "master" : `replica of ${run.nodes[state.of ?? -1] ?? "an unknown node"}`;
    add(row, "td", {}, words[state.process] || role);
    if (state.process !== "runs") return;
    add(row, "td", { class: state.ok ? "" : "bad" }, state.ok ? "up" : "down");
    for (const number of [state.epoch, state.newest, state.slots]) add(row, "td", {}, String(number));
  });
  for (const text of explanationsFor("config epoch, current epoch")) add(parent, "p", {}, text);
}

/**
 * @param {HTMLElement} parent
 * @param {Moment} moment
 */
function drawTerminal(parent, { run, ms }) {
  const last = run.programs.findLast((program) => program.t <= ms);
  if (last) add(parent, "pre", {}, `${last.typed}\n${last.printed}`);
  else add(parent, "p", {}, "Nothing yet.");
}

/**
 * @param {HTMLElement} parent
 * @param {Moment} moment
 */
function drawFindings(parent, { run, seek, ask }) {
  const list = add(parent, "ul");
  for (const finding of run.findings) {
    const item = add(list, "li");
    addButton(item, clock(finding.t), () => seek(finding.t), { title: "Go to this moment" });
    item.append(` ${finding.id}: ${finding.text}`);
    if (finding.known) add(item, "small", {}, ` A known weakness of Redis: W-${finding.known} in docs/known-weaknesses.md`);
    if (finding.cause) add(item, "small", {}, `; ${finding.cause}`);
    if (finding.crash) add(item, "pre", {}, finding.crash.join("\n"));
  }
  if (run.unjudged.length) {
    add(parent, "h3", {}, "Not judged");
    for (const clause of run.unjudged) add(parent, "p", {}, clause);
  }
  if (run.exemptions.length) {
    add(parent, "h3", {}, "Exemptions");
    add(parent, "pre", {}, run.exemptions.join("\n"));
  }
  if (run.servers) {
    add(parent, "h3", {}, "Server binaries");
    add(parent, "pre", {}, run.servers.join("\n"));
  }
  if (!run.losses.length) return;
  add(parent, "h3", {}, "Lost writes");
  add(parent, "pre", {}, run.losses.join("\n"));
  addButton(parent, "Why were they lost?", () => ask({ losses: true }));
}
