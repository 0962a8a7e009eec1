// The faults that a reader can cause at a node that runs, as rows of buttons in its menu.

import { add, addButton } from "lab/dom.js";

/** @typedef {import("./types.js").Entry} Entry */

/**
 * A button: its text, the entry of the timeline that it makes, and what that means. `other` is the other end of a link; `*` stands for
 * all other nodes.
 * @typedef {[string, (name: string, other: string) => Entry, string]} Fault
 */

/** @type {Fault[]} */
const PROCESS = [
  ["❚❚ Pause", (node) => ({ pause: node }), "SIGSTOP: the process freezes, and its connections stay open"],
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
  ["✂ Partition", (name, other) => ({ partition: [[name], [other]] }), "drops all packets, in both directions"],
  ["✂ → only", (from, to) => ({ cut: { from, to } }), "drops the packets that this node sends"],
  ["✂ ← only", (to, from) => ({ cut: { from, to } }), "drops the packets that are sent to this node"],
  ["Slow", (name, other) => ({ network: { between: [name, other], latency: "400ms" } }), "each message takes 400 ms"],
  ["Lossy", (name, other) => ({ network: { between: [name, other], loss: "30%" } }), "30 % of the packets are lost and retransmitted later"],
];

/** How long a fault lasts. @type {[string, string][]} */
const LENGTHS = [["", "until you repair it"], ["2s", "2 s"], ["10s", "10 s"], ["30s", "30 s"]];

/**
 * @param {HTMLElement} menu
 * @param {string} name
 * @param {string[]} others the names of the other nodes
 * @param {(entry: Entry) => void} act
 */
export function drawFaults(menu, name, others, act) {
  const length = document.createElement("select");
  const other = document.createElement("select");
  const addRow = (/** @type {string} */ label) => {
    const row = add(menu, "div", { class: "deeds", role: "group", "aria-label": label });
    add(row, "span", { "aria-hidden": "true" }, label);
    return row;
  };
  const addFaults = (/** @type {Element} */ row, /** @type {Fault[]} */ faults) => {
    for (const [text, entry, about] of faults) {
      const cause = () => act({ ...entry(name, other.value), ...(length.value && { for: length.value }) });
      addButton(row, text, cause, { title: about });
    }
  };
  addFaults(addRow("Process"), PROCESS);
  addFaults(addRow("Disk"), DISK);
  const network = addRow("Network");
  add(network, "label", {}, `between ${name} and `).append(other);
  add(other, "option", { value: "*" }, "all others");
  for (const it of others) add(other, "option", {}, it);
  addFaults(network, LINK);
  addButton(network, "Heal all", () => act({ heal: true }), { title: "ends all partitions, and restores all slow and lossy links" });
  add(menu, "label", { class: "lasts" }, "Duration: ").append(length);
  for (const [value, text] of LENGTHS) add(length, "option", { value }, text);
}
