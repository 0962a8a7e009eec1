// The faults that a reader can cause at a node that runs, as rows of buttons in its menu.

import { add, addButton } from "lab/dom.js";
import { allows } from "lab/plan.js";

/** @typedef {import("./types.js").Entry} Entry */

/**
 * A button: its text, the entry of the timeline that it makes, and what that means. `other` is the other end of a link; `*` stands for
 * all other nodes. Last comes its word in an exercise's `actions`, if an exercise can allow it.
 * @typedef {[string, (name: string, other: string) => Entry, string, string?]} Fault
 */

/** @type {Fault[]} */
const PROCESS = [
  ["❚❚ Pause", (node) => ({ pause: node }), "SIGSTOP: the process freezes, and its connections stay open", "pause"],
  ["Slow", (node) => ({ slow: { node, loop: "200ms" } }), "each iteration of the node's event loop takes 200 ms longer"],
  ["Clock +60 s", (node) => ({ clock: { node, jump: "+60s" } }), "the node's clock jumps ahead by a minute"],
];

/** @type {Fault[]} */
const DISK = [
  ["Full", (node) => ({ disk: { node, full: true } }), "the disk is full: writes fail"],
  ["Slow", (node) => ({ disk: { node, fsync: { slow: "3s" } } }), "each fsync takes 3 s"],
  ["Failing", (node) => ({ disk: { node, fsync: "fail" } }), "fsync returns an error"],
  ["Hanging", (node) => ({ disk: { node, write: "stall" } }), "disk writes hang, and block the process"],
];

/** @type {Fault[]} */
const LINK = [
  ["✂ Partition", (name, other) => ({ partition: [[name], [other]] }), "drops all packets, in both directions", "partition"],
  ["✂ → only", (from, to) => ({ cut: { from, to } }), "drops the packets that this node sends"],
  ["✂ ← only", (to, from) => ({ cut: { from, to } }), "drops the packets that are sent to this node"],
  ["Slow", (name, other) => ({ network: { between: [name, other], latency: "400ms" } }), "each message takes 400 ms"],
  ["Lossy", (name, other) => ({ network: { between: [name, other], loss: "30%" } }), "30 % of the packets are lost and retransmitted later"],
];

/** How long a fault lasts. @type {[string, string][]} */
const LENGTHS = [["", "until you repair it"], ["2s", "2 s"], ["10s", "10 s"], ["30s", "30 s"]];

/**
 * @param {HTMLElement} menu
 * @param {import("./stage.js").Stage} stage
 * @param {number} place
 * @param {(entry: Entry) => void} act
 */
export function drawFaults(menu, { run, states, plan }, place, act) {
  const name = run.nodes[place];
  const length = document.createElement("select");
  const other = document.createElement("select");
  /** The clients that a partition cuts off together with the node. @type {() => string[]} */
  let companions = () => [];
  const addRow = (/** @type {string} */ label, /** @type {Fault[]} */ faults) => {
    const allowed = faults.filter(([, , , action]) => allows(plan, action));
    if (!allowed.length) return undefined;
    const row = add(menu, "div", { class: "deeds", role: "group", "aria-label": label });
    add(row, "span", { "aria-hidden": "true" }, label);
    if (faults === LINK) add(row, "label", {}, `between ${name} and `).append(other);
    for (const [text, entryOf, about] of allowed) {
      const cause = () => {
        const entry = entryOf(name, other.value);
        entry.partition?.[0].push(...companions());
        act({ ...entry, ...(length.value && { for: length.value }) });
      };
      addButton(row, text, cause, { title: about });
    }
    return row;
  };
  const process = addRow("Process", PROCESS);
  addRow("Disk", DISK);
  const network = addRow("Network", LINK);
  add(other, "option", { value: "*" }, "all others");
  for (const it of run.nodes.filter((it) => it !== name)) add(other, "option", {}, it);
  if (network && allows(plan)) {
    addButton(network, "Heal all", () => act({ heal: true }), { title: "ends all partitions, and restores all slow and lossy links" });
    if (states[place].slots) companions = offerClient(network, plan, other);
  }
  if (!process && !network) return;
  add(menu, "label", { class: "lasts" }, "Duration: ").append(length);
  for (const [value, text] of LENGTHS) add(length, "option", { value }, text);
}

/**
 * A master that is cut off loses writes only if a client still reaches it, so a client goes with it unless the reader objects.
 * @param {HTMLElement} row
 * @param {import("./types.js").Plan} plan
 * @param {HTMLSelectElement} other the choice of the link's other end
 * @returns {() => string[]} the clients that are chosen
 */
function offerClient(row, { scenario }, other) {
  // A client that is `near` a node has its side already.
  const client = scenario.clients?.find((/** @type {import("./types.js").Json} */ it) => !it.near)?.name;
  if (!client) return () => [];
  const label = add(row, "label", { class: "companion" });
  const box = /** @type {HTMLInputElement} */ (add(label, "input", { type: "checkbox", checked: true }));
  label.append(` Partition the client ${client} off with it`);
  other.addEventListener("change", () => (box.disabled = other.value !== "*"));
  return () => (box.checked && !box.disabled ? [client] : []);
}
