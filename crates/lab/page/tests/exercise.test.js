// Single messages, goals, exercises, and a lecturer's own files.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { inflateRawSync } from "node:zlib";
import { ISOLATED, accessibility, changed, goOnTo, labForTests, linkTo, openPage, rcsim, seek } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

const lab = labForTests();
/** @param {object} link */
const open = (link) => openPage(lab.browser, linkTo(lab.url, link), { reducedMotion: "reduce" });

/** Opens the address in a new page, once it has changed. @param {Page} page @param {(link: any) => unknown} isReady */
async function follow(page, isReady) {
  await page.waitForURL((url) => Boolean(url.hash && isReady(JSON.parse(String(inflateRawSync(Buffer.from(url.hash.slice(1), "base64url")))))));
  return (await openPage(lab.browser, page.url(), { reducedMotion: "reduce" })).page;
}

test("a message shows its gossip and its effect, and a delay hits just that one", async () => {
  const { page, errors } = await open({ from: "course/14-a-split-vote", seed: "3", ms: 8550 });
  const card = page.locator("#message-card");
  await page.locator('.message[data-type=auth-req][data-way="6 1"]').click();
  await card.getByText("n2 votes for n7 in epoch 10").waitFor();
  assert.match(await card.innerText(), /n7, a replica of n1\s+current epoch\s+10\s+config epoch\s+1\b.*reads it at 8.605 s/s);
  assert.deepEqual(await accessibility(page), []);
  await changed(page, () => card.getByRole("button", { name: "Delay 100 ms" }).click());
  await page.getByRole("button", { name: "Messages" }).click();
  await page.getByRole("button", { name: "a vote request from n7 to n2" }).press("Enter");
  await card.getByText(/reads it at 8.70[456] s/).waitFor();
  await card.getByText("n2 refuses to vote for n7").waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: /^P[IO]NG from/ }).first().click();
  await card.getByText("gossip: healthy").waitFor();
  await seek(page, 9000);
  await page.getByText("Who replaces n1? n4 does.").waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("two dropped messages solve an exercise, and the link, the saved answer and its grade agree", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await page.locator("#lessons").click();
  await changed(page, () => page.getByRole("button", { name: "Stop a failover" }).click());
  await goOnTo(page, /n6 asks for votes/);
  await seek(page, Number(await page.locator("#time").inputValue()) + 20);
  for (const voter of ["n2", "n3"]) {
    await page.locator("#grade").getByText("Not solved").waitFor();
    await page.getByRole("button", { name: `a vote request from n6 to ${voter}` }).click();
    await changed(page, () => page.getByRole("button", { name: "Drop this message" }).click());
  }
  await page.getByText("✓ Solved").waitFor();
  assert.deepEqual(await accessibility(page), []);
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Save my answer" }).click()]);
  const answer = readFileSync(await download.path(), "utf8");
  const files = { "a.json": answer, "b.json": answer.replace('"promoted"', '"paused"'), "c.json": "{" };
  const fingerprint = await page.locator("#fingerprint").textContent();
  assert.equal(JSON.parse(rcsim(["run", "a.json", "--format", "json"], files).stdout).fingerprint, fingerprint);
  const graded = rcsim(["grade", "exercises/3-stop-a-failover", "c.json", "b.json", "a.json"], files);
  assert.match(graded.stdout, /^c.json: refused: .*\nb.json: refused: .*"expect"\na.json: solved on 5 seeds, with 2 actions\n$/);
  assert.deepEqual([graded.status, rcsim(["grade", "exercises/3-stop-a-failover", "a.json"], files).status], [1, 0]);
  const other = await follow(page, (link) => link.acts.length === 2);
  assert.equal(await other.locator("#fingerprint").textContent(), fingerprint);
  assert.deepEqual(errors, []);
  await Promise.all([page.close(), other.close()]);
});

test("a changed run keeps its goals, and does not meet them by refusing every write", async () => {
  const scenario = { ...ISOLATED, expect: [{ "lost-acknowledged-writes": { "at-most": 50 } }] };
  /** @type {[object, RegExp][]} */
  const changes = [[{ timeout: 2500 }, /^✗.*not met: at most 50/], [{ settings: { "min-replicas-to-write": "9" } }, /^✗.*not met: the cluster accepts writes/]];
  for (const [change, verdict] of changes) {
    const { page } = await open({ scenario, ...change });
    assert.match(await page.locator("#verdict").innerText(), verdict);
    assert.equal(await page.locator(".goals .bad").count(), 1);
    await page.close();
  }
});

test("a lecturer's lesson and exercise play from a file and from a link, and their text stays text", async () => {
  const text = `<img src=x onerror="document.title='run'"></script>`;
  const question = { asks: text, answers: [{ says: text, right: true, reply: text }, { says: "no", reply: text }] };
  const scenario = {
    name: text, description: text, seed: 7, until: "6s", timeline: [{ at: "1s", crash: "n1" }], expect: [{ event: "promoted" }],
    lesson: [{ at: "2s", says: [text, text], question, try: [text] }], exercise: { settings: ["cluster-node-timeout"], seeds: 2, hint: text },
  };
  const { page: first, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await first.locator("#file").setInputFiles({ name: "own.json", mimeType: "application/json", buffer: Buffer.from(JSON.stringify(scenario)) });
  for (const page of [first, await follow(first, (link) => link.lesson)]) {
    await page.locator(".point", { hasText: text }).waitFor();
    await page.getByRole("button", { name: "Show the answer" }).click();
    assert.equal(await page.locator("img").count(), 0);
    await page.getByRole("button", { name: "End", exact: true }).click();
    await page.getByText("✗ Not solved").waitFor();
    await page.getByLabel("cluster-node-timeout").fill("1s");
    await page.keyboard.press("Enter");
    await page.getByText("✓ Solved").waitFor();
    assert.deepEqual([await page.locator("#exercise-panel h2").textContent(), await page.locator("img").count()], [text, 0]);
    await page.close();
  }
  assert.deepEqual(errors, []);
});
