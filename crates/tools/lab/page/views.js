// What else is known of the nodes, in the place of the table of beliefs: slots, roles, news, messages, terminals, goals, and what went wrong.

import { add, addButton, byId, clock } from "lab/dom.js";
import { explanationsFor } from "lab/glossary.js";
import { drawGoals } from "lab/goals.js";
import { drawEpochs } from "lab/lesson-exhibits.js";
import { isPing, messageInWords } from "lab/messages.js";
import { drawNewsChoice, drawSpread, hopsAt, latestNews } from "lab/news.js";
import { asTyped } from "lab/operations.js";
import { isRecorded } from "lab/recorded-page.js";
import { drawOwners, slotTables } from "lab/slot-bar.js";
import { subjects } from "lab/story.js";
import { MOST_NODES } from "lab/traffic.js";

/** @typedef {import("./types.js").Run} Run */
/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {Run["programs"][number]} Program */
/** @typedef {{ run: Run, states: NodeState[], ms: number, program: Program | undefined, shards: number[], seek: (ms: number) => void, ask: Ask }} Moment */
/** @typedef {(question: import("./types.js").Question) => void} Ask */
/** @typedef {import("./stage.js").Stage} Stage */
/** @typedef {{ id: string, title: string, has: (run: Run) => boolean, draw?: (parent: HTMLElement, moment: Moment) => void }} View */

/**
 * @typedef {object} Actions
 * @property {(ms: number) => void} seek
 * @property {() => void} changed another view was chosen
 * @property {Ask} ask
 * @property {(packet: import("./types.js").Packet) => void} open
 * @property {(way: 1 | -1) => void} stepMessage
 */

/** @type {View} */
const NEWS = { id: "News", title: "Who told whom", has: (run) => run.news.length > 0 };
/** @type {View} */
const MESSAGES = { id: "Messages", title: "The bus messages in flight", has: (run) => run.nodes.length <= MOST_NODES && !isRecorded() };
/** @type {View} */
const GOALS = { id: "Goals", title: "The scenario's expectations, for the whole run", has: (run) => run.goals.length > 0, draw: (parent, { run }) => drawGoals(parent, run.goals) };

/** @type {View[]} */
const VIEWS = [
  { id: "Beliefs", title: "", has: () => true },
  { id: "Slots", title: "Slot owners, according to each node", has: () => true, draw: drawSlots },
  { id: "Nodes", title: "Role and epochs of each node, in its own view", has: () => true, draw: drawNodes },
  // Only a lesson shows this one: it is a part of "Nodes".
  { id: "Epochs", title: "The epochs of each running node", has: () => false, draw: drawEpochs },
  NEWS,
  MESSAGES,
  GOALS,
  { id: "Terminal", title: "The latest command and its output", has: (run) => run.programs.length > 0, draw: drawTerminal },
  { id: "Findings", title: "Violated invariants and lost writes", has: (run) => run.findings.length + run.losses.length + run.unjudged.length + run.exemptions.length > 0 || run.servers !== undefined, draw: drawFindings },
];

export class Views {
  /** @param {Actions} actions */
  constructor(actions) {
    this.actions = actions;
    this.ms = 0;
    /** @type {import("./types.js").Rumour | undefined} */
    this.rumour = undefined;
    /** The part of the view that changes with time. The controls above it stay, and keep the focus. @type {HTMLElement | null} */
    this.body = null;
    this.chosen = VIEWS[0];
    /** Whether the reader has chosen a view. Until then, the requests of an application get the room of the beliefs. */
    this.isPinned = false;
    /** The reader's view, while a lesson shows another one. @type {View | null} */
    this.own = null;
    /** @type {Run | null} */
    this.run = null;
    /** The states from which the view was drawn. @type {unknown[]} */
    this.drawn = [];
    /** Whether the list of messages gets the focus, as soon as it is loaded. */
    this.isListAwaited = false;
    /** The reader's last command: when it was typed, and its output. @type {{ from: number, program: Program } | null} */
    this.typed = null;
  }

  /** The news that the stage is to follow. */
  get shownNews() {
    return this.chosen === NEWS ? this.rumour : undefined;
  }

  /** @param {Stage} stage */
  begin({ run, plan }) {
    const { topic, subject } = this.rumour ?? {};
    this.run = run;
    this.typed = null;
    this.rumour = run.news.find((it) => it.topic === topic && it.subject === subject) ?? run.news[0];
    if (!this.isPinned && [VIEWS[0], GOALS, MESSAGES].includes(this.chosen)) this.chosen = firstView(run, plan);
    if (!this.chosen.has(run)) this.chosen = VIEWS[0];
    byId("views").replaceChildren();
    for (const view of VIEWS.filter((view) => view.has(run))) {
      addButton(byId("views"), view.id, () => this.pin(view.id), { "aria-pressed": "false" });
    }
    this.choose(this.chosen);
  }

  /** The name of the reader's view, for a link; nothing if that is the usual one. */
  get linked() {
    const view = this.own ?? this.chosen;
    return this.isPinned || view !== VIEWS[0] ? view.id : undefined;
  }

  /** Shows the view that the reader has chosen, if the run has it. @param {string} id */
  pin(id) {
    const { run } = this;
    const view = VIEWS.find((it) => it.id === id);
    if (!run || !view?.has(run)) return;
    this.isPinned = true;
    this.rumour = latestNews(run, this.ms);
    this.choose(view);
    this.actions.changed();
  }

  /**
   * Shows the output of the reader's command at once, although the run may play slowly to its end, or not at all.
   * @param {string} terminal in which it was typed
   * @param {number} from when it starts
   */
  showTerminal(terminal, from) {
    const program = this.run?.programs.find(({ t, typed }) => t >= from && typed.startsWith(`${terminal} $`));
    this.typed = program ? { from, program } : null;
    const view = VIEWS.find((it) => it.draw === drawTerminal);
    if (view && this.run && view.has(this.run)) this.choose(view);
    this.actions.changed();
  }

  /**
   * Returns the keyboard to the list of messages, if that is shown. A new run replaces the list, and so takes the focus away.
   * @param {Stage} stage
   */
  focusMessages(stage) {
    this.isListAwaited = this.chosen === MESSAGES;
    this.draw(stage);
  }

  /** The command whose output belongs to a moment. @param {Run} run @param {number} ms */
  programAt(run, ms) {
    // A command starts in the millisecond after the one on the screen.
    const isRunning = this.typed && this.typed.from - 1 <= ms && ms < this.typed.program.t;
    return isRunning ? this.typed?.program : run.programs.findLast((program) => program.t <= ms);
  }

  /**
   * Shows the view of a lesson, and the reader's own one again after it.
   * @param {string | undefined} id
   * @param {number} stop the time of the lesson's step
   */
  lend(id, stop) {
    const lent = VIEWS.find((view) => view.id === id);
    if (lent === NEWS && this.run) this.rumour = latestNews(this.run, stop);
    const view = lent ?? this.own;
    this.own = lent ? (this.own ?? this.chosen) : null;
    if (view && view !== this.chosen) this.choose(view);
  }

  /** @param {View} view */
  choose(view) {
    this.chosen = view;
    this.drawn = [];
    this.body = null;
    const isOther = view !== VIEWS[0];
    for (const button of byId("views").children) button.setAttribute("aria-pressed", String(button.textContent === view.id));
    byId("beliefs-title").hidden = byId("beliefs").hidden = isOther;
    byId("view").hidden = !isOther;
    byId("view").setAttribute("aria-label", view.title);
  }

  /** @param {Stage} stage */
  draw(stage) {
    const { run, states, ms } = stage;
    const { chosen, rumour, actions: { seek, ask, open } } = this;
    this.ms = ms;
    const isFolded = chosen === VIEWS[0] && !this.isPinned && !this.own && Boolean(run.applications);
    byId("beliefs-panel").classList.toggle("folded", isFolded);
    byId("views").firstElementChild?.setAttribute("aria-pressed", String(chosen === VIEWS[0] && !isFolded));
    if (chosen === VIEWS[0]) return;
    const program = this.programAt(run, ms);
    const body = (this.body ??= this.drawHead(run));
    if (chosen === NEWS) {
      if (rumour && this.isNew([rumour, hopsAt(rumour, ms).length])) drawSpread(body, rumour, run.nodes, ms, seek);
    } else if (chosen === MESSAGES) {
      if (this.isNew(stage.plays ? [stage] : [ms, stage.traffic.isLoading(ms)])) listMessages(body, stage, open);
      if (this.isListAwaited && !stage.traffic.isLoading(ms)) {
        this.isListAwaited = false;
        (body.querySelector("button") ?? byId("view")).focus();
      }
    } else if (this.isNew([...states, program, program && program.t <= ms])) {
      body.replaceChildren();
      chosen.draw?.(body, { run, states, ms, program, shards: stage.history.shards, seek, ask });
    }
  }

  /** Whether the view was last drawn from other values than these, which are remembered. @param {unknown[]} from */
  isNew(from) {
    const last = this.drawn;
    this.drawn = from;
    return from.length !== last.length || from.some((it, index) => it !== last[index]);
  }

  /** Draws the title and the controls of the view, and returns the place for the rest. @param {Run} run */
  drawHead(run) {
    const parent = byId("view");
    parent.replaceChildren();
    const title = add(parent, "h2", {}, this.chosen.title);
    if (this.chosen === MESSAGES) {
      addButton(title, "‹", () => this.actions.stepMessage(-1), { "aria-label": "Previous message" });
      addButton(title, "Next message ›", () => this.actions.stepMessage(1));
    }
    if (this.chosen !== NEWS || !this.rumour) return add(parent, "div");
    return drawNewsChoice(parent, run, this.rumour, (rumour) => {
      this.rumour = rumour;
      this.actions.seek(rumour.hops[rumour.hops.length - 1][0]);
    });
  }
}

/**
 * The view until the reader chooses one. An exercise has its goals in its own panel.
 * @param {Run} run
 * @param {import("./types.js").Plan} plan
 */
function firstView(run, { from, scenario: { exercise } }) {
  if (exercise) return ["drop", "delay"].some((it) => exercise.actions?.includes(it)) ? MESSAGES : VIEWS[0];
  return !from && !run.applications && run.goals.some((goal) => !goal.met) ? GOALS : VIEWS[0];
}

/**
 * A button for each message on the stage, for the keyboard and for those that cover each other.
 * @param {HTMLElement} parent
 * @param {Stage} stage
 * @param {Actions["open"]} open
 */
function listMessages(parent, { run, states, traffic, ms, plays }, open) {
  parent.replaceChildren();
  if (plays) return void add(parent, "p", {}, "Pause the run to open one.");
  if (traffic.isLoading(ms)) return;
  if (run.messagesEnd !== null && ms >= run.messagesEnd) return void add(parent, "p", {}, `This run has too many: those after ${clock(run.messagesEnd)} are not kept.`);
  // Those that can decide something come first: a vote request to a node without a vote cannot.
  const rankOf = (/** @type {import("./types.js").Packet} */ [, , , to, kind]) => (isPing(kind) ? 2 : Number(kind === "auth-req" && !states[to]?.slots));
  const packets = traffic.around(ms, 0).sort((a, b) => rankOf(a) - rankOf(b) || a[2] - b[2] || a[3] - b[3]);
  const list = add(parent, "div", { class: "deeds flights" }, packets.length ? "" : "None at this moment.");
  for (const packet of packets) addButton(list, messageInWords(packet, run.nodes), () => open(packet));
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
  for (const title of ["node", "role", "cluster", "config epoch", "current epoch", "last vote", "slots"]) add(head, "th", { scope: "col" }, title);
  states.forEach((state, place) => {
    const row = add(table, "tr");
    add(row, "th", { scope: "row" }, run.nodes[place]);
    const words = { runs: "", paused: "paused", down: "dead", off: "without power" };
    const role = state.master ? "master" : `replica of ${run.nodes[state.of ?? -1] ?? "an unknown node"}`;
    add(row, "td", {}, words[state.process] || role);
    if (state.process !== "runs") return;
    add(row, "td", { class: state.ok ? "" : "bad" }, state.ok ? "up" : "down");
    for (const number of [state.epoch, state.newest, state.voted, state.slots]) add(row, "td", {}, String(number));
  });
  for (const text of explanationsFor("config epoch, current epoch, last vote")) add(parent, "p", {}, text);
}

/**
 * @param {HTMLElement} parent
 * @param {Moment} moment
 */
function drawTerminal(parent, { program, ms }) {
  if (!program) return void add(parent, "p", {}, "Nothing yet.");
  add(parent, "pre", {}, `${asTyped(program.typed)}\n${program.printed}`);
  if (program.t > ms) add(parent, "small", {}, `The command ends at ${clock(program.t)}.`);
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
    if (finding.known) add(item, "small", {}, ` A known weakness of Redis: W-${finding.known} in docs/catalogue/known-weaknesses.md`);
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
