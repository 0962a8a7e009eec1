// Holds the paused stage against the trace of `rcsim run`, for random runs and moments.

import assert from "node:assert/strict";
import { test } from "node:test";
import { askEngine, labForTests, linkTo, openPage, rcsim, seek } from "./browser.js";
import { overlaps } from "./overlaps.js";

/** @typedef {import("../types.js").Packet} Packet */

const lab = labForTests();
const SEEDS = Number(process.env.LAB_SEEDS ?? 3);
const END = 9000;
/** The events that a message causes: its types, and the field that names its sender. @type {Record<string, [RegExp, string]>} */
const RECEIPTS = {
  "vote-granted": [/auth-req/, "candidate"], "vote-denied": [/auth-req/, "candidate"], "vote-received": [/auth-ack/, "from"],
  "fail-received": [/fail/, "from"], "failure-report": [/ping|pong|meet/, "reporter"],
};
/** The events by which a node has some news. */
const HEARINGS = { node: /node-added|handshake-completed/, pfail: /^(pfail|failure-report|fail-received)$/, fail: /^fail(-received)?$/, owner: /slots-moved/ };

/** A node joins, n1 crashes, and another master is disturbed. @param {number} seed @param {(below: number) => number} random */
function scenarioFor(seed, random) {
  const trouble = [{ pause: "n2" }, { cut: { from: "n3", to: "*" } }, { network: { between: ["n2", "*"], drop: "auth-ack" } }][seed % 3];
  return {
    name: "random", seed, until: `${END}ms`, end: "until",
    cluster: { masters: 3 + random(2), replicas: 2, extra: 1, settings: { "cluster-node-timeout": "1500ms" } },
    network: { latency: { uniform: ["1ms", `${2 + random(200)}ms`] } },
    // A link without the pacing is taken for one of an earlier release, whose run differs from that of `rcsim run`.
    clients: [{ name: "c1", rate: "20/s", pacing: "steady" }],
    timeline: [
      { at: "100ms", command: { node: "n2", argv: ["CLUSTER", "MEET", "ip-of:e1", "port-of:e1"] } },
      { at: "2s", crash: "n1" },
      { at: `${4000 + random(1000)}ms`, ...trouble, for: "700ms" },
    ],
  };
}

/** @param {import("playwright-core").Page} page @param {number} ms */
async function stageAt(page, ms) {
  await seek(page, ms);
  return page.evaluate(() => {
    const all = (/** @type {string} */ selector) => /** @type {HTMLElement[]} */ ([...document.querySelectorAll(selector)]);
    const ways = (/** @type {string} */ selector) => all(`#ring ${selector}`).map(({ dataset }) => `${dataset.way} ${dataset.type ?? ""}`.trim()).sort();
    return {
      messages: ways(".message"), ballots: ways(".arrow.ballot"), told: ways(".arrow.told"), links: ways(".link"),
      served: all("#ring .arrow.answered").map((it) => Number(it.dataset.to)),
      labels: all("#ring .node").map((it) => it.ariaLabel ?? ""),
      informed: all("#ring .informed").map((it) => it.dataset.node).sort(),
      ticks: all("#election-panel:not([hidden]) .whole.good").length,
      count: all("#ring .count")[0].textContent,
    };
  });
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`the paused stage has the messages, arrows, lines and tallies of random run ${seed}`, async () => {
    let state = seed * 7919;
    const random = (/** @type {number} */ below) => (state = (state * 48_271) % 2_147_483_647) % below;
    const input = { scenario: scenarioFor(seed, random), seed: String(seed) };
    const trace = rcsim(["run", "x.json", "--trace", "trace.ndjson"], { "x.json": JSON.stringify(input.scenario) }).trace.filter((it) => it.at_ms < END);
    const { page, errors } = await openPage(lab.browser, linkTo(lab.url, input), { reducedMotion: "reduce" });
    /** @type {import("../types.js").Run} */
    const { nodes, news, elections } = await askEngine(page, { ask: "run", ...input });
    /** @type {Packet[]} */
    const packets = (await askEngine(page, { ask: "packets", ...input, from: 0, to: END })).packets;
    const way = (/** @type {string[]} */ ...names) => names.map((name) => nodes.indexOf(name)).join(" ");

    const receipts = trace.filter((it) => RECEIPTS[it.event]);
    assert.ok(receipts.some((it) => it.event === "vote-granted"));
    for (const it of receipts) {
      const [kinds, sender] = RECEIPTS[it.event];
      assert.ok(packets.some(([, read, from, to, kind]) => read === it.at_ms && kinds.test(kind) && `${from} ${to}` === way(it[sender], it.node)), JSON.stringify(it));
    }
    const votes = receipts.filter((it) => it.event.startsWith("vote") && it.why !== "no-voter");
    for (const ms of [...votes.flatMap((it) => [it.at_ms - 0.001, it.at_ms]), ...Array.from({ length: 12 }, () => random(END))].sort((a, b) => a - b)) {
      const stage = await stageAt(page, ms);
      const past = trace.filter((it) => it.at_ms <= ms + 1e-6);
      const last = (/** @type {string} */ node, /** @type {RegExp} */ events) => past.findLast((it) => it.node === node && events.test(it.event));
      const flying = packets.filter(([sent, read, , , , due]) => sent <= ms + 1e-6 && ms + 1e-6 < (read ?? due ?? 0));
      assert.deepEqual(stage.messages, flying.map((it) => it.slice(2, 5).join(" ")).sort(), `messages at ${ms}`);

      const counted = past.filter((it) => it.event === "vote-received" && it.at_ms > last(it.node, /election-scheduled/).at_ms);
      const election = elections.findLast((it) => it.from <= ms + 1 && ms <= it.to + 3000);
      const shown = counted.filter((it) => election?.candidates.some(({ place, scheduled }) => nodes[place] === it.node && scheduled <= it.at_ms));
      assert.deepEqual([stage.ballots, stage.ticks], [shown.map((it) => way(it.from, it.node)).sort(), shown.length], `votes at ${ms}`);
      stage.labels.forEach((label, place) => {
        const tally = /(\d+) of \d+ needed/.exec(label)?.[1];
        if (tally) assert.equal(Number(tally), counted.filter((it) => it.node === nodes[place]).length, `${label} at ${ms}`);
      });

      const { masters } = input.scenario.cluster;
      const isCut = seed % 3 === 1 && past.filter((it) => it.fault === "cut-1").length === 1;
      const links = nodes.slice(0, -1).flatMap((node, place) => {
        const { master } = last(node, /promoted|reconfigured/) ?? { master: place >= masters && nodes[place % masters] };
        return master && !last(master, /crashed/) && !(isCut && master === "n3") ? [way(node, master)] : [];
      });
      assert.deepEqual(stage.links, links.sort(), `lines at ${ms}`);
      for (const place of stage.served) assert.match(last(nodes[place], /crashed|state-(ok|fail)/)?.event ?? "ok", /ok/, `the request at ${ms}`);
    }

    await page.getByRole("button", { name: "News" }).click();
    for (const [index, { topic, subject, hops }] of news.entries()) {
      await page.locator("#news").selectOption({ index });
      const [ms] = hops[random(hops.length)];
      const stage = await stageAt(page, ms);
      const isAbout = (/** @type {any} */ it) => HEARINGS[topic].test(it.event) && (it.subject ?? it.to) === nodes[subject];
      const heard = trace.filter((it) => isAbout(it) && hops[0][0] <= it.at_ms && it.at_ms <= ms).filter((it, at, all) => all.findIndex(({ node }) => node === it.node) === at);
      assert.deepEqual(stage.informed, heard.map((it) => it.node).sort(), `${topic} at ${ms}`);
      assert.match(stage.count ?? "", new RegExp(`^${heard.length} of`));
      const told = heard.filter((it) => !/^(pfail|fail|handshake-completed)$/.test(it.event) && it.node !== nodes[subject]);
      assert.equal(stage.told.length, told.length);
      for (const it of told) {
        const packet = packets.find(([, read, from, to]) => read === it.at_ms && nodes[to] === it.node && stage.told.includes(`${from} ${to}`));
        assert.ok(packet, JSON.stringify(it));
        if (topic === "node") assert.match(String((await askEngine(page, { ask: "message", ...input, number: packet[6] })).gossip), /e1/);
      }
    }
    assert.deepEqual([news.slice(0, 2).map((it) => it.topic), errors], [["node", "pfail"], []]);
    await page.close();
  });
}

test("each of 100 nodes has a name, on the ring and in the tree of who told whom", async () => {
  const meet = { at: "100ms", command: { node: "n1", argv: ["CLUSTER", "MEET", "ip-of:e1", "port-of:e1"] } };
  const scenario = { name: "large", cluster: { masters: 33, replicas: 2, extra: 1, settings: { "cluster-node-timeout": "3s" } }, timeline: [meet], until: "3s", end: "until" };
  const { page } = await openPage(lab.browser, linkTo(lab.url, { scenario, ms: 3000 }));
  assert.equal(await page.locator("#ring :is(.name, .spoke)").count(), 100);
  await page.getByRole("button", { name: "News" }).click();
  for (const viewport of [{ width: 390, height: 844 }, { width: 1366, height: 768 }]) {
    await page.setViewportSize(viewport);
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    assert.deepEqual([await page.locator("#ring .name").count(), await page.locator(".arrow.told").count(), await overlaps(page)], [100, 98, []]);
  }
  await page.close();
});
