// Lessons and exercises keep what they ask for in view, give no answer away, and use only words that they have explained.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FIREFOX, assertInView, changed, inView, labForTests, openLink } from "./browser.js";

labForTests();
const PHONE = { viewport: { width: 375, height: 600 } };
const ELECTIONS = "course/05-a-replica-takes-over";
/** The second step of that lesson, which has a question. */
const QUESTION = { from: ELECTIONS, lesson: 2, ms: 27_717.5 };
/** The moment of the exercise at which both replicas have asked for votes. */
const REQUESTS = { from: "exercises/5-split-a-vote", ms: 6257 };

/**
 * Opens a lesson at a step.
 * @param {import("node:test").TestContext} context
 * @param {object} link
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
async function openStep(context, link, options) {
  const page = await openLink(context, link, options);
  await page.locator("#lesson-panel .point").waitFor();
  // The link has rounded the moment of the step.
  const back = page.getByRole("button", { name: "Return to this step" });
  if (await back.isVisible()) await back.click();
  return page;
}

test("in a lecture, the down key scrolls a long step and the up key returns, and one press never leaves the lesson", async (context) => {
  const page = await openStep(context, { from: "course/02-gossip-spreads-the-news", lesson: 5, ms: 20_000, lecture: true });
  await page.locator("#lesson-panel.continues").waitFor();
  const last = page.locator("#lesson-panel > .detail").last();
  for (let press = 0; press < 5 && !(await inView(last)).length; press++) await page.keyboard.press("ArrowDown");
  assert.match((await inView(last)).join(), /That time depends on chance/);
  for (let press = 0; press < 5 && !(await inView(page.locator(".point"))).length; press++) await page.keyboard.press("ArrowUp");
  await assertInView(page.locator(".point"));
  assert.match(await page.locator("#lesson-panel h2").innerText(), /Gossip spreads the news 5 of 5/);
});

test("a key or a click just after an animation shows no answer, and neither does a key that is held down", { skip: Boolean(FIREFOX) }, async (context) => {
  const page = await openStep(context, { from: "course/03-pfail-is-an-opinion", seed: "4", lesson: 1, ms: 9000 }, { reducedMotion: "no-preference" });
  // Both happen inside the page, at the instant at which the question appears, however busy the machine is.
  const shown = await page.evaluate(async () => {
    const panel = /** @type {HTMLElement} */ (document.getElementById("lesson-panel"));
    const press = (/** @type {boolean} */ repeat) => panel.dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowRight", bubbles: true, repeat }));
    press(false);
    await new Promise((done) => new MutationObserver(() => panel.querySelector(".answers") && done(null)).observe(panel, { childList: true }));
    /** @type {HTMLElement} */ (panel.querySelector(".way .strong")).click();
    const counts = [panel.querySelectorAll(".right").length];
    for (const repeat of [false, true, false]) {
      press(repeat);
      counts.push(panel.querySelectorAll(".right").length);
    }
    return counts;
  });
  assert.deepEqual(shown, [0, 0, 0, 1]);
});

test("the keys of the free lab neither leave a lesson nor run ahead of it", async (context) => {
  const page = await openStep(context, QUESTION);
  const moment = await page.locator("#clock").textContent();
  for (const key of ["m", "b", "c"]) await page.keyboard.press(key);
  await page.keyboard.press("w");
  await page.locator("#why-panel h2").waitFor();
  assert.deepEqual([await page.locator("#clock").textContent(), await page.locator("body.plain").count()], [moment, 1]);
});

test("the question why, about a fault of the whole network, gets sentences", async (context) => {
  const page = await openStep(context, QUESTION);
  await page.keyboard.press("w");
  assert.match(await page.locator("#why-panel").innerText(), /^This event has no cause inside the cluster.*At 27.707 s, the network is degraded/s);
});

test("on a small phone, each step opens with its first sentence, and no answer is offered before its question", async (context) => {
  const page = await openLink(context, { from: ELECTIONS, lesson: 1, introduction: true }, PHONE);
  const onward = page.locator("#lesson-panel .way .strong");
  await page.getByRole("button", { name: "Start", exact: true }).waitFor();
  for (const step of [1, 2, 3, 4, 5]) {
    await onward.click();
    await page.getByText(`${step} of 5`).waitFor();
    await assertInView(page.locator(".point"));
    if (!(await page.locator(".answers").count())) continue;
    await page.getByRole("button", { name: "Go to the question" }).click();
    assert.equal(await page.locator(".right").count(), 0);
    await assertInView(page.locator("#lesson-panel").locator("h3:not(.more *), .answers li"));
    await page.getByRole("button", { name: "Show the answer" }).click();
  }
  await page.locator("#ring:not([aria-busy])").waitFor();
  const stage = (await page.locator("#left").textContent()) ?? "";
  for (const voter of ["n2", "n3"]) assert.match(stage, new RegExp(`${voter}\\s+voted for n7\\W+then\\s+refused n4`), "an answer without room is listed below the ring");
});

test("the text of a step speaks of nothing that only a terminal shows", async (context) => {
  const moving = await openStep(context, { from: "course/10-moving-a-slot", lesson: 2, ms: 18_000 });
  assert.match(await moving.locator("#typed").innerText(), /<ID.of.n1>/);
  assert.doesNotMatch(await moving.locator("#lesson-panel").innerText(), /id-of/);
  const fixing = await openStep(context, { from: "course/11-a-crash-in-the-middle-of-a-move", lesson: 5, ms: 49_000 });
  assert.doesNotMatch(await fixing.locator("#lesson-panel").innerText(), /warning/);
});

test("each entry of the menu says whether it is a lesson or an exercise, and one is about elections", async (context) => {
  const page = await openLink(context, { from: "lab/first" });
  const entries = await page.locator("#course button, #exercises button").allTextContents();
  assert.deepEqual(entries.filter((entry) => /\b5\b/.test(entry)), ["Lesson 5: A replica takes over by election ✓", "Exercise 5: Split a vote ✓"]);
});

test("an answer that fails in another run shows that run's goals in the lessons' words, and the focus stays in the list", async (context) => {
  const page = await openLink(context, REQUESTS);
  await page.getByRole("button", { name: "a vote request from n7 to n3" }).press("Enter");
  await changed(page, () => page.getByRole("button", { name: "Drop this message" }).press("Enter"));
  await page.locator(".flights button:focus").waitFor();
  await page.locator("#grade [data-seed]").first().waitFor();
  assert.match(await page.locator("#exercise-panel").innerText(), /Not solved in 2 of 8 runs.*but run 4 does not.*✗ n7 gets a vote/s);
  await changed(page, () => page.getByRole("button", { name: "Show run 4" }).click());
  assert.match((await page.locator("#story").textContent()) ?? "", /this goal is missed: no node takes over as master/);
  assert.doesNotMatch(`${await page.locator("body").innerText()} ${await page.locator("#story").textContent()}`, /seed|expect|scenario|invariant/i);
});
