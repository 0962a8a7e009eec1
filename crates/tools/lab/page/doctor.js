// A pasted CLUSTER NODES: that cluster on the stage, doctor's answer beside it, and each repair as a branch.

import { add, addButton, byId } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { report } from "lab/notice.js";
import { planOf } from "lab/plan.js";

/** @typedef {import("./screen.js").Screen} Screen */

/** @param {Screen} screen */
export function offerDoctor(screen) {
  const button = addButton(byId("pieces-menu"), "", () => {
    byId("pieces-menu").hidePopover();
    byId("paste-box").showPopover();
    byId("pasted").focus();
  });
  add(button, "b", {}, "Your own cluster");
  add(button, "small", {}, "Paste the output of CLUSTER NODES to see what is wrong and how to repair it.");
  byId("diagnose").addEventListener("click", () => void diagnose(screen));
}

/** @param {Screen} screen */
async function diagnose(screen) {
  byId("paste-error").textContent = "";
  document.body.classList.add("busy");
  try {
    const answer = await ask({ ask: "doctor", text: /** @type {HTMLTextAreaElement} */ (byId("pasted")).value });
    const diagnosis = { report: answer.report, repairs: answer.repairs.map(planOf) };
    screen.branches.open(planOf(answer.cluster));
    screen.branches.now.diagnosis = diagnosis;
    await screen.show(false);
    byId("paste-box").hidePopover();
  } catch (error) {
    byId("paste-error").textContent = error instanceof Error ? error.message : String(error);
  } finally {
    document.body.classList.remove("busy");
  }
}

/**
 * Shows the diagnosis of the current branch, if it has one.
 * @param {Screen} screen
 */
export function drawDiagnosis(screen) {
  const { branches } = screen;
  const { diagnosis } = branches.now;
  const panel = byId("doctor-panel");
  panel.hidden = !diagnosis;
  panel.replaceChildren();
  if (!diagnosis) return;
  add(panel, "h2", {}, "The diagnosis of rcsim doctor");
  add(panel, "pre", { tabindex: 0, role: "region", "aria-label": "The diagnosis" }, diagnosis.report);
  const buttons = add(panel, "div", { class: "deeds" });
  for (const repair of diagnosis.repairs) {
    addButton(buttons, `Try ${repair.scenario.name}`, () => {
      branches.add(repair);
      screen.showFromFirstEvent().catch(report);
    });
  }
  if (diagnosis.repairs.length) add(add(panel, "p"), "small", {}, "Each button simulates a repair on a cluster without keys. Where the pasted output leaves something open, the simulation assumes the best case. The diagnosis says which data a repair can lose.");
}
