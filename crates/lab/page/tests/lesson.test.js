// The lessons of the course in the browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { accessibility, labForTests, linkTo, openPage } from "./browser.js";
import { overlaps } from "./overlaps.js";

const lab = labForTests();

test("a lesson asks, goes on, waits while the reader changes the run, and ends", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const panel = page.locator("#lesson-panel");
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "A replica takes over" }).click();
  await panel.getByText("1 of 5").waitFor();
  assert.match((await panel.textContent()) ?? "", /n1 has crashed, and is marked as FAIL.*a replica of n1/s);
  assert.deepEqual(await page.locator("main button:visible, #now button:visible").allTextContents(), ["‹", "×", "Continue"]);
  // The page shows the last event of a moment: the node that marks n1 sees the cluster down at once.
  assert.match((await page.locator("#says").textContent()) ?? "", /reports the cluster as down.*marked FAIL/);
  await page.keyboard.press(".");
  await panel.getByText("2 of 5").waitFor();
  await panel.getByRole("button", { name: "it has to copy the missing data first" }).click();
  await panel.getByText("because its master is dead.").waitFor();
  await panel.getByRole("button", { name: "so that the replica with the newest data" }).click();
  await panel.getByText("The other replicas get their turn").waitFor();
  assert.deepEqual(await accessibility(page), []);

  await page.locator("[data-node=n4]").click();
  await page.getByRole("button", { name: "Crash n4" }).click();
  await panel.getByText("You changed the run").waitFor();
  await page.locator("#undo").click();
  await panel.getByText("The other replicas get their turn").waitFor();

  for (const step of [3, 4, 5]) {
    await panel.getByRole("button", { name: "Continue" }).click();
    await panel.getByText(`${step} of 5`).waitFor();
  }
  await page.keyboard.press(".");
  await panel.getByText("a master that is only slow may be replaced").waitFor();
  await panel.getByRole("button", { name: "End", exact: true }).click();
  await panel.waitFor({ state: "hidden" });
  assert.ok(await page.locator("#story-panel").isVisible());
  assert.deepEqual(errors, []);
  await page.close();
});

test("time runs to the next stop of a lesson, though the first frame may be older than the click", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { viewport: { width: 360, height: 740 } });
  // On a busy machine the browser tells a frame the time at which it was due, which can be before the click.
  await page.evaluate(() => {
    const original = window.requestAnimationFrame.bind(window);
    window.requestAnimationFrame = (draw) => original((now) => draw(now - 100));
  });
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "PFAIL is an opinion" }).click();
  await page.getByText("The next stop is at").waitFor();
  await page.locator("#lesson-panel").getByRole("button", { name: /Continue|Show the answer/ }).waitFor();
  assert.equal(await page.locator("#play").textContent(), "Play");
  assert.ok((await page.evaluate(() => document.documentElement.scrollWidth)) <= 360);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a stop of a lesson draws nothing that contradicts its text", async () => {
  /** @type {[string, number, number, RegExp, RegExp][]} A step with its time, what its stage says, and what it must not say. */
  const stops = [
    ["06-a-minority-stops", 3, 26_015, /minority 1 of 3 masters/, /SET: OK|behind/],
    ["06-a-minority-stops", 4, 30_000, /slots disputed.*majority side/, /of 3 masters/],
    ["13-when-nobody-can-vote", 4, 40_900, /FAILOVER TAKEOVER: OK/, /epoch/],
  ];
  for (const [name, lesson, ms, said, unsaid] of stops) {
    const { page, errors } = await openPage(lab.browser, linkTo(lab.url, { from: `course/${name}`, lesson, ms }), { reducedMotion: "reduce" });
    await page.locator("#ring:not([aria-busy])", { hasText: said }).waitFor();
    assert.doesNotMatch((await page.locator("#ring").textContent()) ?? "", unsaid);
    assert.equal(await page.locator("#ring :is(.alarm, .data, .link.s0)").count(), 0);
    assert.deepEqual(errors, []);
    await page.close();
  }
});

test("the fullest steps fit a laptop and a phone, and a lecture enlarges the labels of the stage", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const shown = async () => {
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    return (await page.locator("#ring .note").first().boundingBox())?.height ?? 0;
  };
  for (const title of ["When nobody can vote", "The lost write"]) {
    await page.locator("#lessons").click();
    await page.getByRole("button", { name: title }).click();
    await page.locator("#lesson-panel h2").getByText(title).waitFor();
    for (const viewport of [{ width: 390, height: 844 }, { width: 1366, height: 768 }]) {
      await page.setViewportSize(viewport);
      await shown();
      assert.deepEqual(await overlaps(page), [], `${title} at ${viewport.width}`);
    }
  }
  const usual = await shown();
  await page.locator("#lecture").click();
  assert.ok((await shown()) > 1.15 * usual);
  assert.deepEqual([...(await overlaps(page)), ...errors], []);
  await page.close();
});
