// What decides a run: a scenario with a seed, and the changes of the reader.

import { clock, counted, lasting } from "lab/dom.js";
import { messageName } from "lab/messages.js";
import { lengthOf, lineInWords, sparesOf } from "lab/operations.js";

/** @typedef {import("./types.js").Entry} Entry */
/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./types.js").Json} Json */

/** How long a run goes on after the last change of the reader, in ms. */
const AFTER = 40_000;
const UNITS = { ns: 1e-6, us: 1e-3, ms: 1, s: 1000, min: 60_000, h: 3_600_000 };

/**
 * A length of time of a scenario in ms.
 * @param {string | number} text
 */
export function spanOf(text) {
  const [, number, unit] = /^([\d.]+)\s*([a-z]*)$/.exec(String(text)) ?? [];
  return Number(number ?? 0) * (UNITS[/** @type {keyof typeof UNITS} */ (unit || "ms")] ?? 1);
}

/**
 * A scenario as the engine gives it, without any change.
 * @param {{ from: string, scenario: Record<string, Json>, seed: string }} opened
 * @returns {Plan}
 */
export function planOf({ from, scenario, seed }) {
  return { from, scenario, seed, acts: [], timeout: null, version: null };
}

/**
 * A file as the engine has opened it. An answer comes with the reader's changes.
 * @param {Parameters<typeof planOf>[0] & Partial<Plan>} opened
 * @returns {Plan}
 */
export function restoredPlan(opened) {
  const { acts = [], version = null, size, settings, wait } = opened;
  return { ...planOf(opened), acts, version, size, settings, wait };
}

/**
 * The answer to an exercise, as it is graded and saved (crates/tools/lab/src/exercise/answer.rs).
 * @param {Plan} plan
 */
export function answerOf({ from, scenario, seed, acts, timeout, version, size, settings, wait }) {
  const all = { ...settings, ...(timeout !== null && { "cluster-node-timeout": String(timeout) }) };
  return { actions: acts, settings: all, version: version ?? undefined, size, wait, seed, "answer-to": from || scenario };
}

/**
 * Whether the reader may take an action. Outside an exercise, all are allowed.
 * @param {Plan} plan
 * @param {string} [action] its word in an exercise's `actions`; nothing for one that no exercise can allow
 * @returns {boolean}
 */
export function allows({ scenario: { exercise } }, action) {
  return !exercise || Boolean(exercise.actions?.includes(action));
}

/**
 * Whether the reader may change a setting.
 * @param {Plan} plan
 * @param {string} name
 * @returns {boolean}
 */
export function allowsSetting({ scenario: { exercise } }, name) {
  return !exercise || Boolean(exercise.settings?.includes(name));
}

/**
 * Changes a setting of all nodes.
 * @param {Plan} plan
 * @param {string} name
 * @param {string} value empty for that of the scenario
 */
export function changeSetting(plan, name, value) {
  plan.settings = { ...plan.settings, [name]: value };
  if (!value) delete plan.settings[name];
  if (name === "cluster-node-timeout") plan.timeout = null;
}

/**
 * Whether the reader has changed the scenario.
 * @param {Plan} plan
 */
export function isChanged(plan) {
  return plan.acts.length > 0 || setUpInWords(plan).length > 0;
}

/**
 * Whether two plans make the same run.
 * @param {Plan} one
 * @param {Plan} other
 */
export function isSamePlan(one, other) {
  const textOf = (/** @type {Plan} */ { from, scenario, seed, acts, timeout, version, size, settings, wait }) =>
    JSON.stringify([from || scenario, seed, acts, timeout, version, size, settings, Boolean(wait)]);
  return textOf(one) === textOf(other);
}

/**
 * The changes of the reader that hold for the whole run.
 * @param {Plan} plan
 * @returns {string[]}
 */
function setUpInWords({ size, timeout, version, settings, wait }) {
  const all = [
    size && `${counted(size.masters, "master")} with ${counted(size.replicas, "replica")}${size.masters > 1 ? " each" : ""}${size.zones ? ` in ${counted(size.zones, "zone")}` : ""}`,
    timeout !== null && `timeout ${lasting(timeout)}`,
    version,
    ...Object.entries(settings ?? {}).map(([name, value]) => `${name} ${value ?? "default"}`),
    wait && "WAIT",
  ];
  return all.flatMap((words) => (words ? [words] : []));
}

/**
 * The description of a run. That of its scenario may no longer be true after a change.
 * @param {Plan} plan
 * @param {string | null} description
 */
export function aboutOf(plan, description) {
  if (!isChanged(plan)) return description;
  const acts = plan.acts.map((act) => `at ${clock(spanOf(act.at))}: ${wordsOf(act)}`);
  return `"${plan.scenario.name}" with seed ${plan.seed} and your changes:\n${[...setUpInWords(plan), ...acts].join("\n")}`;
}

/**
 * @param {Plan} plan
 * @returns {import("./types.js").ClusterSize}
 */
export function sizeOf({ size, scenario }) {
  const { masters = 3, replicas = 1, zones = 0 } = scenario.cluster ?? {};
  return size ?? { masters, replicas, zones: Array.isArray(zones) ? new Set(zones).size : zones };
}

/**
 * The scenario that the engine runs.
 * @param {Plan} plan
 * @returns {Record<string, Json>}
 */
export function scenarioOf(plan) {
  if (!isChanged(plan)) return plan.scenario;
  const scenario = structuredClone(plan.scenario);
  if (plan.from && !scenario.exercise) dropExpectations(scenario);
  // As in the grade, an act without effect does not spoil an answer.
  const acts = scenario.exercise ? plan.acts.map((act) => ({ ...act, "must-fire": false })) : plan.acts;
  scenario.timeline = [...(scenario.timeline ?? []), ...acts];
  const { masters, replicas, zones } = sizeOf(plan);
  const last = Math.max(0, ...plan.acts.map((act) => spanOf(act.at) + lengthOf(act, masters * (replicas + 1))));
  // The goals of an exercise count up to its own end.
  if (!scenario.exercise) scenario.until = `${Math.ceil(Math.max(spanOf(scenario.until ?? "60s"), plan.acts.length ? last + AFTER : 0))}ms`;
  // A goal for a node that a smaller cluster lacks would make the scenario invalid.
  const fits = (/** @type {Json} */ goal) => [...JSON.stringify(goal).matchAll(/\bn(\d+)"/g)].every(([, number]) => Number(number) <= masters * (replicas + 1));
  if (plan.size) scenario.expect = scenario.expect?.filter(fits);
  delete scenario.lesson;
  if (plan.size) scenario.cluster = { ...scenario.cluster, masters, replicas, zones: zones || undefined };
  if (sparesOf(plan.acts) > (scenario.cluster?.extra ?? 0)) scenario.cluster = { ...scenario.cluster, extra: sparesOf(plan.acts) };
  if (plan.settings) scenario.cluster = { ...scenario.cluster, settings: { ...scenario.cluster?.settings, ...plan.settings } };
  for (const [name, value] of Object.entries(plan.settings ?? {})) if (value === null) delete scenario.cluster.settings[name];
  if (plan.wait) for (const client of scenario.clients ?? []) client.wait ??= { replicas: 1 };
  if (plan.timeout !== null) {
    scenario.cluster = { ...scenario.cluster, settings: { ...scenario.cluster?.settings, "cluster-node-timeout": String(plan.timeout) } };
  }
  if (plan.version !== null) scenario.cluster = { ...scenario.cluster, version: plan.version };
  return scenario;
}

/**
 * A built-in example expects its own outcome, such as many lost writes, and the reader's change is meant to alter that.
 * @param {Record<string, Json>} scenario
 */
function dropExpectations(scenario) {
  delete scenario.expect;
  for (const entry of scenario.timeline ?? []) {
    for (const key of ["reply", "exit", "prints"]) delete entry[key];
    // Other entries may wait for a check, so it remains as a mark.
    if (entry.check) entry.check = [];
    else entry["must-fire"] = false;
  }
}

/** Keys of an entry that say when and how, not what. */
const DETAILS = ["at", "for", "id", "as", "must-fire"];

/**
 * An act in words.
 * @param {Entry} act
 */
export function wordsOf(act) {
  const word = Object.keys(act).find((key) => !DETAILS.includes(key)) ?? "";
  return `${deedInWords(word, act[word], act)}${act.for ? ` for ${act.for.replace("s", " s")}` : ""}`;
}

/**
 * @param {string} word
 * @param {Json} value
 * @param {Entry} act
 */
function deedInWords(word, value, act) {
  const all = (/** @type {string} */ name) => (name === "*" ? "all" : name);
  switch (word) {
    case "crash":
      // Shared links of release 0.2 are held to this label (tests/compatibility/0.2/lab-links.json).
      return `kill ${value}`;
    case "restart":
      return `restart ${value}${act.disk ? ` with an ${act.disk} disk` : ""}${act.version ? ` as ${act.version}` : ""}`;
    case "partition":
      return value[1][0] === "*" ? `partition ${value[0].join(", ")} off` : `partition ${value[0]} – ${value[1]}`;
    case "cut":
      return `cut ${all(value.from)} → ${all(value.to)}`;
    case "cli":
      return lineInWords(value);
    case "rollout":
      return "rolling restart";
    case "heal":
      return "heal the network";
    case "network":
      if (value.count) return `${value.drop ? "drop" : "delay"} ${messageName(String(value.drop ?? value.messages))} ${value.between.join(" → ")}`;
      return `${value.loss ? "lossy" : "slow"} link ${value.between.map(all).join(" – ")}`;
    case "clock":
      return `clock of ${value.node} ${value.jump}`;
    case "disk":
      return `${value.full ? "full" : value.write ? "hanging" : value.fsync === "fail" ? "failing" : "slow"} disk on ${value.node}`;
    case "slow":
      return `slow process ${value.node}`;
    default:
      return `${word} ${typeof value === "string" ? value : JSON.stringify(value)}`;
  }
}

/**
 * The acts of the reader that had no effect in a run, by their number.
 * @param {Plan} plan
 * @param {import("./types.js").Run} run
 */
export function idleActs({ acts, scenario }, { idle }) {
  const first = scenario.timeline?.length ?? 0;
  return idle.map((index) => index - first).filter((index) => index >= 0 && index < acts.length);
}

/**
 * When an act takes effect, in ms. One that drops or delays a message waits for it.
 * @param {Plan} plan
 * @param {import("./types.js").Run} run
 * @param {number} index
 */
export function timeOfAct({ acts, scenario }, { hits }, index) {
  return hits.find(({ entry }) => entry === (scenario.timeline?.length ?? 0) + index)?.t ?? spanOf(acts[index].at);
}

/**
 * Why something may have had no effect.
 * @param {Entry} act
 */
export function whyIdle(act) {
  if (act.disk?.node) return "Nothing was written to this disk.";
  if (act.heal) return "The network had no fault.";
  if (act.partition || act.cut || act.network) return "No packets were sent over this link.";
  return "";
}

/**
 * A branch in a few words: what was done last in it.
 * @param {Plan} plan
 */
export function titleOf(plan) {
  const { acts, scenario } = plan;
  const last = acts.at(-1);
  const done = last ? `${wordsOf(last)}${acts.length > 1 ? ` (+${acts.length - 1})` : ""}` : String(scenario.name);
  // A setting tells a branch from its origin, so it comes before a long name.
  return (plan.settings || plan.wait ? [...setUpInWords(plan), done] : [done, ...setUpInWords(plan)]).join(", ");
}

/**
 * The node timeout of a scenario, in ms.
 * @param {Plan} plan
 */
export function timeoutOf(plan) {
  return plan.timeout ?? spanOf({ ...plan.scenario.cluster?.settings, ...plan.settings }["cluster-node-timeout"] ?? 15_000);
}

/**
 * The version of the servers.
 * @param {Plan} plan
 * @returns {string}
 */
export function versionOf(plan) {
  return plan.version ?? plan.scenario.cluster?.version ?? "redis-7.0";
}
