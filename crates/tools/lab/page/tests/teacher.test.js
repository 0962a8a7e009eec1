// The teacher's plan (docs/guides/class-on-elections.md), from its first step to its last, on a projector.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { assertInView, changed, inView, labForTests, openLink, rcsim } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

labForTests();
const PLAN = readFileSync(new URL("../../../../../docs/guides/class-on-elections.md", import.meta.url), "utf8");
/** The lessons and the exercise in the plan's table, which must be entries of the menu. */
const ENTRIES = [...PLAN.matchAll(/^\| [\d–]+ \| ((?:Lesson|Exercise) \d+: .*?) \|/gm)].map(([, entry]) => entry);
/** No step needs more presses than this to be scrolled through. */
const MOST_PRESSES = 8;

/** @param {Page} page @param {string} entry */
async function choose(page, entry) {
  await page.locator("#lessons").click();
  const button = page.getByRole("button", { name: entry });
  await assertInView(button);
  await changed(page, () => button.click());
}

/**
 * Presses the arrow key until the step is left, or the lab asks for a second press. The class must see all text on the way.
 * @param {Page} page
 */
async function readStep(page) {
  const title = page.locator("#lesson-panel h2");
  const step = await title.innerText();
  const parts = page.locator("#lesson-panel").locator("> :is(p, h3, figure), .answers li").filter({ visible: true });
  const unseen = new Set(await parts.allTextContents());
  await assertInView(parts.first());
  for (let press = 0; press < MOST_PRESSES; press++) {
    for (const text of await inView(parts)) unseen.delete(text);
    await page.keyboard.press("ArrowRight");
    const notice = (await page.locator("#toast").textContent()) ?? "";
    if (!notice && (await title.innerText()) === step) continue;
    assert.deepEqual([...unseen], [], `the key has skipped text of "${step}"`);
    return notice;
  }
  return assert.fail(`the key does not leave "${step}"`);
}

/** Leads through a lesson with the arrow key, and returns the number of its questions. @param {Page} page */
async function giveLesson(page) {
  await page.getByRole("button", { name: "Start", exact: true }).waitFor();
  let questions = 0;
  for (let notice = ""; !/leave this lesson/.test(notice); ) {
    notice = await readStep(page);
    if (!/show the answer/.test(notice)) continue;
    questions += 1;
    assert.equal(await page.locator(".right").count(), 0, "the class can still vote");
    await assertInView(page.locator("#lesson-panel").locator("h3:not(.more *), .answers li"));
    await page.keyboard.press("ArrowRight");
    await assertInView(page.locator("#lesson-panel li:has(.right)"));
    // The text above the question has been read, and may have been scrolled away.
    while (await page.locator("#lesson-panel").evaluate((panel) => panel.scrollTop > 0)) await page.keyboard.press("ArrowUp");
  }
  return questions;
}

/** @param {Page} page @param {string} name of a message in the list */
async function drop(page, name) {
  const message = page.getByRole("button", { name });
  await assertInView(message);
  await message.click();
  const button = page.getByRole("button", { name: "Drop this message" });
  await assertInView(button);
  await changed(page, () => button.click());
  await page.locator("#grade [data-seed]").first().waitFor();
}

/** @param {Page} page */
async function splitVote(page) {
  await page.locator("#grade [data-seed]").first().waitFor();
  for (let press = 0; press < 11; press++) await page.keyboard.press("ArrowRight");
  assert.equal(await page.locator("#clock").textContent(), "6.255 s");
  assert.match(await page.locator("#says").innerText(), /n7, n4 ask for votes/);
  await assertInView(page.getByText("Who will replace n1?"));
  const next = page.getByRole("button", { name: "Next message" });
  await assertInView(next);
  await next.click();
  await drop(page, "a vote request from n4 to n2");
  await drop(page, "a vote request from n7 to n3");
  assert.match(await page.locator("#grade").innerText(), /✓ Solved/);
  await assertInView(page.locator("#grade, #exercise-panel .goals p, #prediction-panel button"));
  await page.keyboard.press("ArrowRight");
  assert.equal(await page.locator(".right").count(), 0, "the class can still vote");
  await page.keyboard.press("ArrowRight");
  assert.deepEqual(await inView(page.locator(".right")), ["✓ None of them"]);
}

test("a teacher can follow the plan for a class, in Lecture at 1366 by 768", async (context) => {
  assert.deepEqual(ENTRIES.map((entry) => entry.split(":")[0]), ["Lesson 2", "Lesson 3", "Lesson 4", "Lesson 5", "Lesson 14", "Exercise 5"]);
  const page = await openLink(context, { from: "lab/first" });
  await page.locator("#lecture").click();
  const questions = [];
  for (const entry of ENTRIES.slice(0, -1)) {
    await choose(page, entry);
    questions.push(await giveLesson(page));
  }
  assert.deepEqual(questions, [1, 2, 1, 3, 3]);
  assert.match(await page.locator("#lesson-panel").innerText(), /A split vote 7 of 7.*less than a second/s);

  await choose(page, ENTRIES[ENTRIES.length - 1]);
  await splitVote(page);
  const save = page.getByRole("button", { name: "Save my answer" });
  await assertInView(save);
  const [download] = await Promise.all([page.waitForEvent("download"), save.click()]);
  const graded = rcsim(["grade", "exercises/5-split-a-vote", "."], { "answer.json": readFileSync(await download.path(), "utf8") });
  assert.match(graded.stdout, /answer.json: solved on 8 seeds, with 2 actions/);
});
