// What is different on a page that holds one run, without an engine: nothing can be changed there.

import { byId } from "lab/dom.js";

/** Whether this is such a page. What needs an engine has the class `engine`, and is not shown there. */
export function isRecorded() {
  return document.body.dataset.recorded !== undefined;
}

/** @param {NonNullable<import("./types.js").Start["recorded"]>} commands */
export function showCommands({ again, live, binaries, programs }) {
  document.body.dataset.recorded = "";
  byId("outcome").popover = null;
  byId("verdict").addEventListener("click", () => byId("outcome").scrollIntoView());
  byId("command").textContent = again;
  byId("live-group").hidden = false;
  if (live === null) {
    byId("live-group").textContent = `This page is a recording of one run of ${[...programs, ...binaries].join(" and ")}, including the messages just before and after each event. The lab cannot repeat the run, because the lab runs only simulated nodes, not ${programs.length ? "your programs" : "server binaries"}.`;
    return;
  }
  byId("live").textContent = live;
  byId("live").title = live.startsWith("rcsim lab lab.json") ? "This command needs the file lab.json. To create the file, open the Share menu and choose Save the scenario." : "";
}
