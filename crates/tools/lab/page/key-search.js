// The reader types a key, and sees its slot and the way of a request for it. The run stays as it is.

import { byId } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { notify, report } from "lab/notice.js";
import { inputOf } from "lab/runs.js";

/** @param {import("./screen.js").Screen} screen */
export function listenForKeySearch(screen) {
  const input = /** @type {HTMLInputElement} */ (byId("key"));
  input.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && input.value) search(screen, input.value).catch(report);
  });
}

/**
 * @param {import("./screen.js").Screen} screen
 * @param {string} key
 */
async function search(screen, key) {
  screen.time.halt();
  const { stage } = screen;
  const { states, ms, run } = stage;
  const place = states.findIndex((state) => state.process === "runs");
  if (place < 0) return notify("Cannot look up the key: no node is running.");
  const found = await ask({ ask: "key", ...inputOf(stage.plan), key, node: run.nodes[place], port: states[place].port, at: ms });
  // The whole way is shown at the moment at which it begins.
  const request = found.request && { ...found.request, who: "search", from: ms, to: found.request.to === null ? null : ms };
  stage.search = { ...found, request, ms };
  screen.draw();
  const last = request?.hops.at(-1);
  const result = !last ? `${run.nodes[place]} cannot be reached` : last.isError || last.reply === null ? "the request fails" : `${run.nodes[last.node]} serves the slot, and ${last.reply === "0" ? "the key does not exist" : "the key exists"}`;
  notify(`${key} is in slot ${found.slot}: ${result}.`);
}
