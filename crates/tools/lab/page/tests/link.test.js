// What a link holds.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { RCSIM, goOnTo, kill, labForTests, openPage } from "./browser.js";

const lab = labForTests();

test("a link opens the same run at the same moment, and the saved scenario repeats it in a terminal", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url);
  await kill(page, "n1");
  await goOnTo(page, /marks? n1 as failed/);
  const [moment, fingerprint] = [await page.locator("#clock").textContent(), await page.locator("#fingerprint").textContent()];
  await page.waitForFunction(() => location.hash.length > 20);
  const other = await openPage(lab.browser, await linkOf(page));
  assert.equal(await other.page.locator("#clock").textContent(), moment);
  assert.equal(await other.page.locator("#fingerprint").textContent(), fingerprint);
  await page.locator("#share").click();
  const [saved] = await Promise.all([page.waitForEvent("download"), page.locator("#save-scenario").click()]);
  const run = JSON.parse(execFileSync(RCSIM, ["run", await saved.path(), "--seed", "1", "--format", "json"], { encoding: "utf8" }));
  assert.equal(run.fingerprint, fingerprint);
  assert.deepEqual([...errors, ...other.errors], []);
  await Promise.all([page.close(), other.page.close()]);
});

test("a link keeps the lesson and its step, and what was done in it", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "A replica takes over" }).click();
  await page.locator(".introduction").first().waitFor();
  const early = await openPage(lab.browser, await linkOf(page), { reducedMotion: "reduce" });
  await early.page.getByRole("button", { name: "Start", exact: true }).waitFor();
  await early.page.close();
  await page.getByRole("button", { name: "Start", exact: true }).click();
  await page.locator("#lesson-panel").getByText("1 of 5").waitFor();
  await page.keyboard.press(".");
  await page.locator("#lesson-panel").getByText("2 of 5").waitFor();
  const other = await openPage(lab.browser, await linkOf(page), { reducedMotion: "reduce" });
  await other.page.locator("#lesson-panel").getByText("2 of 5").waitFor();
  assert.equal(await other.page.locator("#clock").textContent(), await page.locator("#clock").textContent());
  await kill(other.page, "n4");
  const third = await openPage(lab.browser, await linkOf(other.page), { reducedMotion: "reduce" });
  await third.page.getByText("the lesson is paused").waitFor();
  await third.page.keyboard.press("u");
  await third.page.locator("#lesson-panel").getByText("2 of 5").waitFor();
  assert.deepEqual([...errors, ...other.errors, ...third.errors], []);
  await Promise.all([page.close(), other.page.close(), third.page.close()]);
});

test("a link keeps the view: side by side, and the lecture", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  await page.keyboard.press("b");
  await page.locator("#compare").waitFor();
  await kill(page, "n4");
  await page.keyboard.press("c");
  await page.locator("#other-title").getByText("kill n4").waitFor();
  const other = await openPage(lab.browser, await linkOf(page));
  assert.equal(await other.page.locator("#other-title").textContent(), await page.locator("#other-title").textContent());
  assert.equal(await other.page.locator("#ring-title").textContent(), await page.locator("#ring-title").textContent());
  await page.keyboard.press("c");
  await page.locator("#other").waitFor({ state: "hidden" });
  await page.locator("#lecture").click();
  const lecture = await openPage(lab.browser, await linkOf(page));
  await lecture.page.locator("#lecture[aria-pressed=true]").waitFor();
  assert.deepEqual([...errors, ...other.errors, ...lecture.errors], []);
  await Promise.all([page.close(), other.page.close(), lecture.page.close()]);
});

test("links that were shared with an earlier release still open", async () => {
  const stored = new URL("../../../../../tests/compatibility/0.2/lab-links.json", import.meta.url);
  /** @type {{ about: string, fragment: string, shows: Record<string, string> }[]} */
  const links = JSON.parse(readFileSync(stored, "utf8"));
  for (const { about, fragment, shows } of links) {
    const { page, errors } = await openPage(lab.browser, `${lab.url}${fragment}`, { reducedMotion: "reduce" });
    for (const [selector, text] of Object.entries(shows)) {
      await assert.doesNotReject(page.locator(selector, { hasText: text }).waitFor({ state: "attached" }), `${about}: ${text}`);
    }
    assert.deepEqual(errors, [], about);
    await page.close();
  }
});

test("one part alone can stand in a slide", async () => {
  const parts = { ring: "#ring", beliefs: "#beliefs", lanes: "#lanes" };
  for (const [name, shown] of Object.entries(parts)) {
    const { page, errors } = await openPage(lab.browser, `${lab.url}?embed=${name}`, { viewport: { width: 640, height: 480 } });
    for (const part of Object.values(parts)) assert.equal(await page.locator(part).isVisible(), part === shown, `${part} in ?embed=${name}`);
    assert.ok(await page.locator("#play").isVisible());
    assert.deepEqual(errors, []);
    await page.close();
  }
});

/**
 * The link that "Share" copies.
 * @param {import("playwright-core").Page} page
 * @returns {Promise<string>}
 */
async function linkOf(page) {
  await page.evaluate(() => {
    const writeText = async (/** @type {string} */ text) => void (document.body.dataset.copied = text);
    Object.defineProperty(navigator, "clipboard", { value: { writeText }, configurable: true });
    delete document.body.dataset.copied;
  });
  await page.locator("#share").click();
  await page.locator("#copy-link").click();
  await page.locator("body[data-copied]").waitFor();
  return (await page.locator("body").getAttribute("data-copied")) ?? "";
}
