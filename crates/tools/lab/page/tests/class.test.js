// What a student relies on: the keys, reloading and going back, saved files, and a narrow window.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { inflateRawSync } from "node:zlib";
import { ISOLATED, ONE_FILE, changed, kill, labForTests, linkTo, openLink, openPage, seek, startLab } from "./browser.js";
import { overlaps } from "./overlaps.js";

/** @typedef {import("playwright-core").Page} Page */

const lab = labForTests();
const PHONE = { width: 390, height: 844 };
const ELECTIONS = "course/05-a-replica-takes-over";

/** Opens lesson 5 at its first step, and goes on to another one. @param {Page} page @param {number} step */
async function goToStep(page, step) {
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "A replica takes over" }).click();
  await page.getByRole("button", { name: "Start", exact: true }).waitFor();
  while (!(await page.getByText(`${step} of 5`).isVisible())) await page.keyboard.press(".");
}

/** Waits until the address says something. @param {Page} page @param {(link: any) => unknown} isReady */
function addressed(page, isReady) {
  return page.waitForURL((url) => Boolean(url.hash && isReady(JSON.parse(String(inflateRawSync(Buffer.from(url.hash.slice(1), "base64url")))))));
}

test("the arrows and Space lead through a lesson, and never move its picture alone", async (context) => {
  const page = await openLink(context, { scenario: ISOLATED });
  await goToStep(page, 2);
  const moment = await page.locator("#clock").textContent();
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("ArrowRight");
  assert.deepEqual([await page.locator(".right").count(), await page.locator("#clock").textContent()], [1, moment]);
  await page.keyboard.press("Space");
  await page.getByText("3 of 5").waitFor();
  await page.keyboard.press("ArrowLeft");
  assert.equal(await page.locator("#clock").textContent(), moment);

  await page.emulateMedia({ reducedMotion: "no-preference" });
  await page.waitForFunction(() => !matchMedia("(prefers-reduced-motion: reduce)").matches);
  await page.keyboard.press("Space");
  await page.keyboard.press("Space");
  assert.match(await page.locator("#lesson-panel").innerText(), /3 of 5.*n7 has finished waiting/s);
});

test("a lesson says when its picture shows another moment, and leads back", async (context) => {
  const page = await openLink(context, { from: ELECTIONS, lesson: 2, ms: 29_000 });
  await page.getByText("The picture shows another moment").waitFor();
  await page.getByRole("button", { name: "Return to this step" }).click();
  assert.deepEqual([await page.locator("#clock").textContent(), await page.locator(".elsewhere").count()], ["27.717 s", 0]);
});

test("a double click chooses no answer and skips no step", async (context) => {
  const page = await openLink(context, { scenario: ISOLATED });
  await goToStep(page, 2);
  await page.getByRole("button", { name: "Show the answer" }).dblclick({ position: { x: 30, y: 3 } });
  // Where the second click lands depends on the font, so it is also aimed at a wrong answer.
  await page.locator(".answers button").last().dispatchEvent("click", { detail: 2 });
  assert.match(await page.locator("#lesson-panel h2").innerText(), /2 of 5/);
  assert.deepEqual([await page.locator(".right").count(), await page.locator(".wrong").count()], [1, 0]);
});

test("a student keeps the answers after a reload, goes back by a step, and sees what is finished", async (context) => {
  const page = await openLink(context, { scenario: ISOLATED });
  await goToStep(page, 2);
  await page.getByRole("button", { name: "it is a slower machine" }).click();
  await addressed(page, (link) => link.lesson === 2);
  await page.reload();
  await page.locator(".wrong", { hasText: "it is a slower machine" }).waitFor();
  while (!(await page.getByText("3 of 5").isVisible())) await page.keyboard.press(".");
  await addressed(page, (link) => link.lesson === 3);
  await page.goBack();
  await page.getByText("2 of 5").waitFor();
  await page.locator(".right").waitFor();
  while (!(await page.getByText("5 of 5").isVisible())) await page.keyboard.press(".");
  await page.locator("#lessons").click();
  assert.deepEqual(await page.getByRole("button", { name: /finished/ }).allInnerTexts(), ["Lesson 5: A replica takes over by election ✓"]);
});

test("the lab starts with the lesson of its scenario", { skip: Boolean(ONE_FILE) }, async (context) => {
  const own = await startLab([ELECTIONS]);
  context.after(own.end);
  const { page } = await openPage(lab.browser, own.url, { reducedMotion: "reduce" });
  await page.getByRole("button", { name: "Start", exact: true }).waitFor();
  await page.close();
});

test("a reload while the run plays keeps the action and the open tab", async (context) => {
  const page = await openLink(context, { from: "lab/first", ms: 2000 }, { reducedMotion: "no-preference" });
  await kill(page, "n1");
  await page.getByRole("button", { name: "Slots", exact: true }).click();
  await addressed(page, (link) => link.acts.length === 1 && link.tab === "Slots");
  assert.equal(await page.locator("#play").textContent(), "Pause");
  await page.reload();
  await page.locator("#views [aria-pressed=true]", { hasText: "Slots" }).waitFor();
  assert.match(await page.locator("#acts").innerText(), /kill n1/);
});

test("a narrow window shows the whole text of a step, and says that it goes on", async (context) => {
  const page = await openLink(context, { scenario: ISOLATED }, { viewport: PHONE });
  await goToStep(page, 1);
  assert.match(await page.locator("#lesson-panel").innerText(), /Elections are numbered with a counter/);
  await page.locator("#lesson-panel.continues").waitFor();
  await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
  await page.locator("#lesson-panel:not(.continues)").waitFor();
  assert.deepEqual(await overlaps(page), []);
});

test("on a phone, each voter's answer is beside the arrows of a split vote", async (context) => {
  const page = await openLink(context, { from: "course/14-a-split-vote", seed: "3", lesson: 3, ms: 9000 }, { viewport: PHONE });
  await page.locator("#ring:not([aria-busy])", { hasText: /refused n7/ }).filter({ hasText: /refused n4/ }).waitFor();
  assert.deepEqual(await overlaps(page), []);
});

test("the saved picture has the styles of the screen", async (context) => {
  const page = await openLink(context, { scenario: ISOLATED, ms: 4000 });
  await page.locator("#ring:not([aria-busy])", { hasText: "SET: OK" }).waitFor();
  // All that can be painted differently, whichever of it the style sheet uses.
  const painted = (/** @type {Element} */ svg) => [...svg.querySelectorAll("g *")].filter((it) => !it.matches(".traveller")).map((element) => {
    const style = getComputedStyle(element);
    return [...style].filter((name) => /^(fill|stroke|paint|opacity|scale|display|font-(size|weight|style)$|text-anchor)/.test(name)).map((name) => `${name}: ${style.getPropertyValue(name)}`);
  });
  const onScreen = await page.locator("#ring svg").evaluate(painted);
  await page.locator("#share").click();
  const [download] = await Promise.all([page.waitForEvent("download"), page.locator("#save-svg").click()]);
  await page.goto("about:blank");
  await page.setContent(readFileSync(await download.path(), "utf8"));
  assert.deepEqual(await page.locator("svg").evaluate(painted), onScreen);
});

test("an exercise shows units, offers only its own actions, and leads to the next one", async (context) => {
  const page = await openLink(context, { from: "exercises/1-choose-a-timeout" });
  const field = page.getByLabel("cluster-node-timeout");
  await field.fill("4");
  assert.match(await page.locator(".setting").innerText(), /ms$/);
  await field.fill("4s");
  assert.doesNotMatch(await page.locator(".setting").innerText(), /ms$/);
  await field.press("Enter");
  await page.getByRole("button", { name: "Next: exercise 2" }).click();
  await page.locator("#exercise-panel h2", { hasText: "Plan a shutdown" }).waitFor();
  await page.locator("[data-node=n4]").click();
  assert.deepEqual(await page.locator("#node-menu button:not(.question)").allInnerTexts(), ["Failover", "FORCE", "TAKEOVER"]);
  assert.equal(await page.locator("#operate, #timeout, #server").filter({ visible: true }).count(), 0);
});

test("cutting off a master loses writes, or the lab says why not", async (context) => {
  const page = await openLink(context, { from: "lab/first", ms: 2000 });
  const cutOff = () => changed(page, () => page.getByRole("button", { name: "✂ Partition" }).click());
  await page.locator("[data-node=n2]").click();
  await cutOff();
  assert.match(await page.locator("#verdict").innerText(), /acknowledged writes lost/);
  await seek(page, 2002);
  assert.match(await page.locator("#says").innerText(), /n2.*c1/);
  assert.doesNotMatch(await page.locator("#says").innerText(), /for [\d.]+s/, "it lasts until it is repaired");
  await changed(page, () => page.locator("#undo").click());
  await page.locator("[data-node=n2]").click();
  await page.getByLabel("Partition the client c1").uncheck();
  await cutOff();
  await page.locator("#toast", { hasText: "No write is lost, because no client is on the side of n2" }).waitFor();
});

test("a changed example has no expectations of its own, and a footer gives a loss once", async (context) => {
  const page = await openLink(context, { from: "library/isolated-master-with-clients", settings: { "min-replicas-to-write": "1", "min-replicas-max-lag": "1" }, timeout: 500 });
  assert.doesNotMatch(await page.locator("#verdict").innerText(), /✗/);
  await changed(page, () => page.goto(linkTo(lab.url, { scenario: { ...ISOLATED, expect: [{ "lost-acknowledged-writes": 0 }] } })));
  assert.equal((await page.locator("#verdict").innerText()).match(/\d+ acknowledged writes/g)?.length, 1);
});

test("a typed command appears in the reader's words, and only if it is accepted", async (context) => {
  const page = await openLink(context, { scenario: { name: "calm", until: "3s" }, ms: 1000 });
  await page.locator("#operate").click();
  const line = page.getByLabel("The arguments of redis-cli");
  await line.fill("   ");
  assert.equal(await line.evaluate((it) => /** @type {HTMLInputElement} */ (it).checkValidity()), false);
  await line.fill('GET "open');
  await line.press("Enter");
  await page.getByRole("form", { name: "redis-cli" }).getByRole("alert").waitFor();
  assert.equal(await page.locator("#toast").textContent(), "");
  await line.fill("SET name Zoë");
  await changed(page, () => line.press("Enter"));
  await seek(page, 1500);
  assert.match(await page.locator("#acts").innerText(), /s SET name Zoë/);
  assert.doesNotMatch(await page.locator("body").innerText(), /port-of/);
});

test("the keys work from the slider, and Start again starts at the beginning", async (context) => {
  const page = await openLink(context, { scenario: { name: "calm", until: "3s" }, ms: 2000 });
  await changed(page, () => page.locator("#timeout").click({ position: { x: 20, y: 8 } }));
  await changed(page, () => page.keyboard.press("u"));
  await page.keyboard.press("Space");
  assert.equal(await page.locator("#play").textContent(), "Pause");
  await seek(page, 2000);
  await page.locator("#operate").click();
  await page.getByLabel("Masters").fill("1");
  await changed(page, () => page.getByRole("button", { name: "Start again" }).click());
  await page.locator("#clock", { hasText: "0.000 s" }).waitFor();
  assert.match(await page.locator("#tabs").innerText(), /1 master with 1 replica/);
});
