// The menu of a node: what the reader can do to it, and ask about it.

import { add, addButton, byId } from "lab/dom.js";
import { drawFaults } from "lab/node-faults.js";
import { failover, removeNode } from "lab/operations.js";
import { allows } from "lab/plan.js";
import { isRecorded } from "lab/recorded-page.js";

/** @typedef {import("./types.js").Entry} Entry */
/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {import("./types.js").Question} Question */

/**
 * @typedef {object} Actions
 * @property {(entry: Entry) => void} act adds an entry to the timeline
 * @property {(question: Question) => void} ask
 * @property {[string, string][]} servers the versions that a node can be, and what they stand for
 */

/**
 * Opens the menu of a node beside it.
 * @param {import("./stage.js").Stage} stage
 * @param {number} place
 * @param {Element} node
 * @param {Actions} actions
 */
export function openNodeMenu(stage, place, node, { act, ask, servers }) {
  const { run, states } = stage;
  const menu = byId("node-menu");
  const [name, state] = [run.nodes[place], states[place]];
  /** @template T @param {(choice: T) => void} choose @returns {(choice: T) => void} */
  const andClose = (choose) => (choice) => {
    menu.hidePopover();
    choose(choice);
  };
  menu.replaceChildren();
  add(add(menu, "h2", {}, name), "small", {}, ` ${roleOf(state, run.nodes)}`);
  if (!isRecorded()) drawActs(menu, stage, place, andClose(act), servers);
  const member = run.nodes.find((other, index) => other !== name && states[index].process === "runs" && states[index].slots);
  if (!isRecorded()) drawOperations(menu, stage, place, member, andClose(act));
  drawQuestions(menu, name, states, place, andClose(ask));
  menu.showPopover();
  moveBeside(menu, node.getBoundingClientRect());
  menu.querySelector("button")?.focus();
}

/**
 * @param {HTMLElement} menu
 * @param {DOMRect} box
 */
function moveBeside(menu, box) {
  const { width, height } = menu.getBoundingClientRect();
  const left = box.right + width + 12 < innerWidth ? box.right + 4 : box.left - width - 4;
  menu.style.left = `${Math.max(8, Math.min(left, innerWidth - width - 8))}px`;
  menu.style.top = `${Math.max(8, Math.min(box.top - 20, innerHeight - height - 8))}px`;
}

/**
 * What the reader can do to the node in its present state.
 * @param {HTMLElement} menu
 * @param {import("./stage.js").Stage} stage
 * @param {number} place
 * @param {(entry: Entry) => void} act
 * @param {[string, string][]} servers
 */
function drawActs(menu, stage, place, act, servers) {
  const name = stage.run.nodes[place];
  const state = stage.states[place];
  const first = add(menu, "div", { class: "deeds" });
  if (state.process === "runs") {
    if (allows(stage.plan, "crash")) addButton(first, `✗ Crash ${name}`, () => act({ crash: name }), { title: "kill -9: the process dies, and its connections are reset", class: "strong" });
    return drawFaults(menu, stage, place, act);
  }
  if (!allows(stage.plan)) return;
  if (state.process === "paused") addButton(first, "▶ Resume", () => act({ resume: name }), { title: "SIGCONT", class: "strong mend" });
  else drawStarts(menu, first, name, act, servers);
  addButton(first, "Heal the network", () => act({ heal: true }), { title: "ends all partitions, and restores all slow and lossy links" });
}

/**
 * The operator's commands for this node.
 * @param {HTMLElement} menu
 * @param {import("./stage.js").Stage} stage
 * @param {number} place
 * @param {string | undefined} member another node that runs
 * @param {(entry: Entry) => void} act
 */
function drawOperations(menu, { run, states, plan }, place, member, act) {
  const name = run.nodes[place];
  const canFailOver = states[place].process === "runs" && !states[place].master && allows(plan, "failover");
  if (!canFailOver && !allows(plan)) return;
  const row = add(menu, "div", { class: "deeds", role: "group", "aria-label": "Operator" });
  add(row, "span", { "aria-hidden": "true" }, "Operator");
  if (canFailOver) {
    addButton(row, "Failover", () => act(failover(name, "")), { title: "CLUSTER FAILOVER: the replica catches up with its master, then asks for votes" });
    addButton(row, "FORCE", () => act(failover(name, "FORCE")), { title: "CLUSTER FAILOVER FORCE: the replica asks for votes without catching up with its master" });
    addButton(row, "TAKEOVER", () => act(failover(name, "TAKEOVER")), { title: "CLUSTER FAILOVER TAKEOVER: the replica promotes itself, without catching up and without votes" });
  }
  if (allows(plan)) addButton(row, "Remove", () => member && act(removeNode(name, member)), { disabled: !member, title: "redis-cli --cluster del-node: removes the node; a master's slots must be moved away first" });
}

/**
 * The ways to start a process again.
 * @param {HTMLElement} menu
 * @param {HTMLElement} row
 * @param {string} name
 * @param {(entry: Entry) => void} act
 * @param {[string, string][]} servers
 */
function drawStarts(menu, row, name, act, servers) {
  const version = document.createElement("select");
  const start = (/** @type {Entry} */ entry) => act({ ...entry, ...(version.value && { version: version.value }) });
  addButton(row, `↑ Restart ${name}`, () => start({ restart: name }), { title: "Starts the process again with the files on its disk", class: "strong mend" });
  addButton(row, "Restart with an empty disk", () => start({ restart: name, disk: "empty" }), { title: "the process starts as a new node without data, unknown to the other nodes" });
  add(menu, "label", { class: "lasts" }, "Server version: ").append(version);
  add(version, "option", { value: "" }, "unchanged");
  for (const [value, title] of servers) add(version, "option", { value }, title);
}

/**
 * @param {HTMLElement} menu
 * @param {string} name
 * @param {NodeState[]} states
 * @param {number} place
 * @param {(question: Question) => void} ask
 */
function drawQuestions(menu, name, states, place, ask) {
  const state = states[place];
  const addQuestion = (/** @type {string} */ text, /** @type {Question} */ question) => addButton(menu, text, () => ask(question), { class: "question" });
  if (state.process !== "runs") {
    addQuestion(`Why is ${name} not running?`, { role: name });
    if (state.master) addQuestion(`Who replaces ${name}, and why does the failover take so long?`, { successor: name });
    return;
  }
  addQuestion(`Why is ${name} ${state.master ? "" : "not "}a master?`, { role: name });
  const master = typeof state.of === "number" ? states[state.of] : null;
  if (master && master.process !== "runs") addQuestion(`Why did ${name} ${state.stands?.asked ? "" : "not "}ask for votes?`, { candidate: name });
}

/**
 * @param {NodeState} state
 * @param {string[]} names
 */
function roleOf(state, names) {
  if (state.process !== "runs") return { paused: "paused", down: "dead", off: "without power" }[state.process];
  if (state.master) return `a master with ${state.slots} slots`;
  return typeof state.of === "number" ? `a replica of ${names[state.of]}` : "a replica";
}
