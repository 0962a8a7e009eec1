// What the lessons say about their runs. Each step has quotations from its text and its right answer, with a test of the run
// at its stop. So a changed text needs a new look at its test, and a new step or question needs one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { StateHistory } from "lab/states.js";
import { ONE_FILE, askEngine, labForTests, openPage, rcsim } from "./browser.js";

const lab = labForTests();

/** A run, seen from a moment. Lists of nodes are names with spaces between them. */
class Stop {
  /** @param {import("../types.js").Run} run @param {any[]} trace @param {number} t @param {import("../types.js").Packet[]} packets */
  constructor(run, trace, t, packets = []) {
    this.run = run;
    this.trace = trace;
    this.t = t;
    this.packets = packets;
    /** The message that the step opens, with semicolons between its rows. */
    this.message = "";
    this.states = new StateHistory(run).at(t);
    this.running = this.states.filter((it) => it.process === "runs");
    this.printed = run.programs.findLast((it) => it.t <= t)?.printed ?? "";
  }

  at = (/** @type {number} */ ms) => new Stop(this.run, this.trace, ms);
  node = (/** @type {string} */ name) => this.states[this.run.nodes.indexOf(name)];
  masterOf = (/** @type {string} */ name) => this.run.nodes[this.node(name).of ?? -1];
  /** The events so far with these fields. */
  events = (/** @type {string} */ event, fields = {}) => this.trace.filter((it) => it.at_ms <= this.t && Object.entries({ event, ...fields }).every(([key, value]) => it[key] === value));
  who = (/** @type {string} */ event, fields = {}) => this.events(event, fields).map((it) => it.node).join(" ");
  since = (/** @type {string} */ event, fields = {}) => this.t - this.events(event, fields)[0].at_ms;
  /** The number of running nodes with this opinion of a node. */
  think = (/** @type {string} */ name, /** @type {string} */ letter) => this.running.filter((it) => it.thinks[this.run.nodes.indexOf(name)] === letter).length;
  owners = (/** @type {number} */ slot) => [...new Set(this.running.map((it) => this.run.nodes[Object.entries(it.owners ?? {}).findLast(([first]) => Number(first) <= slot)?.[1] ?? -1]))].sort().join(" ");
  toldBy = (/** @type {string} */ name) => this.run.news[0].hops.filter(([at, , teller]) => at <= this.t && teller === this.run.nodes.indexOf(name)).map((hop) => this.run.nodes[hop[1]]);
  flying = (/** @type {string} */ kind) => this.packets.filter((it) => it[4] === kind && it[0] <= this.t && this.t < (it[1] ?? 0)).length;
  isUp = () => this.running.every((it) => it.ok);
  isDown = () => this.running.every((it) => !it.ok);
}

/** By lesson and step. A quotation that begins with ✓ is the right answer. @type {Record<string, (stop: Stop) => unknown>[][]} */
const CLAIMS = [
  [
    { "three masters share the slots": (s) => [0, 8000, 16_383].map(s.owners).join() === "n1,n2,n3" },
    { "slot 15880, which belongs to n3": (s) => /15880/.test(s.printed) && s.owners(15_880) === "n3", "✓n1 replies with the owner": (s) => /MOVED 15880 10.0.0.3/.test(s.at(18_000).printed) },
    { "it replies MOVED": (s) => /MOVED/.test(s.printed) },
    { "fails with CROSSSLOT": (s) => /OK.*CROSSSLOT/s.test(s.printed), "✓with a hash tag": (s) => !/CROSSSLOT/.test(s.at(28_000).printed) },
    { "MSET and MGET work": (s) => /OK.*London/s.test(s.printed) },
  ],
  [
    { "It knows only itself, and no other node knows it": (s) => s.think("e1", "-") === 6 && s.node("e1").thinks === "------." },
    { "n1 still does not know it": (s) => s.think("e1", "-") === 6, "under a temporary, random ID": (s) => s.who("node-added") === "n1" && !s.who("node-added", { subject: "e1" }) },
    { "other five nodes have never heard": (s) => s.think("e1", "-") === 5, "✓any node that has heard": (s) => s.run.nodes.filter((it) => s.at(20_000).toldBy(it).length).length > 1 },
    { "n1 has told n4 about e1, and now n4 tells n6": (s) => `${s.toldBy("n1")} ${s.toldBy("n4")}` === "n4 n6", "e1 happens to be among them": (s) => /from n4 to n6.*gossip,[^;]*e1/.test(s.message) },
    {
      "in less than two seconds": (s) => s.at(12_000).think("e1", "o") === 6,
      "n4 told three of the five": (s) => s.toldBy("n4").length === 3,
      "after 2.3 seconds with 6 nodes, 4.0 seconds with 20, 4.0 seconds with 50, and 3.7 seconds with 100": () => [3, 10, 25, 50].map(newsTakesSeconds).join() === "2.3,4.0,4.0,3.7",
      "each node sends about 10 kB per second": () => sendsAbout(10),
      "With 100 nodes, each sends about 150 kB": () => sendsAbout(150, "--set", "cluster.masters=50"),
      "only about 33 kB per second": () => sendsAbout(33, "--set", "cluster.masters=50", "--set", "cluster-node-timeout=15s"),
    },
  ],
  [
    { "each node has its own view": (s) => new Set(s.running.map((it) => it.thinks)).size === 6 },
    { "n5 is paused": (s) => s.node("n5").process === "paused", "timeout of 5 seconds": (s) => s.run.timeout === 5000, "✓n5 is up": (s) => s.at(s.t + 1000).think("n5", "o") === 5 },
    { "One node has waited for the whole node timeout": (s) => s.think("n5", "P") === 1 && s.since("paused") > 5000 },
    { "only some of the nodes": (s) => s.think("n5", "P") && s.think("n5", "o"), "✓n5 has to answer a ping from n2": (s) => s.node("n2").thinks[4] === "P" && s.at(s.t + 100).who("pfail-cleared", { node: "n2" }) },
    { "every PFAIL flag is gone": (s) => s.think("n5", "o") === 5 && !s.who("election-started"), "made no key unavailable": (s) => !s.run.answer.down_ms },
  ],
  [
    { "one of five masters": (s) => s.running.filter((it) => it.master).length === 4, "✓three": (s) => s.at(45_000).events("fail")[0].needed === 3 },
    { "one node has flagged n1": (s) => s.think("n1", "P") === 1 },
    { "n5 tells n3 that n5 suspects n1": (s) => /from n5 to n3.*n1 is PFAIL/.test(s.message), "two of the three reports": (s) => s.who("fail-quorum-missing", { node: "n3", have: 2, needed: 3 }) && !s.who("fail") },
    {
      "The report of n4 is the third": (s) => /from n4 to n3.*n1 is PFAIL/.test(s.message) && s.who("fail") === "n3",
      "n2 also suspects n1, but its report has not reached n3": (s) => s.node("n2").thinks[0] === "P" && !s.who("failure-report", { node: "n3", reporter: "n2" }),
      "n8 is a replica": (s) => s.node("n8").thinks[0] === "P" && !s.node("n8").master,
    },
    { "Every node accepts the FAIL": (s) => s.think("n1", "F") === 9 && s.isDown(), "more than five seconds": (s) => s.since("fail") < 10 && s.since("crashed") > 5010 },
  ],
  [
    { "Either of its replicas, n4 or n7": (s) => s.think("n1", "F") && s.masterOf("n4") + s.masterOf("n7") === "n1n1", "which is 9 so far": (s) => s.running.every((it) => it.newest === 9) },
    { "now reach n4 half a second late": (s) => Math.abs(s.at(30_000).since("promoted") - s.at(30_000).since("reconfigured", { node: "n4" }) - 500) < 20, "these two have the same data": (s) => s.events("election-scheduled", { offset: s.events("election-scheduled")[0].offset }).length === 2, "✓so that the replica with the newest data": (s) => s.events("election-scheduled", { rank: 0 }).filter((it) => it.delay_ms < 1000).length === 2 },
    {
      "n7 has finished waiting first, so it raises its epoch to 10": (s) => s.who("election-started", { epoch: 10 }) === "n7",
      "sent its request to every node, but none has received it yet": (s) => s.flying("auth-req") === 7,
      "✓no, there are not enough votes": (s) => s.node("n7").majority === 2 && s.states.filter((it) => it.slots).length <= 3,
    },
    {
      "two of the three masters, has voted for n7 in epoch 10": (s) => s.who("vote-received") === "n7 n7" && s.node("n7").epoch === 10,
      "The last vote of n2 and n3 is now 10": (s) => s.node("n2").voted === 10 && s.node("n3").voted === 10,
      "other nodes have not heard": (s) => s.who("slots-moved") === "n7",
      "✓so that a restart cannot make it vote twice": () => /a vote was sent before it was saved/.test(rcsim(["run", "course/05-a-replica-takes-over", "--without", "vote-is-durable"]).stdout),
    },
    {
      "asks in epoch 10 too": (s) => s.who("election-started", { epoch: 10 }) === "n7 n4",
      "n2 and n3 refuse, because they have already voted": (s) => s.who("vote-denied", { why: "already-voted" }) === "n2 n3",
      "n2 has crashed and restarted in between, but it read its last vote": (s) => s.since("started", { node: "n2" }) < s.since("vote-granted", { node: "n2" }) && s.node("n2").voted === 10,
      "n7 also refuses": (s) => s.who("vote-denied", { node: "n7", candidate: "n4" }),
      "become a replica of n7": (s) => s.at(s.t + 500).masterOf("n4") === "n7" && s.at(45_000).who("election-won") === "n7",
      "more than eight seconds, mostly to detect": (s) => s.since("crashed") - s.since("promoted") > 8000 && s.since("fail") < 1000,
    },
  ],
  [
    { "You and the master n1 are together": (s) => s.run.partitions.some(({ sides }) => sides.some((it) => String(it) === "n1,you")), "✓OK": (s) => /OK/.test(s.at(23_000).printed) },
    { "n1 has not noticed": (s) => s.node("n1").thinks === ".ooooo" && /OK/.test(s.printed) },
    { "only one of three masters": (s) => s.node("n1").thinks.startsWith(".PP") && !s.node("n1").ok, "1 to 1.5 node timeouts": (s) => s.t > 25_000 && s.t < 27_500 },
    { "has elected n4, and serves all slots": (s) => s.owners(0) === "n1 n4" && s.states.slice(1).every((it) => it.ok) },
    { "gets the error CLUSTERDOWN": (s) => /CLUSTERDOWN/.test(s.printed) },
  ],
  [
    { "n1 replied OK": (s) => /OK/.test(s.printed), "✓only n1": (s) => s.node("n4").lag > 0 },
    { "elects n4": (s) => s.who("election-won") === "n4" },
    { "the key does not exist": (s) => /^\D*0$/.test(s.printed) },
    { "n1 becomes a replica of n4": (s) => s.masterOf("n1") === "n4" && s.t > 40_000, "✓no": (s) => s.at(52_000).who("replication-up", { full: true }) === "n1" },
    { "your write is lost": (s) => /^\D*0$/.test(s.printed) },
  ],
  [
    { "Each master has a different one": (s) => new Set(s.states.slice(0, 3).map((it) => it.epoch)).size === 3, "seen, here 6": (s) => s.running.every((it) => it.newest === 6) },
    { "config epoch 7, higher than the 1 of n1": (s) => s.node("n4").epoch === 7 && s.node("n1").epoch === 1 },
    { "still believes that it is a master": (s) => s.owners(5460) === "n1 n4", "✓n4, because": (s) => s.at(45_000).owners(0) === "n4" && !s.at(45_000).who("slots-moved", { to: "n1" }) },
    { "ignore the claim": (s) => s.who("stale-claim", { sender: "n1" }) && !s.who("slots-moved", { to: "n1" }), "from n4 itself": (s) => !s.at(45_000).who("stale-claim", { answered: true }) && s.at(45_000).who("slots-moved", { node: "n1", cause: "claim" }) },
    { "becomes a replica of n4": (s) => s.masterOf("n1") === "n4" && !s.node("n1").slots },
    { "Such ties are rare": (s) => !s.who("epoch-collision") },
  ],
  [
    { "to its replica n4": (s) => s.who("manual-failover-requested") === "n4", "✓both, one after the other": (s) => s.at(30_000).since("manual-failover-paused") > s.at(30_000).since("manual-failover-caught-up") },
    { "n1 pauses the writes": (s) => s.who("manual-failover-paused") === "n1" && !s.who("promoted"), "not refused": (s) => !s.run.clients[0].errors.some(Boolean) },
    { "n4 has reached it": (s) => s.events("manual-failover-caught-up")[0].offset === s.events("manual-failover-offset")[0].offset },
    { "n4 wins at once": (s) => s.since("manual-failover-requested") < 20 && s.events("vote-granted").every((it) => it.forced) },
    { "a few milliseconds, and no write was lost": (s) => s.masterOf("n1") === "n4" && s.since("manual-failover-paused") < 30 && !s.run.lost },
  ],
  [
    { "slot 2117 on n1": (s) => s.owners(2117) === "n1" && /OK/.test(s.printed) },
    { "No key has moved yet": (s) => s.who("slot-opened") === "n2 n1" && !s.who("key-arrived") },
    { "split between n1 and n2": (s) => s.who("key-arrived") === "n2", "✓an ASK redirection to n2": (s) => /ASK 2117 10.0.0.2/.test(s.at(24_000).printed) },
    { "still serves the key that it has, and replies ASK": (s) => /London/.test(s.at(22_500).printed) && /ASK/.test(s.printed) },
    { "gets its key": (s) => /paid/.test(s.printed) },
    { "n2 now owns the slot": (s) => s.who("key-arrived") === "n2 n2" && s.owners(2117) === "n2", "new, higher config epoch": (s) => s.who("config-epoch-changed") === "n2" },
    { "replies MOVED instead of ASK": (s) => /MOVED 2117 10.0.0.2/.test(s.printed) },
  ],
  [
    { "One key has moved": (s) => s.who("key-arrived") === "n2" },
    { "n5 has taken over": (s) => s.who("promoted") === "n5" && s.who("slot-opened") === "n2 n1", "✓at n2, which does not answer": (s) => /ASK 2117 10.0.0.2/.test(s.at(30_500).printed) && s.at(30_500).node("n2").process === "down" },
    { "n5 sends it back to n1": (s) => /MOVED 2117 10.0.0.1/.test(s.printed) },
    { "comes back as a replica, and the slot stays half moved": (s) => s.masterOf("n2") === "n5" && !s.who("slot-closed", { node: "n1" }) },
    { "on one master, here n1": (s) => s.owners(2117) === "n1" && s.who("key-arrived") === "n2 n1" },
    { "can read its key again": (s) => /paid/.test(s.printed) },
  ],
  [
    { "node timeout is one second": (s) => s.run.timeout === 1000, "✓its replica has replaced it": (s) => s.at(s.t + 3999).owners(0) === "n4" && s.at(s.t + 3999).isUp() },
    { "Less than three seconds": (s) => s.since("paused") < 3000, "a little more than a second": (s) => s.since("paused") - s.since("pfail") < 1500 },
    { "two masters claim the same slots": (s) => s.owners(0) === "n1 n4" },
    { "n1 steps down": (s) => s.masterOf("n1") === "n4", "This run lost none": (s) => !s.run.lost, "has to copy all data": (s) => s.at(40_000).who("replication-up", { node: "n1", full: true }) },
    { "five seconds: no node suspects n1": () => !traceOf("course/12-how-long-to-wait", "--set", "cluster-node-timeout=5s").some((it) => it.event === "pfail") },
  ],
  [
    { "crashed ten seconds ago": (s) => s.since("crashed") === 10_000 && !s.who("election-scheduled"), "✓FAIL needs two masters": (s) => s.think("n1", "P") + s.think("n2", "P") === 8 && s.who("fail-quorum-missing", { have: 1, needed: 2 }) },
    { "FAILOVER is refused": (s) => /ERR/.test(s.printed) },
    { "needs no votes": (s) => s.node("n4").master && !s.who("vote-granted"), "✓no": (s) => s.at(50_000).who("election-won") === "n5" },
    { "With n3 and n4": (s) => /^(n3 n4|n4 n3)$/.test(s.who("vote-granted")), "for the replicas to mark n2": (s) => /^n[56]/.test(s.who("fail", { subject: "n2" })), "less than a second after": (s) => s.since("promoted") < 1000 },
    { "whole cluster back up": (s) => s.isUp() },
  ],
  [
    {
      "Both ask in epoch 10, and each needs both": (s) => s.who("election-started", { epoch: 10 }) === "n4 n7" && s.node("n4").majority === 2 && !s.who("vote-granted"),
      "✓the one whose request arrives first": (s) => s.at(9000).since("vote-granted", { node: "n2", candidate: "n7" }) > s.at(9000).since("vote-denied", { node: "n2", candidate: "n4" }),
    },
    {
      "n3 heard n4 first, and n2 heard n7 first": (s) => s.who("vote-granted", { candidate: "n4" }) === "n3" && s.who("vote-granted", { candidate: "n7" }) === "n2",
      "sent its one vote for epoch 10, and refuses": (s) => s.flying("auth-ack") === 2 && s.who("vote-denied", { why: "already-voted" }) === "n2 n3",
    },
    { "one vote each": (s) => s.who("vote-received") === "n7 n4" && s.isDown(), "✓a new election, in a higher epoch": (s) => s.at(30_000).who("election-won", { epoch: 11 }) },
    { "n4 asks alone, and gets both votes": (s) => s.who("election-started") === "n4 n7 n4" && s.who("election-won", { epoch: 11, votes: 2 }) === "n4", "more than 12 seconds": (s) => s.since("vote-received") > 12_000, "n7 has planned to try again too": (s) => s.events("election-scheduled", { node: "n7" }).length === 2 },
    { "n1 is a master again, with the replicas n4 and n7": (s) => s.owners(0) === "n1" && s.masterOf("n4") + s.masterOf("n7") === "n1n1" && s.isUp() },
    {
      "split again, in epoch 13": (s) => s.who("vote-granted", { epoch: 13, candidate: "n4" }) === "n2" && s.who("vote-granted", { epoch: 13, candidate: "n7" }) === "n3",
      "a refusal is a message": (s) => s.flying("auth-nack") === 2,
      "both know that n1 has failed": (s) => s.think("n1", "F") === s.running.length,
      "✓give up, and plan a new election": (s) => s.at(s.t + 20).who("cannot-failover", { why: "refused" }) === "n7",
    },
    {
      "Both replicas gave up at the first refusal": (s) => s.who("cannot-failover", { why: "refused" }) === "n7 n4",
      "n4 has won the votes of epoch 14": (s) => s.who("election-won", { epoch: 14 }) === "n4",
      "less than a second": (s) => s.since("election-started", { epoch: 13 }) < 1000,
    },
  ],
  [
    { "the connection breaks": (s) => /closed the connection/.test(s.printed), "✓nothing": (s) => s.who("keys-changed", { node: "n1" }) },
    { "the counter is at 2": (s) => /2\s*$/.test(s.printed) },
    { "INCR returns 1": (s) => /1\s*$/.test(s.printed), "cut off n1": (s) => s.run.partitions.some(({ t, sides }) => t < s.t && sides.some((it) => String(it) === "n1,shop")) },
    { "n4 has replaced n1, and the counter is back at 0": (s) => s.owners(0) === "n4" && /0/.test(s.printed), "✓store the order's ID": (s) => /1\s*$/.test(s.at(49_000).printed) },
    { "WAIT returns 0": (s) => /\) 1\n.*\) 0/s.test(s.printed) },
    { "first retry loses its reply": (s) => /closed the connection/.test(s.at(38_000).printed), "already there, and WAIT returns 1": (s) => /\) 0\n.*\) 1/s.test(s.printed) },
    { "a crash of the master, HLEN counts exactly one": (s) => s.who("crashed") === s.at(40_000).owners(0) && /1\s*$/.test(s.printed) },
  ],
];

/** @param {string[]} words */
function traceOf(...words) {
  return rcsim(["run", ...words, "--trace", "trace.ndjson"]).trace;
}

/**
 * How long the last node of the lesson on gossip takes to learn of the new one: the median of five seeds.
 * @param {number} masters each with one replica
 */
function newsTakesSeconds(masters) {
  const times = ["1", "2", "3", "4", "5"].map((seed) => {
    const trace = traceOf("course/02-gossip-spreads-the-news", "--set", `cluster.masters=${masters}`, "--set", "until=20s", "--seed", seed);
    const informed = trace.filter((it) => it.event === "node-added" && it.subject === "e1" && it.node !== "n1");
    assert.equal(informed.length, 2 * masters - 1);
    return informed.at(-1).at_ms / 1000 - 10;
  });
  return times.sort((a, b) => a - b)[2].toFixed(1);
}

/**
 * Whether each node of the lesson on gossip sends this much, give or take a twentieth.
 * @param {number} kilobytes in each second
 * @param {string[]} changes
 */
function sendsAbout(kilobytes, ...changes) {
  const { stdout } = rcsim(["run", "course/02-gossip-spreads-the-news", ...changes]);
  return Math.abs(Number(/each node sent ([\d.]+)kB/.exec(stdout)?.[1]) / kilobytes - 1) < 0.05;
}

test("each step and each right answer of the course is true of its run", { skip: Boolean(ONE_FILE) }, async () => {
  const { page } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const wrong = [];
  for (const [number, { name }] of (await askEngine(page, { ask: "start" })).lessons.entries()) {
    const { scenario, seed } = await askEngine(page, { ask: "open", name });
    const ask = (/** @type {string} */ ask, more = {}) => askEngine(page, { ask, scenario, seed, ...more });
    const [run, { steps }, trace] = [await ask("run"), await ask("lesson"), traceOf(name)];
    assert.equal(CLAIMS[number]?.length, steps.length, name);
    for (const [index, { t, says, question, message }] of steps.entries()) {
      const stop = new Stop(run, trace, t, (await ask("packets", { from: t, to: t })).packets);
      if (message) stop.message = [message.title, ...message.rows].join(";");
      const text = `${says.join(" ")} ✓${question?.answers.find((/** @type {any} */ it) => it.right).says}`;
      const claims = Object.entries(CLAIMS[number][index]);
      assert.equal(claims.some(([words]) => words.startsWith("✓")), Boolean(question), `the question of ${name}, step ${index + 1}`);
      for (const [words, holds] of claims) {
        if (!text.includes(words) || !holds(stop)) wrong.push(`${name}, step ${index + 1} ${text.includes(words) ? "wrongly says" : "does not say"}: ${words}`);
      }
    }
  }
  assert.deepEqual(wrong, []);
  await page.close();
});
