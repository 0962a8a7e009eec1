// One bus message, opened: what it says, what it changes, and the buttons that drop or delay it.

import { add, addButton, byId, clock, lasting } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { messageInWords } from "lab/messages.js";
import { notify } from "lab/notice.js";
import { hitMessage } from "lab/operations.js";
import { allows } from "lab/plan.js";
import { inputOf } from "lab/runs.js";

/** @typedef {import("./types.js").Packet} Packet */
/** @typedef {import("./types.js").OpenedMessage} OpenedMessage */

/** The delays on offer, in ms. */
const DELAYS = [100, 1000, 5000];

/**
 * @param {import("./stage.js").Stage} stage
 * @param {Packet} packet
 * @param {(entry: import("./types.js").Entry) => void} act
 */
export async function openMessage(stage, packet, act) {
  const [sent, , , to, , due, number] = packet;
  const { nodes } = stage.run;
  if (number === undefined) return notify(`This is ${messageInWords(packet, nodes)}. A recording does not have its contents.`);
  /** @type {OpenedMessage} */
  const message = await ask({ ask: "message", ...inputOf(stage.plan), number });
  if (stage.isReplaced) return;
  const card = byId("message-card");
  card.replaceChildren();
  add(card, "h2", { tabindex: -1, autofocus: true }, messageInWords(packet, nodes));
  const list = add(card, "dl");
  for (const [label, value] of [["sent", clock(sent)], ...message.fields, ...gossipOf(message)]) {
    add(list, "dt", {}, label);
    add(list, "dd", {}, value);
  }
  drawChanges(card, packet, message, nodes[to]);
  const buttons = add(card, "div", { class: "deeds" });
  const hit = (/** @type {number | null} */ latency) => {
    card.hidePopover();
    act(hitMessage(packet, nodes, message.aim, latency));
  };
  if (allows(stage.plan, "drop")) addButton(buttons, "Drop this message", () => hit(null), { class: "strong" });
  if (allows(stage.plan, "delay") && due !== null) {
    for (const delay of DELAYS) addButton(buttons, `Delay ${lasting(delay)}`, () => hit(Math.round(due - sent + delay)), { title: "Later messages on its connection wait behind it, as in TCP" });
  }
  card.showPopover();
}

/** A row for each opinion in the gossip. @param {OpenedMessage} message */
function gossipOf({ gossip }) {
  const opinions = [...new Set(gossip.map(([, opinion]) => opinion))];
  return opinions.map((opinion) => [`gossip: ${opinion}`, gossip.filter((it) => it[1] === opinion).map(([name]) => name).join(", ")]);
}

/**
 * @param {HTMLElement} card
 * @param {Packet} packet
 * @param {OpenedMessage} message
 * @param {string} receiver
 */
function drawChanges(card, [, read], { changes }, receiver) {
  if (read === null || !changes) return void add(card, "h3", {}, `${receiver} does not read it in this run`);
  add(card, "h3", {}, `${receiver} reads it at ${clock(read)}`);
  for (const change of changes) add(card, "p", {}, `${receiver} ${change}.`);
  if (!changes.length) add(card, "p", {}, "It changes no member, failure flag, role or slot owner there.");
}
