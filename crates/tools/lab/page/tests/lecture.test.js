// Lecture mode: one key goes on, and a class says what will happen before it does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { accessibility, kill, labForTests, openPage } from "./browser.js";

const lab = labForTests();

test("a lecture stops before an election is decided, and shows who won when the class has voted", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { viewport: { width: 1280, height: 720 }, reducedMotion: "reduce" });
  await kill(page, "n1");
  await page.locator("#lecture").click();
  const panel = page.locator("#prediction-panel");
  for (let event = 0; event < 60 && !(await panel.isVisible()); event++) await page.keyboard.press("PageDown");
  assert.match((await panel.textContent()) ?? "", /Who will replace n1\?/);
  assert.equal(await panel.locator(".right, .wrong").count(), 0, "the answer is not given away");
  assert.deepEqual(await accessibility(page), []);
  await panel.getByRole("button", { name: "None of them" }).click();
  await page.keyboard.press(".");
  await panel.locator(".right").waitFor();
  assert.match((await panel.textContent()) ?? "", /You said: None of them/);
  const winner = ((await panel.locator(".right").textContent()) ?? "").replace("✓ ", "");
  assert.match((await page.locator(`[data-node=${winner}]`).getAttribute("aria-label")) ?? "", /a master/);
  const large = await page.locator("#says").evaluate((it) => Number.parseFloat(getComputedStyle(it).fontSize));
  assert.ok(large >= 24, `the sentence is written in ${large} px`);
  await page.keyboard.press("Escape");
  await panel.waitFor({ state: "hidden" });
  assert.deepEqual(errors, []);
  await page.close();
});

test("a remote leads through a lesson, to its questions and their answers, and back", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await page.locator("#lecture").click();
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "A replica takes over" }).click();
  const panel = page.locator("#lesson-panel");
  await panel.locator(".introduction").first().waitFor();
  await page.keyboard.press("PageDown");
  await panel.getByText("1 of 5").waitFor();
  await page.keyboard.press("PageDown");
  await panel.getByText("2 of 5").waitFor();
  assert.equal(await panel.locator(".right").count(), 0);
  await page.keyboard.press("PageDown");
  await page.keyboard.press("PageDown");
  await panel.locator(".right").waitFor();
  await page.keyboard.press("PageUp");
  await panel.locator(".right").waitFor({ state: "detached" });
  await page.keyboard.press("PageUp");
  await panel.getByText("1 of 5").waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});
