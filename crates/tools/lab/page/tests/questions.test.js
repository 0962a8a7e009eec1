// Why, and why not: of each event, of each cell of the table, and of each place where something is missing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { goOnTo, kill, labForTests, openPage } from "./browser.js";

const lab = labForTests();

/**
 * @param {import("playwright-core").Page} page
 * @param {RegExp} title
 */
async function answer(page, title) {
  const panel = page.locator("#why-panel");
  await panel.locator("h2", { hasText: title }).waitFor();
  return (await panel.textContent()) ?? "";
}

test("a cell is explained by what this node learned of that one", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const cell = (/** @type {string} */ viewer, /** @type {string} */ subject) => page.locator(`.matrix tbody tr:nth-child(${viewer.slice(1)}) td`).nth(Number(subject.slice(1)) - 1);
  await kill(page, "n1");
  await page.locator("#next").click();
  await kill(page, "n6");
  await goOnTo(page, /becomes master/);
  await cell("n2", "n1").click();
  assert.match(await answer(page, /Why n2 has marked n1 as failed/), /n1 is killed/);
  await cell("n2", "n6").click();
  assert.match(await answer(page, /Why n2 (has marked|thinks) n6/), /n6 is killed/);
  await cell("n2", "n3").click();
  assert.match(await answer(page, /Why n2 does not think that n3 is down/), /No PING from n2 to n3 has gone unanswered/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("each event can be asked about, those too that the cluster did not bring about", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  await goOnTo(page, /n1 is killed/);
  await page.keyboard.press("w");
  assert.match(await answer(page, /This event has no cause inside the cluster/), /n1 is killed.*did that to the cluster/s);
  await goOnTo(page, /client c1 sees requests to n1 fail/);
  await page.keyboard.press("w");
  assert.match(await answer(page, /Why n1 did not serve/), /n1 is killed/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("an event that several nodes share has the same grammar in the lanes as in the story", async () => {
  const { page } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  const tips = await page.locator("#lanes .event title").allTextContents();
  assert.ok(tips.some((tip) => /^n\d, n\d.* report the cluster/.test(tip)), tips.join("\n"));
  assert.deepEqual(tips.filter((tip) => /^n\d (report|learn|vote) /.test(tip)), []);
  await page.close();
});

test("an empty place can be asked about: a lane, a shard without a master, a replica that did not stand", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  await page.locator("#next").click();
  const menu = page.locator("#node-menu");
  await page.locator("[data-node=n1]").click();
  await menu.getByRole("button", { name: "Who replaces n1" }).click();
  assert.match(await answer(page, /Why nobody has replaced n1/), /has not noticed yet/);

  await goOnTo(page, /becomes master/);
  const winner = (await page.locator("#says b").textContent())?.trim();
  const loser = winner === "n4" ? "n7" : "n4";
  await page.locator(`[data-node=${loser}]`).click();
  await menu.getByRole("button", { name: `Why did ${loser} not ask for votes` }).click();
  assert.match(await answer(page, new RegExp(`Why ${loser} did not ask for votes`)), /had the same data|more of n1's data/);

  const lanes = (await page.locator("#lanes").boundingBox()) ?? assert.fail("there are lanes");
  const name = (await page.locator("#lanes .who").getByText("n5").boundingBox()) ?? assert.fail("n5 has a lane");
  await page.mouse.click(lanes.x + 200, name.y + name.height / 2);
  await page.getByRole("button", { name: "Why is n5 not a master here?" }).click();
  assert.match(await answer(page, /Why n5 is not a master/), /n5 replicates n2/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the lanes show an election from close by: who asked, who voted, and who heard of it", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  const closeUp = page.locator("#lanes .closeup");
  assert.equal(await closeUp.locator("line").count(), 0, "what is to come is not given away");
  await goOnTo(page, /becomes master/);
  assert.equal(await closeUp.locator("line.vote").count(), 2, "both masters that are left vote");
  assert.equal(await closeUp.locator("line.claim").count(), 7, "all others hear of the winner");
  const box = (await closeUp.locator(".asks").boundingBox()) ?? assert.fail("somebody asks");
  await page.mouse.click(box.x + box.width / 2, box.y + box.height / 2);
  await goOnTo(page, /asks for votes|votes? for/);
  assert.deepEqual(errors, []);
  await page.close();
});
