// What the page says about a moment, and its colours. These tests need the engine, but no page.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { headlineOf } from "lab/headline.js";
import { healthOf } from "lab/health.js";
import { labelsOf } from "lab/notes.js";
import { failover, split } from "lab/operations.js";
import { planOf, scenarioOf } from "lab/plan.js";
import { Player } from "lab/play.js";
import { StateHistory } from "lab/states.js";
import { ONE_FILE, startLab } from "./browser.js";

/** @typedef {import("../types.js").NodeState} NodeState */

/** The number of runs with random acts. */
const SEEDS = Number(process.env.LAB_SEEDS ?? 12);
const lab = await startLab();
after(() => lab.end());

/** @param {object} request */
async function ask(request) {
  const answer = await (await fetch(new URL("ask", lab.url), { method: "POST", body: JSON.stringify(request) })).json();
  return answer.error ? assert.fail(answer.error) : answer;
}

/** @param {NodeState} state */
const runs = (state) => state.process === "runs";

/**
 * What a reader concludes from some words, as a test of the nodes that they name, and of all nodes.
 * @type {[RegExp, (named: NodeState[], all: NodeState[], status: string) => boolean][]}
 */
const CLAIMS = [
  [/^reports? the cluster as up/, (named, _, status) => named.every((it) => runs(it) && it.ok) && !status.includes("cluster down")],
  [/^reports? the cluster as down/, (named) => named.every((it) => runs(it) && !it.ok)],
  [/^becomes? master/, (named) => named.every((it) => it.master)],
  [/^becomes? a replica/, (named) => named.every((it) => !it.master)],
  [/^(is|are) (killed|paused)|^loses? power/, (named) => !named.some(runs)],
  [/^(is|are) up|^resumes?/, (named) => named.every(runs)],
  [/All is well|cluster is up/, (_, all, status) => status.includes("cluster up") && all.filter((it) => runs(it) && it.slots).every((it) => it.ok)],
  [/All is well|cluster is up:/, (_, all) => all.every(runs) && all.reduce((sum, it) => sum + it.slots, 0) === 16_384],
  [/cluster is down[:.]/, (_, all, status) => status.includes("cluster down") && !all.some((it) => runs(it) && it.ok)],
  [/\b1 (master|replica|slot)s/, () => false],
];

/**
 * Checks the headline at each event, and at each moment at which a node changes.
 * @param {{ scenario: object, seed: string }} input
 * @returns {Promise<string[]>} the headlines
 */
async function checkHeadlines({ scenario, seed }) {
  /** @type {import("../types.js").Run} */
  const run = await ask({ ask: "run", scenario, seed });
  const [history, player] = [new StateHistory(run), new Player(run.lines, run.end)];
  const check = () => {
    const [states, line] = [history.at(player.ms), player.lines[player.line]];
    const { subject, text } = headlineOf({ run, states, ms: player.ms }, line);
    const named = states.filter((_, place) => subject && line.who.includes(run.nodes[place]));
    const status = healthOf(run, states, player.ms).title;
    // Frames and outages are rounded to microseconds in different ways.
    const isDown = run.answer.outages.some((it) => it.from_ms + 1 < player.ms && player.ms + 1 < (it.until_ms ?? Infinity));
    assert.ok(!isDown || !status.includes("cluster up"), `"${status}" during an outage, at ${player.ms} ms of ${JSON.stringify(scenario)}`);
    for (const [words, isTrue] of CLAIMS) {
      assert.ok(!words.test(text) || isTrue(named, states, status), `"${subject}${text}" beside "${status}" at ${player.ms} ms of ${JSON.stringify(scenario)}`);
    }
    return text;
  };
  const atChanges = [...new Set(run.frames.map(([ms]) => ms))].map((ms) => (player.goTo(ms), check()));
  return [...atChanges, ...player.lines.map((_, line) => (player.goToLine(line), check()))];
}

/** @param {string[]} masters the flags, the state of the link and the slots of each */
function pasted(...masters) {
  return masters.map((it, index) => `${String(index + 1).repeat(40)} 10.1.0.${index + 1}:7000@17000 ${it.replace(" ", ` - 0 0 ${index + 1} `)}`).join("\n");
}

test("no headline contradicts the stage in an example", { skip: Boolean(ONE_FILE) }, async () => {
  for (const { name } of (await ask({ ask: "start" })).pieces) await checkHeadlines(await ask({ ask: "open", name }));
});

test("no example fails because the reader has resized it", { skip: Boolean(ONE_FILE) }, async () => {
  for (const { name } of (await ask({ ask: "start" })).pieces) {
    const plan = { ...planOf(await ask({ ask: "open", name })), size: { masters: 5, replicas: 1, zones: 0 } };
    const { verdict, reason } = await ask({ ask: "run", scenario: scenarioOf(plan), seed: plan.seed });
    assert.equal(verdict, "passed", `${name}: ${reason}`);
  }
});

test("the headline of a pasted cluster says what is wrong with it", { skip: Boolean(ONE_FILE) }, async () => {
  /** @type {[string, RegExp][]} */
  const pastes = [
    [pasted("master,fail? disconnected 0-5460", "master,fail? disconnected 5461-10922", "myself,master connected 10923-16383"), /^The cluster is down: \S+, \S+ are not running, and no running master has 10,923 of the slots\.$/],
    [pasted("myself,master connected 0-5460", "master connected 5461-16380"), /^The cluster is down: no running master has 3 of the slots\.$/],
    [pasted("myself,master connected 0-16383"), /^The cluster is up: 1 master \(●\) has the keys\.$/],
  ];
  for (const [text, first] of pastes) {
    const { cluster, repairs } = await ask({ ask: "doctor", text });
    assert.match((await checkHeadlines(cluster))[0], first);
    for (const repair of repairs) await checkHeadlines(repair);
  }
});

test("the health names every master that is cut off, and from whom", { skip: Boolean(ONE_FILE) }, async () => {
  /** @type {[object[], string, string][]} */
  const cases = [
    [[{ name: "c1", near: "n1" }], "n2, n3 cut off from a client", "n2, n3 were cut off from a client"],
    // c1 still reaches n1.
    [[{ name: "c1", near: "n1" }, { name: "c2" }], "n1 cut off from a client", "n1 was cut off from a client"],
    [[], "n1 cut off", "n1 was cut off"],
  ];
  for (const [clients, brief, clause] of cases) {
    const scenario = { name: "isolated", clients, timeline: [{ at: "1s", partition: [["n1"], ["*"]] }], until: "3s", end: "until" };
    /** @type {import("../types.js").Run} */
    const run = await ask({ ask: "run", scenario, seed: "1" });
    const { detail, sentence } = healthOf(run, new StateHistory(run).at(2000), 2000);
    assert.deepEqual([detail, sentence], [brief, `The cluster is partly down: ${clause}.`]);
  }
});

test("no headline contradicts the stage after random acts", { skip: Boolean(ONE_FILE) }, async () => {
  const scenario = { name: "random", cluster: { settings: { "cluster-node-timeout": "1s" } } };
  for (let seed = 1; seed <= SEEDS; seed++) {
    let state = seed * 7919;
    const pick = (/** @type {number} */ count) => (state = (state * 48_271) % 2_147_483_647) % count;
    const acts = Array.from({ length: 8 }, (_, index) => {
      const [node, other] = [`n${pick(6) + 1}`, `n${pick(6) + 1}`];
      const all = [{ crash: node }, { crash: node, for: "1s" }, { restart: node }, { pause: node, for: "3s" }, { heal: true }, split([...new Set([node, other])], ["both", "in", "out"][pick(3)]), failover(node, ["", "FORCE", "TAKEOVER"][pick(3)])];
      return { at: `${1000 + index * 1500 + pick(1500)}ms`, ...all[pick(all.length)] };
    });
    const changed = scenarioOf({ ...planOf({ from: "", scenario, seed: "" }), acts });
    await checkHeadlines({ scenario: { ...changed, until: "20s" }, seed: String(seed) });
  }
});

test("nodes of which the same is said share a label, unless a wall is between them", () => {
  const names = Array.from({ length: 10 }, (_, place) => `n${place + 1}`);
  const notes = names.map((_, place) => ({ text: `suspected by ${place ? 1 + (place % 2) : 9} of 9 nodes`, mark: "warn" }));
  const wall = { hosts: ["n1"], places: [0], unheard: [], isWalled: true, isOneWay: false, label: [] };
  assert.deepEqual(labelsOf(notes, names, [wall]).map((it) => it.lines.join(" ")), ["n1: suspected by 9 of 9 nodes", "n2, n3, n4 and 6 more: suspected by 1–2 of 9 nodes"]);
});

test("no shard has the hue of a state", () => {
  const hues = (/** @type {string} */ file, /** @type {RegExp} */ colours) =>
    [...readFileSync(new URL(file, import.meta.url), "utf8").matchAll(colours)].map(([whole, hex]) => {
      const [red, green, blue] = Buffer.from(hex, "hex");
      return { whole, hue: (Math.atan2(Math.sqrt(3) * (green - blue), 2 * red - green - blue) * 180) / Math.PI };
    });
  const [shards, states] = [hues("../style.css", /--shard: #(\w{6})/g), hues("../../../../sim/report/src/colors.css", /--(?:good|warn|wait|bad|fault): #(\w{6})/g)];
  assert.deepEqual([shards.length, states.length], [12, 10]);
  for (const shard of shards) {
    for (const state of states) assert.ok(Math.abs(((shard.hue - state.hue + 540) % 360) - 180) >= 35, `${shard.whole} looks like ${state.whole}`);
  }
});
