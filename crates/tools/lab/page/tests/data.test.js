// The data on the stage, and the operator's acts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ISOLATED, ONE_FILE, accessibility, changed, labForTests, linkTo, openPage, startLab } from "./browser.js";

const lab = labForTests();
const SMALL = { name: "small", cluster: { settings: { "cluster-node-timeout": "2s", "repl-diskless-sync-delay": "0" } }, until: "10s", end: "until" };

/** @typedef {import("playwright-core").Page} Page */

/** @param {object} link */
function open(link) {
  return openPage(lab.browser, linkTo(lab.url, link), { reducedMotion: "reduce" });
}

/** @param {Page} page @param {number} ms */
async function seek(page, ms) {
  await page.locator("#time").fill(String(ms));
}

/** Chooses something in the menu "Operate". @param {Page} page @param {string} button @param {() => Promise<unknown>} [fill] */
async function operate(page, button, fill) {
  await page.locator("#operate").click();
  await fill?.();
  await changed(page, () => page.locator("#operate-menu").getByRole("button", { name: button, exact: true }).click());
}

/** @param {Page} page @param {string} name */
async function labelOf(page, name) {
  return (await page.locator(`[data-node=${name}]`).getAttribute("aria-label")) ?? "";
}

test("writes pile up behind a wall, vanish, and a setting saves some in a branch", async () => {
  const { page, errors } = await open({ scenario: ISOLATED, ms: 4000 });
  const ring = page.locator("#ring");
  await ring.getByText("SET: OK").waitFor();
  assert.match((await ring.textContent()) ?? "", /minority 1 of 3 masters.*majority 2 of 3 masters/);
  assert.match((await ring.locator(".ring-button").getAttribute("aria-label")) ?? "", /^(99|10\d) acknowledged writes on n1 that n4 lacks/);
  assert.match(await labelOf(page, "n4"), /behind/);
  assert.match((await page.locator("#requests").textContent()) ?? "", /c1 (19\d|200) requests answered, 0 errors SET/);
  assert.equal(await page.locator("#lanes path.client.lost").count(), 1);
  await page.locator("#verdict", { hasText: /down for .* acknowledged writes lost/ }).click();
  await page.locator(".plots .fault-name", { hasText: "partition n1" }).waitFor();
  await page.keyboard.press("Escape");
  await seek(page, 11_000);
  await ring.getByRole("button", { name: /are lost/ }).click();
  await page.locator("#why-panel").getByText(/writes: a master acknowledged the write while cut off from the majority/).waitFor();
  assert.deepEqual(await accessibility(page), []);
  await changed(page, () => page.getByRole("button", { name: /^min-replicas-to-write 1/ }).click());
  const lost = async (/** @type {string} */ title) => Number(/(\d+) acknowledged/.exec((await page.locator(title).textContent()) ?? "")?.[1]);
  assert.ok((await lost("#other-title")) < (await lost("#ring-title")));
  assert.deepEqual(errors, []);
  await page.close();
});

test("lesson 10 shows where each key is, and a typed key finds its way by ASK", async () => {
  const { page, errors } = await open({ from: "course/10-moving-a-slot", lesson: 5, ms: 27_000 });
  await page.getByRole("img", { name: "slot 2117 on n2, (importing from n1), {order:2}:state = paid" }).waitFor();
  await page.getByRole("img", { name: "slot 2117 on n1, (migrating to n2), {order:2}:town = London" }).waitFor();
  assert.match((await page.locator("#ring").textContent()) ?? "", /① GET: ASK.*② GET: paid/);
  await page.locator("#lesson-panel").getByText("More").click();
  await page.getByRole("button", { name: "Show all controls" }).click();
  await page.locator("#key").fill("{order:2}:new");
  await page.keyboard.press("Enter");
  await page.locator("#toast").getByText("{order:2}:new is in slot 2117: n2 serves the slot, and the key does not exist.").waitFor();
  assert.match((await page.locator("#requests").textContent()) ?? "", /n1: ASK 2117 .* n2: 0/);
  assert.deepEqual(await accessibility(page), []);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a drawn line and the menu split the cluster, and a zone is switched off", async () => {
  const { page, errors } = await open({ scenario: SMALL, ms: 1000 });
  const box = (await page.locator("[data-node=n1]").boundingBox()) ?? assert.fail("n1 is not shown");
  const ring = (await page.locator("#ring").boundingBox()) ?? assert.fail("no ring");
  await changed(page, async () => {
    await page.mouse.move(box.x + box.width + 10, ring.y + 5);
    await page.mouse.down();
    await page.mouse.move(box.x + box.width + 10, ring.y + 200);
    await page.mouse.up();
  });
  assert.match((await page.locator("#acts").textContent()) ?? "", /partition n1, n4 off/);
  await changed(page, () => page.locator("#undo").click());
  await operate(page, "Partition", async () => {
    await page.getByLabel("n2", { exact: true }).check();
    await page.locator("#operate-menu select").first().selectOption("out");
    assert.deepEqual(await accessibility(page), []);
  });
  await seek(page, 1500);
  await page.locator("#ring").getByText("cannot send to the others").waitFor();
  await operate(page, "Start again", () => page.getByLabel("Zones").fill("3"));
  await changed(page, () => page.getByRole("button", { name: "zone a: switch off" }).click());
  await seek(page, 3000);
  await page.getByRole("button", { name: "zone a: switch on" }).waitFor();
  assert.equal(await page.locator(".node.off").count(), 2);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the operator's acts have their effects, and can be undone after a link was opened", async () => {
  const { page, errors } = await open({ scenario: SMALL, ms: 1000 });
  const choose = async (/** @type {string} */ node, /** @type {string} */ button) => {
    await page.locator(`[data-node=${node}]`).click();
    await changed(page, () => page.locator("#node-menu").getByRole("button", { name: button, exact: true }).click());
  };
  for (const [index, [node, button]] of [["n4", "Failover"], ["n5", "FORCE"], ["n6", "TAKEOVER"]].entries()) {
    await choose(node, button);
    await seek(page, 2000 + index * 1000);
    assert.match(await labelOf(page, node), /a master/, button);
  }
  await operate(page, "Add a master");
  await seek(page, 9000);
  await operate(page, "Reshard", () => page.getByLabel("Move").fill("3"));
  await seek(page, 12_000);
  assert.equal(await page.locator('#slot-bar i[title="0-2 e1"]').count(), 1);
  await choose("n2", "Remove");
  await seek(page, 14_000);
  assert.match(await labelOf(page, "n2"), /not in the cluster/);
  await operate(page, "Run", () => page.getByLabel("The arguments of redis-cli").fill("SET user:42 Ada"));
  await seek(page, 15_000);
  await page.locator("#requests").getByText(/SET user:42 Ada → n1: MOVED .* → n6: OK/).waitFor();
  await operate(page, "Rolling restart");
  await page.locator("#story").getByText(/n1 (starts|is restarted)/).waitFor({ state: "attached" });
  assert.match((await page.locator("#about-text").textContent()) ?? "", /your changes:[^]*failover FORCE to n5[^]*rolling restart/);
  await page.evaluate(() => (location.hash = "#"));
  await seek(page, 16_000);
  await page.waitForFunction(() => location.hash.length > 20);
  await page.reload();
  await page.locator("#acts li").nth(7).waitFor();
  await changed(page, () => page.locator("#undo").click());
  assert.equal(await page.locator("#acts li").count(), 7);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a pasted CLUSTER NODES is diagnosed, and its repair is a branch", async () => {
  const { page, errors } = await open({ scenario: SMALL });
  const ranges = ["0-5460", "5461-10922", "10923-16380"];
  const lines = ranges.map((slots, index) => `${String(index + 1).repeat(40)} 10.1.0.${index + 1}:7000@17000 ${index ? "" : "myself,"}master - 0 0 ${index + 1} connected ${slots}`);
  await page.locator("#pieces").click();
  await page.getByRole("button", { name: "Your own cluster" }).click();
  await page.locator("#pasted").fill("hello");
  await page.locator("#diagnose").click();
  await page.locator("#paste-error").getByText("paste the output of").waitFor();
  await page.locator("#pasted").fill(lines.join("\n"));
  await changed(page, () => page.locator("#diagnose").click());
  assert.match((await page.locator("#doctor-panel pre").textContent()) ?? "", /16381-16383/);
  assert.deepEqual(await accessibility(page), []);
  await changed(page, () => page.getByRole("button", { name: /^Try repair 1/ }).click());
  await seek(page, 60_000);
  await page.locator("#ring").getByText("cluster up").waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("with --share-url a copied link points at the hosted lab", { skip: Boolean(ONE_FILE) }, async () => {
  const hosted = await startLab(["--share-url", "https://example.org/lab.html"]);
  const { page } = await openPage(lab.browser, linkTo(hosted.url, { scenario: SMALL }), { permissions: ["clipboard-read", "clipboard-write"] });
  await page.locator("#share").click();
  await page.locator("#copy-link").click();
  await page.locator("#toast").getByText("copied").waitFor();
  assert.match(await page.evaluate(() => navigator.clipboard.readText()), /^https:\/\/example\.org\/lab\.html#.{20}/);
  await page.close();
  await hosted.end();
});
