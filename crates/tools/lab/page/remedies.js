// Why a pile of writes is lost, and the settings that could have saved them, each as a branch to try.

import { add, addButton, clock, counted } from "lab/dom.js";
import { allowsSetting, scenarioOf, timeoutOf } from "lab/plan.js";
import { isRecorded } from "lab/recorded-page.js";

/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./types.js").LossGroup} LossGroup */
/** @typedef {import("./types.js").Run} Run */

/** @param {Record<string, string>} settings @returns {[string, (plan: Plan) => void]} */
function setting(settings) {
  return [Object.entries(settings).map((pair) => pair.join(" ")).join(", "), (plan) => (plan.settings = { ...plan.settings, ...settings })];
}

/**
 * The remedies of `rcsim run` that a change of the plan can try: their words, and the change.
 * @param {Plan} plan
 * @returns {Record<string, [string, (plan: Plan) => void]>}
 */
function triesFor(plan) {
  const needsReplica = setting({ "min-replicas-to-write": "1", "min-replicas-max-lag": "1" });
  const timeout = Math.max(500, Math.round(timeoutOf(plan) / 2000) * 500);
  return {
    "min-replicas-to-write": needsReplica,
    "min-replicas-max-lag": needsReplica,
    "cluster-node-timeout": [`cluster-node-timeout ${timeout}`, (it) => (it.timeout = timeout)],
    WAIT: ["WAIT for one replica after each write", (it) => (it.wait = true)],
    appendonly: setting({ appendonly: "yes" }),
    appendfsync: setting({ appendfsync: "always" }),
    "cluster-replica-validity-factor": setting({ "cluster-replica-validity-factor": "1" }),
    "cluster-allow-replica-migration": setting({ "cluster-allow-replica-migration": "no" }),
  };
}

/**
 * Shows the button for the lost writes of a run. It is outside the ring, which may have no room for their piles.
 * @param {HTMLElement} button
 * @param {Run} run
 * @param {() => void} explain
 */
export function offerRemedies(button, { lossGroups }, explain) {
  const count = lossGroups.reduce((sum, group) => sum + group.count, 0);
  button.hidden = !count;
  button.textContent = `This run loses ${counted(count, "write")}: causes and remedies`;
  button.onclick = explain;
}

/**
 * @param {import("./stage.js").Stage} stage
 * @param {LossGroup[]} groups
 * @param {(change: (plan: Plan) => void) => void} tryOut
 */
export function remediesFor({ run, plan }, groups, tryOut) {
  const part = document.createElement("div");
  for (const ofNode of Map.groupBy(groups, (group) => group.by).values()) drawLoss(part, run, ofNode);
  if (waits(plan)) add(part, "p", { class: "short" }, whyWaitIsNotEnough(groups));
  const remedies = [...new Set(groups.flatMap((group) => group.remedies))];
  const tries = isRecorded() ? {} : triesFor(plan);
  const known = remedies.filter((remedy) => Object.hasOwn(tries, remedy) && allowsSetting(plan, remedy)).map((remedy) => tries[remedy]);
  const untried = new Map(known.filter(([, change]) => isNew(plan, change)));
  if (untried.size) add(part, "p", {}, "Choose a change to repeat the run with it in a new branch, and see how many writes are still lost:");
  const buttons = add(part, "div", { class: "deeds" });
  for (const [words, change] of untried) addButton(buttons, words, () => tryOut(change));
  return part;
}

/**
 * The lost writes of a run in a few words. With WAIT, what matters is whether a client had a reason to rely on them.
 * @param {{ run: Run, plan: Plan }} stage
 */
export function lossesInWords({ run, plan }) {
  const lost = `${counted(run.lost, "acknowledged write")} lost`;
  return run.lost && waits(plan) ? `${lost}, ${confirmedIn(run.lossGroups) || "none"} confirmed by WAIT` : lost;
}

/**
 * @param {HTMLElement} part
 * @param {Run} run
 * @param {LossGroup[]} groups of one node
 */
function drawLoss(part, run, groups) {
  const times = groups.flatMap(({ clients }) => clients.flatMap(([, points]) => points.map(([t]) => t)));
  const [first, last] = [times.reduce((a, b) => Math.min(a, b)), times.reduce((a, b) => Math.max(a, b))];
  const [{ by, example }] = groups;
  const when = clock(first) === clock(last) ? `at ${clock(first)}` : `from ${clock(first)} to ${clock(last)}`;
  const isOne = groups.length === 1 && groups[0].count === 1;
  const what = isOne ? `this write ${when}:` : `these writes ${when}, for example`;
  add(part, "p", { class: "short" }, `${by === null ? "A node" : run.nodes[by]} acknowledged ${what} ${example}.`);
  for (const [count, cause] of groups.flatMap((group) => group.causes)) add(part, "p", {}, `${counted(count, "write")}: ${cause}.`);
}

/** Whether a client sends WAIT after its writes. @param {Plan} plan */
function waits(plan) {
  return Boolean(scenarioOf(plan).clients?.some((/** @type {{ wait?: object }} */ client) => client.wait));
}

/** @param {LossGroup[]} groups */
function confirmedIn(groups) {
  return groups.reduce((sum, group) => sum + group.confirmed, 0);
}

/** @param {LossGroup[]} groups */
function whyWaitIsNotEnough(groups) {
  const confirmed = confirmedIn(groups);
  const duty = "WAIT does not save a write. It tells the application that the write is not safe yet, so the application must treat it as failed, and retry.";
  if (!confirmed) return `This run already uses WAIT, which confirmed none of these writes. ${duty}`;
  return `This run already uses WAIT, which had confirmed ${confirmed} of these writes. A confirmed write is still lost if the next master lacks it, or if all its copies are lost.`;
}

/**
 * Whether a remedy would change the run, which it does not if the run has it already.
 * @param {Plan} plan
 * @param {(plan: Plan) => void} change
 */
function isNew(plan, change) {
  const changed = structuredClone(plan);
  change(changed);
  const [before, after] = [plan, changed].map(scenarioOf).map(({ cluster, clients }) => JSON.stringify([cluster, clients]));
  return before !== after;
}
