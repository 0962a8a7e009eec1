// What a step of a lesson shows besides its text and the stage: commands, a message, or a table.

import { add } from "lab/dom.js";

/** The most commands below the stage, and the most lines of output for each. */
const COMMANDS = 2, OUTPUT = 4;
/** The start of a line that was typed into an open redis-cli. */
const PROMPT = /^\s*\S+:\d+> /;

/**
 * The message whose gossip a step waits for.
 * @param {HTMLElement} parent
 * @param {NonNullable<import("./types.js").LessonStep["message"]>} message
 */
export function drawGossip(parent, { title, rows }) {
  const figure = add(parent, "figure", { class: "gossip" });
  add(figure, "figcaption", {}, title);
  const list = add(figure, "dl");
  for (const [label, text] of rows) {
    add(list, "dt", {}, label);
    add(list, "dd", {}, text);
  }
}

/**
 * The epochs of the running nodes, with a column for each, so that the table fits below the stage.
 * @param {HTMLElement} parent
 * @param {{ run: import("./types.js").Run, states: import("./types.js").NodeState[] }} moment
 */
export function drawEpochs(parent, { run, states }) {
  const running = states.flatMap((state, place) => (state.process === "runs" ? [{ ...state, name: run.nodes[place] }] : []));
  const table = add(parent, "table", { class: "epochs" });
  const head = add(table, "tr");
  add(head, "td");
  for (const { name, slots } of running) add(head, "th", { scope: "col", class: slots > 0 && "voter" }, name);
  for (const [title, key] of /** @type {const} */ ([["current epoch", "newest"], ["config epoch", "epoch"], ["last vote", "voted"]])) {
    const row = add(table, "tr");
    add(row, "th", { scope: "row" }, title);
    for (const state of running) add(row, "td", { class: state.slots > 0 && "voter" }, String(state[key]));
  }
  add(parent, "small", {}, "● a master. Current epoch: the highest one seen. Config epoch: the version of a claim to slots. Last vote: the epoch in which the node last voted, or 0.");
}

/**
 * The last commands of a step, each with the end of its output.
 * @param {HTMLElement} parent
 * @param {string[]} lines as `rcsim learn` prints them: a command begins with its time
 */
export function drawCommands(parent, lines) {
  const commands = `\n${lines.join("\n")}`.split(/\n *T\+[\d.]+s +/).slice(1);
  parent.hidden = !commands.length;
  parent.replaceChildren();
  for (const [typed, ...output] of commands.slice(-COMMANDS).map((command) => command.split("\n"))) {
    add(parent, "span", {}, `${typed.replaceAll(/\{(id|ip)-of:(\w+)\}/g, (_, what, node) => `<${what.toUpperCase()}\u00a0of\u00a0${node}>`)}\n`);
    // In a session, each reply needs the command above it.
    const isCut = output.length > OUTPUT && !output.some((line) => PROMPT.test(line));
    for (const line of isCut ? ["  …", ...output.slice(-OUTPUT)] : output) add(parent, PROMPT.test(line) ? "span" : "b", {}, `${line}\n`);
  }
}

/**
 * Lines whose columns stand below each other.
 * @param {Element} parent
 * @param {string} label
 * @param {string[]} lines
 */
export function addLines(parent, label, lines) {
  add(parent, "pre", { tabindex: 0, role: "region", "aria-label": label }, lines.join("\n"));
}
