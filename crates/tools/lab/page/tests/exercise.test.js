// Single messages, goals, exercises, and a lecturer's own files.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { inflateRawSync } from "node:zlib";
import { ISOLATED, ONE_FILE, accessibility, changed, goOnTo, labForTests, linkTo, openPage, rcsim, seek, startLab } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

const lab = labForTests();
/** @param {object} link */
const open = (link) => openPage(lab.browser, linkTo(lab.url, link), { reducedMotion: "reduce" });

/** Opens the address in a new page, once it has changed. @param {Page} page @param {(link: any) => unknown} isReady */
async function follow(page, isReady) {
  await page.waitForURL((url) => Boolean(url.hash && isReady(JSON.parse(String(inflateRawSync(Buffer.from(url.hash.slice(1), "base64url")))))));
  return (await openPage(lab.browser, page.url(), { reducedMotion: "reduce" })).page;
}

/** The file of "Save my answer". @param {Page} page */
async function saved(page) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Save my answer" }).click()]);
  return readFileSync(await download.path(), "utf8");
}

/** @param {Page} page @param {string} input @param {string} text */
const upload = (page, input, text) => page.locator(input).setInputFiles({ name: "a.json", mimeType: "application/json", buffer: Buffer.from(text) });
/** @param {string} name */
const pathOf = (name) => fileURLToPath(new URL(`../../../../../tests/compatibility/0.5/class/${name}`, import.meta.url));
/** @param {string} name */
const stored = (name) => readFileSync(pathOf(name), "utf8");

test("a message shows its gossip and its effect, and a delay hits just that one", async () => {
  const { page, errors } = await open({ from: "course/14-a-split-vote", seed: "3", ms: 8550 });
  const card = page.locator("#message-card");
  await page.locator('.message[data-type=auth-req][data-way="6 1"]').click();
  await card.getByText("n2 votes for n7 in epoch 10").waitFor();
  assert.match(await card.innerText(), /n7, a replica of n1\s+current epoch\s+10\s+config epoch\s+1\b.*reads it at 8.605 s/s);
  assert.deepEqual(await accessibility(page), []);
  await changed(page, () => card.getByRole("button", { name: "Delay 100 ms" }).click());
  await page.getByText("n7's vote request to n2 is delayed").first().waitFor({ state: "attached" });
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
    await page.locator("#says", { hasText: `n6's vote request to ${voter} is dropped` }).waitFor();
    await page.getByRole("button", { name: `6.4 s drop a vote request n6 → ${voter}` }).waitFor();
    await page.locator(`.dropped[data-way="5 ${Number(voter[1]) - 1}"]`).waitFor();
  }
  await page.getByText("✓ Solved").waitFor();
  assert.deepEqual(await accessibility(page), []);
  const answer = await saved(page);
  const files = { "a.json": answer, "b.json": answer.replace('"count": 1', '"count": 2'), "c.json": "{" };
  const fingerprint = await page.locator("#fingerprint").textContent();
  assert.equal(JSON.parse(rcsim(["run", "a.json", "--format", "json"], files).stdout).fingerprint, fingerprint);
  const graded = rcsim(["grade", "exercises/3-stop-a-failover", "c.json", "b.json", "a.json"], files);
  assert.match(graded.stdout, /^c.json: refused: .*\nb.json: refused: .*does not allow.*\na.json: solved on 5 seeds, with 2 actions\n$/);
  assert.deepEqual([graded.status, rcsim(["grade", "exercises/3-stop-a-failover", "a.json"], files).status], [1, 0]);
  const other = await follow(page, (link) => link.acts.length === 2);
  assert.equal(await other.locator("#fingerprint").textContent(), fingerprint);
  assert.deepEqual(errors, []);
  await Promise.all([page.close(), other.close()]);
});

/** Holds back the engine's runs, until the returned function is called. The lab as one file has no such requests. @param {Page} page */
async function holdRuns(page) {
  let release = () => {};
  const released = new Promise((done) => (release = () => done(undefined)));
  await page.route((url) => url.protocol === "http:", async (route) => {
    if (route.request().postData()?.includes('"ask":"run"')) await released;
    await route.continue();
  });
  return release;
}

test("a value that is saved without Enter is in the file, and no old judgement stands beside it", async () => {
  const from = "exercises/1-choose-a-timeout";
  const { page, errors } = await open({ from });
  const field = page.getByLabel("cluster-node-timeout");
  const graded = async () => rcsim(["grade", from, "a.json"], { "a.json": await saved(page) }).stdout;
  const judgements = async () => (await page.locator("#grade, .goals b, #verdict").filter({ visible: true }).allInnerTexts()).join().match(/[✓✗]/g) ?? [];
  await field.fill("1s");
  await field.press("Enter");
  await page.locator("#exercise-panel").getByText("✗ Not solved").waitFor();
  await field.fill("4s");
  const release = await holdRuns(page);
  assert.match(await graded(), /^a.json: solved on/);
  release();
  await page.getByText("✓ Solved").waitFor();

  await field.fill("abc");
  assert.deepEqual(await judgements(), []);
  // The error appears while the button is pressed, and moves it.
  await page.getByRole("button", { name: "Save my answer" }).hover({ position: { x: 5, y: 2 } });
  await page.mouse.down();
  await page.locator(".setting").getByRole("alert").waitFor();
  const [download] = await Promise.all([page.waitForEvent("download"), page.mouse.up()]);
  assert.deepEqual(JSON.parse(readFileSync(await download.path(), "utf8")).settings, { "cluster-node-timeout": "abc" });
  assert.deepEqual(await judgements(), []);

  await field.fill("4s");
  await page.getByText("✓ Solved").waitFor();
  await field.fill("abc");
  await field.press("Enter");
  await page.getByText("correct the marked value").waitFor();
  await page.locator("#undo").click();
  await page.locator("#exercise-panel").getByText("✗ Not solved").waitFor();
  assert.deepEqual([await field.inputValue(), await page.locator(".mistake").count()], ["1s", 0]);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a new result leaves the typed text, the focus and the hint alone", async () => {
  const settings = ["cluster-node-timeout", "min-replicas-to-write", "cluster-require-full-coverage"];
  const scenario = { name: "fields", until: "6s", timeline: [{ at: "1s", crash: "n1" }], expect: [{ event: "promoted" }], exercise: { settings, seeds: 2, hint: "Be quick." } };
  const { page } = await open({ scenario });
  const focused = () => page.evaluate(() => document.activeElement?.id || document.activeElement?.textContent);
  await page.getByText("✗ Not solved").waitFor();
  await page.getByText("Hint", { exact: true }).click();
  const release = await holdRuns(page);
  await changed(page, async () => {
    await page.getByLabel(settings[0]).fill("1s");
    await page.keyboard.press("Tab");
    await page.keyboard.press("Tab");
    await page.keyboard.type("n");
    release();
  });
  await page.keyboard.type("o");
  assert.deepEqual([await page.getByLabel(settings[2]).inputValue(), await focused()], ["no", `setting-${settings[2]}`]);
  await page.keyboard.press("Tab");
  await page.getByText("✓ Solved").waitFor();
  assert.equal(await focused(), "Save my answer");
  await changed(page, () => page.getByRole("button", { name: /^Run 2/ }).press("Enter"));
  assert.deepEqual([await focused(), await page.getByText("Be quick.").isVisible()], ["2✓", true]);

  // The refusal of one value must not take back the next one.
  await page.getByLabel(settings[1]).fill("abc");
  await page.getByLabel(settings[0]).fill("900ms");
  await changed(page, () => page.keyboard.press("Enter"));
  await page.getByLabel(settings[1]).fill("");
  await page.getByText("✓ Solved").waitFor();
  assert.deepEqual(JSON.parse(await saved(page)).settings, { [settings[0]]: "900ms", [settings[2]]: "no" });
  await page.close();
});

test("a reopened draft keeps its action as the learner's, in the lab as in grade", async () => {
  const from = "exercises/3-stop-a-failover";
  const { page, errors } = await open({ scenario: ISOLATED });
  const graded = async () => rcsim(["grade", from, "a.json"], { "a.json": await saved(page) }).stdout;
  await changed(page, () => upload(page, "#file", stored("draft-0.4.json")));
  for (const voter of ["n2", "n3"]) {
    await seek(page, 6402);
    await page.getByRole("button", { name: `a vote request from n6 to ${voter}` }).click();
    await changed(page, () => page.getByRole("button", { name: "Drop this message" }).click());
  }
  await page.getByText("Refused: the answer has 3 actions").waitFor();
  assert.match(await graded(), /refused: the answer has 3 actions/);
  await page.getByRole("button", { name: "Undo: drop a vote request n6 → n7" }).click();
  await page.getByText("✓ Solved").waitFor();
  assert.match(await graded(), /: solved on 5 seeds, with 2 actions/);
  await page.goto(linkTo(lab.url, { scenario: JSON.parse(stored("draft-0.4.json")), acts: JSON.parse(await saved(page)).actions }));
  await page.getByText("Refused: the answer has 3 actions").waitFor();
  await upload(page, "#file", stored("answers/actions.json"));
  await page.getByText("✓ Solved").waitFor();
  assert.deepEqual([await page.locator("#acts li").count(), errors], [2, []]);
  await page.close();
});

test("the lab starts with an exercise or with an answer", { skip: Boolean(ONE_FILE) }, async (context) => {
  for (const [name, grade] of [["exercises/6-start-a-rumour", "✗ Not solved"], [pathOf("answers/settings.json"), "✓ Solved"]]) {
    const own = await startLab([name]);
    context.after(own.end);
    const { page } = await openPage(lab.browser, own.url, { reducedMotion: "reduce" });
    await page.getByText(grade).waitFor();
    await page.close();
  }
});

test("stored answers open in an exercise that has changed since", async () => {
  const { page, errors } = await open({ scenario: JSON.parse(stored("answers-0.4/answer.json")) });
  await page.getByText("The goals are met without any change").waitFor();
  for (const name of ["answers-0.4/answer.json", "answers-0.4/link.txt", "answers/settings.json"]) {
    await upload(page, "#file", stored("exercise.json").replace("Why do", "Why would").replace('"seeds": 3', '"seeds": 1'));
    await page.getByText("✗ Not solved").waitFor();
    await upload(page, "#answer-file", stored(name));
    await page.getByText("✓ Solved").waitFor();
    assert.deepEqual([await page.locator("#grade button").count(), JSON.parse(await saved(page)).settings], [1, { "cluster-require-full-coverage": "no" }]);
  }
  assert.deepEqual(errors, []);
  await page.close();
});

test("a takeover after the kill plans no shutdown, and a failover in lower case does", async () => {
  for (const [at, command, grade] of [["6001ms", "CLUSTER FAILOVER TAKEOVER", "✗ Not solved"], ["2s", "cluster failover", "✓ Solved"]]) {
    const { page } = await open({ from: "exercises/2-plan-a-shutdown", acts: [{ at, cli: `-h n4 ${command}` }] });
    await page.getByText(grade).waitFor();
    await page.locator("#exercise-panel").getByText(`${grade[0]} n4 catches up with its master`).waitFor();
    await page.close();
  }
});

test("a changed run keeps its goals, and does not meet them by refusing every write", async () => {
  const scenario = { ...ISOLATED, expect: [{ "lost-acknowledged-writes": { "at-most": 50 } }] };
  /** @type {[object, RegExp, number][]} */
  const changes = [[{ timeout: 2500 }, /^✗.*but the scenario allows 50/, 1], [{ settings: { "min-replicas-to-write": "9" } }, /inconclusive: slots still accept no writes/, 2]];
  for (const [change, verdict, unmet] of changes) {
    const { page } = await open({ scenario, ...change });
    assert.match(await page.locator("#verdict").innerText(), verdict);
    assert.equal(await page.locator(".goals .bad").count(), unmet);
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
  await first.locator(".introduction", { hasText: text }).waitFor();
  await first.getByRole("button", { name: "Start", exact: true }).click();
  for (const page of [first, await follow(first, (link) => link.lesson && !link.introduction)]) {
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
