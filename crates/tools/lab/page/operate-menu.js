// The menu "Operate": splits, new nodes, resharding, a rollout, any redis-cli line, and the size of the cluster.

import { add, addButton, byId } from "lab/dom.js";
import { reportAtField } from "lab/notice.js";
import { addNode, reshard, split, typedFor } from "lab/operations.js";
import { allows, scenarioOf, sizeOf } from "lab/plan.js";
import { isMember } from "lab/states.js";

/** @typedef {import("./changes.js").Changes} Changes */
/** @typedef {import("./stage.js").Stage} Stage */
/** @typedef {(entry: import("./types.js").Entry) => void} Act */

/** @param {Changes} changes */
export function offerOperations(changes) {
  const menu = byId("operate-menu");
  menu.addEventListener("beforetoggle", (event) => {
    if (/** @type {ToggleEvent} */ (event).newState !== "open") return;
    const { stage, time } = changes.screen;
    time.halt();
    menu.replaceChildren();
    /** @type {Act} */
    const act = (entry) => {
      menu.hidePopover();
      void changes.act(entry);
    };
    drawSplit(addRow(menu, "Partition"), stage, act);
    if (!allows(stage.plan)) return;
    drawMembers(addRow(menu, "Nodes"), stage, act);
    const slots = addRow(menu, "Slots");
    drawReshard(slots, stage, (entry) => void submit(slots, (refuse) => changes.act(entry, refuse)));
    const command = addRow(menu, "redis-cli");
    drawCommand(command, stage, (entry) => void submit(command, (refuse) => changes.act(entry, refuse)));
    const cluster = addRow(menu, "Size");
    drawSize(cluster, stage, (size) => void submit(cluster, (refuse) => changes.resize(size, refuse)));
  });
}

/**
 * Makes the change of a row with typed values. If it is refused, the menu stays open with the reason in that row.
 * @param {HTMLElement} row
 * @param {(refuse: import("./changes.js").Refuse) => Promise<boolean>} change
 */
async function submit(row, change) {
  // A second click during a long run would make the change twice.
  if (row.ariaBusy) return;
  row.ariaBusy = "true";
  const field = /** @type {HTMLElement} */ (row.querySelector("input"));
  const isMade = await change((error) => reportAtField(field, row, error));
  row.ariaBusy = null;
  if (isMade) byId("operate-menu").hidePopover();
}

/** @param {HTMLElement} menu @param {string} title */
function addRow(menu, title) {
  const row = add(menu, "form", { class: "operation", "aria-label": title });
  add(row, "h2", {}, title);
  return row;
}

/** The button that submits a row. @param {HTMLElement} row @param {string} text @param {() => void} action */
function addSubmit(row, text, action) {
  const button = add(row, "button", { type: "submit" }, text);
  // A page of one file may not submit a form, and in a sandboxed frame it does not even get that event.
  button.addEventListener("click", (event) => {
    event.preventDefault();
    if (/** @type {HTMLFormElement} */ (row).reportValidity()) action();
  });
}

/** @param {HTMLElement} row @param {string} label @param {[string, string][]} options */
function addSelect(row, label, options) {
  const select = /** @type {HTMLSelectElement} */ (add(add(row, "label", {}, `${label} `), "select"));
  for (const [value, text] of options) add(select, "option", { value }, text);
  return select;
}

/** @param {HTMLElement} row @param {string} label @param {number} value @param {number} min @param {number} max */
function addNumber(row, label, value, min, max) {
  return /** @type {HTMLInputElement} */ (add(add(row, "label", {}, `${label} `), "input", { type: "number", value, min, max, required: true }));
}

/** @param {Stage} stage @param {(state: import("./types.js").NodeState) => unknown} isWanted */
function running({ run, states }, isWanted) {
  return run.nodes.filter((_, place) => states[place].process === "runs" && isWanted(states[place]));
}

/** @param {HTMLElement} row @param {Stage} stage @param {Act} act */
function drawSplit(row, { run, plan }, act) {
  const list = add(row, "div", { class: "hosts" });
  const boxes = [...run.nodes, ...run.clients.map((client) => client.name)].map((name) => {
    const label = add(list, "label");
    const box = /** @type {HTMLInputElement} */ (add(label, "input", { type: "checkbox", value: name }));
    label.append(name);
    return box;
  });
  const way = addSelect(row, "Cut", [["both", "both ways"], ["out", "outgoing only"], ["in", "incoming only"]]);
  way.disabled = !allows(plan);
  const length = addSelect(row, "for", [["", "unlimited time"], ["5s", "5 s"], ["15s", "15 s"], ["30s", "30 s"]]);
  const chosen = () => boxes.filter((box) => box.checked).map((box) => box.value);
  const check = () => boxes[0].setCustomValidity(chosen().length % boxes.length ? "" : "Select the hosts on one side of the partition: at least one, but not all.");
  list.addEventListener("change", check);
  check();
  addSubmit(row, "Partition", () => act({ ...split(chosen(), way.value), ...(length.value && { for: length.value }) }));
  if (allows(plan)) addButton(row, "Heal the network", () => act({ heal: true }));
}

/** @param {HTMLElement} row @param {Stage} stage @param {Act} act */
function drawMembers(row, stage, act) {
  const [member] = running(stage, (state) => state.slots);
  const spare = `e${(scenarioOf(stage.plan).cluster?.extra ?? 0) + 1}`;
  addButton(row, "Add a master", () => act(addNode(spare, member, false)), { disabled: !member, title: "The new master has no slots until you move slots to it" });
  addButton(row, "Add a replica", () => act(addNode(spare, member, true)), { disabled: !member, title: "The new node replicates the master that has the fewest replicas" });
  // A node outside the cluster never sees it up, and the rollout would wait for that.
  const members = stage.run.nodes.filter((_, place) => isMember(stage.states[place]));
  addButton(row, "Rolling restart", () => act({ rollout: members }), { disabled: !members.length, title: "Restarts the nodes one at a time, beginning with the last node" });
}

/** @param {HTMLElement} row @param {Stage} stage @param {Act} act */
function drawReshard(row, stage, act) {
  const options = (/** @type {string[]} */ names) => names.map((name) => /** @type {[string, string]} */ ([name, name]));
  const slots = addNumber(row, "Move", 100, 1, 16_384);
  const from = addSelect(row, "from", options(running(stage, (state) => state.slots)));
  const to = addSelect(row, "to", options(running(stage, (state) => state.master)));
  to.selectedIndex = to.length - 1;
  from.required = true;
  addSubmit(row, "Reshard", () => act(reshard(from.value, to.value, slots.valueAsNumber)));
}

/** @param {HTMLElement} row @param {Stage} stage @param {Act} act */
function drawCommand(row, { run }, act) {
  const attributes = { "aria-label": "The arguments of redis-cli", placeholder: `-c -h ${run.nodes[0]} SET user:42 Ada`, required: true, pattern: ".*\\S.*", title: "a command, or the arguments of redis-cli", spellcheck: "false", autocapitalize: "off" };
  const line = /** @type {HTMLInputElement} */ (add(row, "input", { type: "text", ...attributes }));
  addSubmit(row, "Run", () => act(typedFor(run.nodes[0], line.value)));
}

/** @param {HTMLElement} row @param {Stage} stage @param {(size: import("./types.js").ClusterSize) => void} resize */
function drawSize(row, { plan }, resize) {
  const size = sizeOf(plan);
  const inputs = [addNumber(row, "Masters", size.masters, 1, 200), addNumber(row, "Replicas each", size.replicas, 0, 20), addNumber(row, "Zones", size.zones, 0, 26)];
  addSubmit(row, "Start again", () => {
    const [masters, replicas, zones] = inputs.map((input) => input.valueAsNumber);
    resize({ masters, replicas, zones });
  });
}
