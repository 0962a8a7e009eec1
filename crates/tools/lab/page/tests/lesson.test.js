// The lessons of the course in the browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FIREFOX, accessibility, labForTests, linkTo, openPage } from "./browser.js";
import { overlaps } from "./overlaps.js";

const lab = labForTests();

test("a lesson asks, goes on, waits while the reader changes the run, and ends", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const panel = page.locator("#lesson-panel");
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "A replica takes over" }).click();
  await page.getByRole("button", { name: "Start", exact: true }).click();
  await panel.getByText("1 of 5").waitFor();
  assert.match((await panel.textContent()) ?? "", /n1 has crashed, and is marked as FAIL.*current epoch/s);
  assert.deepEqual(await page.locator("main button:visible, #now button:visible").allTextContents(), ["‹", "×", "Continue"]);
  // The page shows the last event of a moment: the node that marks n1 sees the cluster down at once.
  assert.match((await page.locator("#says").textContent()) ?? "", /reports the cluster as down.*marked FAIL/);
  await page.keyboard.press(".");
  await panel.getByText("2 of 5").waitFor();
  await panel.getByRole("button", { name: "it has to copy the missing data first" }).click();
  await panel.getByText("because its master is dead.").waitFor();
  assert.equal(await panel.locator(".way").textContent(), "Show the answer", "a wrong answer leaves the question open");
  await panel.getByRole("button", { name: "so that the replica with the newest data" }).click();
  await panel.getByText("The other replicas get their turn").waitFor();
  assert.deepEqual(await accessibility(page), []);

  await page.locator("[data-node=n4]").click();
  await page.getByRole("button", { name: "Crash n4" }).click();
  await panel.getByText("You changed the run").waitFor();
  await page.locator("#undo").click();
  await panel.getByText("The other replicas get their turn").waitFor();

  for (const step of [3, 4, 5]) {
    if (step > 3) await panel.getByRole("button", { name: "Show the answer" }).click();
    await panel.getByRole("button", { name: "Continue" }).click();
    await panel.getByText(`${step} of 5`).waitFor();
  }
  await panel.getByRole("button", { name: "End", exact: true }).click();
  await panel.waitFor({ state: "hidden" });
  assert.ok(await page.locator("#story-panel").isVisible());
  assert.deepEqual(errors, []);
  await page.close();
});

test("time runs to the next stop of a lesson, though the first frame may be older than the click", { skip: Boolean(FIREFOX) }, async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { viewport: { width: 360, height: 740 } });
  // On a busy machine the browser tells a frame the time at which it was due, which can be before the click.
  await page.evaluate(() => {
    const original = window.requestAnimationFrame.bind(window);
    window.requestAnimationFrame = (draw) => original((now) => draw(now - 100));
  });
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "PFAIL is an opinion" }).click();
  await page.getByRole("button", { name: "Start", exact: true }).click();
  await page.getByText("The lesson continues in a moment").waitFor();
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
    await page.getByRole("button", { name: "Start", exact: true }).click();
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

const LAPTOP = { viewport: { width: 1366, height: 768 }, reducedMotion: /** @type {const} */ ("reduce") };

/** @param {string} name of a lesson's file @param {number} lesson its step @param {number} ms */
async function openStep(name, lesson, ms) {
  const seed = name.startsWith("14") ? "3" : "1";
  const opened = await openPage(lab.browser, linkTo(lab.url, { from: `course/${name}`, seed, lesson, ms }), LAPTOP);
  await opened.page.locator("#lesson-panel .point").waitFor();
  return opened;
}

test("the lesson on gossip opens with its subject, names the bandwidth, and leads to the next lesson", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, LAPTOP);
  const panel = page.locator("#lesson-panel");
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "Gossip spreads the news" }).click();
  await panel.getByText("gossip: what the sender knows").waitFor();
  assert.doesNotMatch(await panel.innerText(), /next stop|of 5/);
  for (let press = 0; press < 6; press++) await page.keyboard.press(".");
  assert.match(await panel.locator(".gossip").innerText(), /from n4 to n6.*gossip.*e1.*n6 learns of e1/s);
  await page.keyboard.press(".");
  assert.match(await panel.innerText(), /5 of 5.*kB per second/s);
  await panel.getByRole("button", { name: "Next: 3. PFAIL is an opinion" }).click();
  await panel.locator("h2", { hasText: "PFAIL is an opinion" }).waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("each step of the lesson on elections shows the epoch in its text and on the stage", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, LAPTOP);
  const panel = page.locator("#lesson-panel");
  await page.locator("#lessons").click();
  await page.getByRole("button", { name: "A replica takes over" }).click();
  await panel.getByRole("button", { name: "Start" }).waitFor();
  const seen = [];
  for (const step of [1, 2, 3, 4, 5]) {
    while (!(await panel.getByText(`${step} of 5`).isVisible())) await page.keyboard.press(".");
    await page.locator("#ring:not([aria-busy])").waitFor();
    assert.match(await panel.innerText(), /epoch/, `step ${step}`);
    assert.deepEqual(await overlaps(page), [], `step ${step}`);
    seen.push(await page.locator("[data-node=n2] .epoch, [data-node=n7] .epoch, #ring .carried").allTextContents());
    if (step === 4) assert.match((await page.locator("#ring").textContent()) ?? "", /n2 voted for n7 in epoch 10/);
    if (step === 5) assert.match((await page.locator("#ring").textContent()) ?? "", /refused n4: the voter has already voted in epoch 10/);
    if (step >= 4) assert.match(await page.locator(".epochs").innerText(), /last vote\s+10\s+10\s+0/);
  }
  // At the third step, n7 and its requests to the two masters are ahead of n2.
  assert.deepEqual(seen.map((tags) => tags.join().replaceAll("epoch ", "")), ["9,9", "9,9", "9,10,10,10", "10,10", "10,10"]);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a vote in flight has its epoch, and a refusal has its reason", async () => {
  const { page, errors } = await openStep("14-a-split-vote", 2, 8671);
  await page.locator("#ring:not([aria-busy])", { hasText: "then refused n4: the voter has already voted in epoch 10" }).waitFor();
  assert.deepEqual(await page.locator("#ring .carried").allTextContents(), ["epoch 10", "epoch 10"]);
  assert.deepEqual([...(await overlaps(page)), ...errors], []);
  await page.close();
});

test("WAIT is introduced before its question, and too few replicas are a warning", async () => {
  const asked = await openStep("15-count-a-sale-once", 4, 19_000);
  assert.match(await asked.page.locator(".point").innerText(), /WAIT .* how many replicas/);
  const { page, errors } = await openStep("15-count-a-sale-once", 5, 27_800);
  await page.locator("#ring .note.refused", { hasText: "WAIT: 0" }).waitFor();
  assert.match(await page.locator("#typed").innerText(), /> HSET .*> WAIT 1 500/s);
  assert.deepEqual([...asked.errors, ...errors], []);
  await Promise.all([asked.page.close(), page.close()]);
});
