// Why a pile of writes is lost, and the settings that could have saved them, each as a branch to try.

import { add, addButton, clock, counted } from "lab/dom.js";
import { allowsSetting, timeoutOf } from "lab/plan.js";
import { isRecorded } from "lab/recorded-page.js";

/** @typedef {import("./types.js").Plan} Plan */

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
 * @param {import("./stage.js").Stage} stage
 * @param {import("./types.js").LossGroup[]} groups of one node
 * @param {(change: (plan: Plan) => void) => void} tryOut
 */
export function remediesFor({ run, plan }, groups, tryOut) {
  const part = document.createElement("div");
  const times = groups.flatMap(({ clients }) => clients.flatMap(([, points]) => points.map(([t]) => t)));
  const [first, last] = [times.reduce((a, b) => Math.min(a, b)), times.reduce((a, b) => Math.max(a, b))];
  const [{ by, example }] = groups;
  const when = clock(first) === clock(last) ? `at ${clock(first)}` : `from ${clock(first)} to ${clock(last)}`;
  const isOne = groups.length === 1 && groups[0].count === 1;
  const what = isOne ? `this write ${when}:` : `these writes ${when}, for example`;
  add(part, "p", { class: "short" }, `${by === null ? "A node" : run.nodes[by]} acknowledged ${what} ${example}.`);
  for (const [count, cause] of groups.flatMap((group) => group.causes)) add(part, "p", {}, `${counted(count, "write")}: ${cause}.`);
  const remedies = [...new Set(groups.flatMap((group) => group.remedies))];
  const tries = isRecorded() ? {} : triesFor(plan);
  const known = new Map(remedies.filter((remedy) => Object.hasOwn(tries, remedy) && allowsSetting(plan, remedy)).map((remedy) => tries[remedy]));
  if (known.size) add(part, "p", {}, "Choose a change to repeat the run with it in a new branch, and see how many writes are still lost:");
  const buttons = add(part, "div", { class: "deeds" });
  for (const [words, change] of known) addButton(buttons, words, () => tryOut(change));
  return part;
}
