// The free lab always leads to a loss and its remedies, gives hints that work, and drops no work.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ISOLATED, assertInView, changed, kill, labForTests, openLink, seek } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

labForTests();
/** A master of the first cluster and the client are cut off for good. */
const CUT = { at: "5001ms", partition: [["n2", "c1"], ["*"]] };
const LOSS = { from: "lab/first", acts: [{ ...CUT, for: "10s" }], ms: 21_000 };
const CALM = { scenario: { name: "calm", until: "3s" }, ms: 1000 };
const WAIT = { name: "WAIT for one replica" };

/** The names of the branches. @param {Page} page */
function tabs(page) {
  return page.locator("#tabs [aria-pressed]:not(#compare)").allTextContents();
}

/** Does something, and waits until the address has followed. @param {Page} page @param {() => Promise<unknown>} action */
async function addressed(page, action) {
  const before = page.url();
  await action();
  await page.waitForURL((url) => url.href !== before);
}

/** @param {Page} page @param {string[]} hosts */
async function partition(page, hosts) {
  await page.locator("#operate").click();
  const row = page.getByRole("form", { name: "Partition" });
  for (const host of hosts) await row.getByLabel(host, { exact: true }).check();
  await changed(page, () => row.getByRole("button", { name: "Partition" }).click());
}

test("lost writes and their remedies can be reached on each screen", async (context) => {
  const page = await openLink(context, LOSS);
  for (const viewport of [{ width: 1280, height: 800 }, { width: 1366, height: 650 }, { width: 390, height: 844 }]) {
    await page.setViewportSize(viewport);
    await page.getByRole("button", { name: /This run loses \d+ writes/ }).click();
    await page.getByRole("button", WAIT).waitFor();
    await page.keyboard.press("Escape");
  }
});

test("the button beside the lost writes lands on the loss, whose Why has the remedies", async (context) => {
  const page = await openLink(context, LOSS);
  await page.locator("#verdict").click();
  await page.getByRole("button", { name: /Show the cluster at/ }).click();
  assert.match(await page.locator("#says").innerText(), /has taken over, so \d+ writes that n2 acknowledged are lost/);
  await page.locator("#why").click();
  await page.getByRole("button", WAIT).waitFor();
});

test("a remedy that the run has already is not offered again, and WAIT says what it lacks", async (context) => {
  const page = await openLink(context, { scenario: ISOLATED, wait: true, ms: 12_000 });
  await page.locator("#story button", { hasText: "has lost" }).click();
  await page.locator("#why").click();
  await page.getByRole("button", { name: /min-replicas-to-write/ }).waitFor();
  assert.match(await page.locator("#why-panel").innerText(), /already uses WAIT, which confirmed none of these writes.*treat it as failed/s);
  assert.equal(await page.getByRole("button", WAIT).count(), 0);
});

test("the hint after cutting off a whole shard leads to a loss", async (context) => {
  const page = await openLink(context, { from: "lab/first", ms: 2000 });
  await partition(page, ["n1", "n4", "n7"]);
  await page.locator("#toast", { hasText: "No write is lost" }).waitFor();
  assert.match(await page.locator("#toast").innerText(), /no replica replaces n1.*undo this, and cut off only n1 and a client/);
  await changed(page, () => page.locator("#undo").click());
  await partition(page, ["n1", "c1"]);
  assert.match(await page.locator("#verdict").innerText(), /acknowledged writes lost/);
});

test("a partition that is not healed gets words for a reader who wrote no scenario", async (context) => {
  const page = await openLink(context, { from: "lab/first", acts: [CUT] });
  for (const text of await page.locator("#verdict, #result-words").allTextContents()) {
    assert.match(text, /^– Some slots are down for as long as a fault lasts. Repair it/);
    assert.doesNotMatch(text, /inconclusive|scenario/);
  }
});

test("the terminal shows the reply to a mistyped command at once", async (context) => {
  const page = await openLink(context, CALM);
  await page.locator("#operate").click();
  await page.getByLabel("The arguments of redis-cli").fill("GTE name");
  await changed(page, () => page.keyboard.press("Enter"));
  await page.locator("#view", { hasText: "The latest command" }).waitFor();
  assert.match(await page.locator("#view").innerText(), /GTE name.*unknown command/s);
  await seek(page, 500);
  assert.match(await page.locator("#view").innerText(), /Nothing yet/);
});

test("a reload keeps all branches, and Back doubles none", async (context) => {
  const page = await openLink(context, CALM);
  await kill(page, "n1");
  await page.keyboard.press("b");
  await page.locator("#compare").waitFor();
  await addressed(page, () => kill(page, "n2"));
  // The address is written again when the run has been drawn at its moment.
  await page.waitForFunction(async () => (await (await import("lab/link.js")).unpacked(location.hash.slice(1))).acts.length === 2);
  const both = ["kill n1", "kill n2 (+1)"];
  await page.reload();
  await page.locator("#compare").waitFor();
  assert.deepEqual(await tabs(page), both);
  await page.locator("#pieces").click();
  await addressed(page, () => changed(page, () => page.locator("#pieces-menu button").first().click()));
  await changed(page, () => page.goBack());
  assert.deepEqual(await tabs(page), both);
});

test("another size starts in a new branch, and says where the faults are", async (context) => {
  const page = await openLink(context, { ...CALM, acts: [{ at: "1s", crash: "n1" }] });
  await page.locator("#operate").click();
  const row = page.getByRole("form", { name: "Size" });
  await row.getByLabel("Masters").fill("150");
  await row.getByRole("button", { name: "Start again" }).click();
  await row.getByRole("alert").waitFor();
  assert.deepEqual(await tabs(page), ["kill n1"], "a refused size leaves no branch behind");
  await row.getByLabel("Masters").fill("4");
  await changed(page, () => row.getByRole("button", { name: "Start again" }).click());
  assert.deepEqual(await tabs(page), ["kill n1", "calm, 4 masters with 1 replica each"]);
  await page.locator("#toast", { hasText: "The previous branch keeps them" }).waitFor();
});

test("a long change keeps its button for undoing it in view", async (context) => {
  const page = await openLink(context, LOSS, { viewport: { width: 1280, height: 720 } });
  await assertInView(page.locator("#acts button"));
  const [chip, list] = [await page.locator("#acts li").boundingBox(), await page.locator("#acts").boundingBox()];
  assert.ok(chip && list && chip.width <= list.width + 1);
});
