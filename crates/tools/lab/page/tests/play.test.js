// How time passes while the run plays.

import assert from "node:assert/strict";
import { test } from "node:test";
import { goOnTo, kill, labForTests, openPage } from "./browser.js";

const lab = labForTests();

/** @param {import("playwright-core").Page} page */
async function seconds(page) {
  return Number.parseFloat((await page.locator("#clock").textContent()) ?? "");
}

test("play ends soon after the last event, and begins again", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url);
  await kill(page, "n1");
  await goOnTo(page, /replicates from/);
  const last = await seconds(page);
  await page.locator("#play").click();
  await page.locator("#toast").getByText("Nothing more happens").waitFor();
  assert.equal(await page.locator("#play").textContent(), "Play");
  assert.ok((await seconds(page)) < last + 5, "the silence is not played");
  assert.ok(await page.locator("#election-panel").getByText("were needed").isVisible(), "why the winner won is still there");
  await page.locator("#play").click();
  await page.waitForFunction((last) => Number.parseFloat(document.getElementById("clock")?.textContent ?? "") < last, last);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a run with another seed is seen from its first event on", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  const killed = await seconds(page);
  await goOnTo(page, /becomes master/);
  await page.locator("#dice").click();
  await page.locator("#seed").getByText("seed 2").waitFor();
  assert.ok((await seconds(page)) <= killed);
  assert.deepEqual(errors, []);
  await page.close();
});
