// The free lab on a laptop: its first screen, the list of events, and mistyped values.

import assert from "node:assert/strict";
import { test } from "node:test";
import { accessibility, goOnTo, kill, labForTests, linkTo, openPage } from "./browser.js";

const lab = labForTests();
const LAPTOP = { viewport: { width: 1366, height: 768 }, reducedMotion: /** @type {const} */ ("reduce") };

test("a healthy cluster has no warning, and the events stay readable through a failover", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, LAPTOP);
  assert.equal(await page.locator("#verdict").getAttribute("class"), "good", await page.locator("#verdict").innerText());
  assert.ok(await page.locator("#beliefs .matrix").isVisible());
  const shapes = await page.locator("#legend :is(.ping, .pong)").evaluateAll((all) => all.map((it) => it.getAttribute("d")));
  assert.equal(new Set(shapes).size, 2);
  assert.doesNotMatch(shapes.join(), /a/, "an arc would look like a node");
  const height = async () => (await page.locator("#story").boundingBox())?.height ?? 0;
  await kill(page, "n1");
  assert.ok((await height()) > 300, `after the crash, the events have ${await height()} px`);
  await goOnTo(page, /becomes master/);
  assert.ok((await height()) > 150, `beside the election, the events have ${await height()} px`);
  assert.equal(await page.locator("[data-node=n2] .epoch").textContent(), "epoch 10");
  assert.deepEqual(errors, []);
  await page.close();
});

test("a mistyped setting gets a message below its field, until it is corrected", async () => {
  const { page, errors } = await openPage(lab.browser, linkTo(lab.url, { from: "exercises/4-lose-fewer-writes" }), LAPTOP);
  const field = page.getByLabel("cluster-node-timeout");
  await field.fill("fast");
  await page.keyboard.press("Enter");
  const message = page.locator(".setting", { has: field }).getByRole("alert");
  assert.match(await message.innerText(), /^Invalid value for "cluster-node-timeout"[^{}|]*"15s"$/);
  assert.equal(await page.locator("#toast.error").count(), 0);
  assert.deepEqual(await accessibility(page), []);
  await field.fill("3s");
  await message.waitFor({ state: "detached" });
  assert.deepEqual(errors, []);
  await page.close();
});

test("a refused value in Operate gets a message in its row", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, LAPTOP);
  await page.locator("#operate").click();
  const row = page.getByRole("form", { name: "Size" });
  await row.getByLabel("Masters").fill("150");
  await row.getByRole("button", { name: "Start again" }).click();
  assert.match(await row.getByRole("alert").innerText(), /450 nodes/);
  assert.equal(await page.locator("#toast.error").count(), 0);
  assert.deepEqual(errors, []);
  await page.close();
});
