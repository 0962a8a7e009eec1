// From a verdict to the moment that caused it, on the pages of `run`, `explore` and `test`. It needs python3.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { after, test } from "node:test";
import { RCSIM, accessibility, labForTests, openPage } from "./browser.js";

/** A harmless pause comes first. Then n1 is back without its keys before its replica can take over. */
const EMPTY_MASTER = {
  name: "an empty master",
  cluster: { settings: { save: "" } },
  clients: [{ name: "app", rate: "20/s" }],
  timeline: [{ at: "2s", pause: "n5", for: "1s" }, { at: "8s", crash: "n1", for: "1s" }],
  expect: [{ "lost-acknowledged-writes": 0 }],
  until: "20s",
  end: "until",
};

/** With seed 3, a partition loses 6 writes at 21.2 s, and a restart loses 118 more at 40.019 s. */
const CHAOS = {
  name: "random faults",
  seed: 3,
  cluster: { settings: { "cluster-node-timeout": "2s" } },
  clients: [{ name: "app", rate: "20/s" }],
  nemesis: { from: "5s", to: "40s", faults: { crash: 1, pause: 1, partition: 1 } },
  until: "50s",
};

/** It sends its INCR again after a broken connection. With the argument `check` it notices that. */
const PROGRAM = String.raw`
import os, socket, sys
def ask(line):
    for _ in range(3):
        try:
            link = socket.create_connection((b"n1", 6379))
            link.sendall(f"{line}\r\n".encode())
            return link.makefile("rb").readline()
        except OSError:
            pass
count = ask("INCR b")
assert "check" not in sys.argv or count == b":1\r\n", "<i>counted</i> twice by " + os.environ["TOKEN"]`;

const folder = mkdtempSync(join(tmpdir(), "rcsim-findings-"));
const lab = labForTests();

after(() => rmSync(folder, { recursive: true }));

/**
 * Runs rcsim with `--html`, and returns the address of the page.
 * @param {string} name of the page
 * @param {number} code the exit code
 * @param {string[]} words
 */
function writePage(name, code, [command, ...options]) {
  writeFileSync(join(folder, "my.json"), JSON.stringify(EMPTY_MASTER));
  writeFileSync(join(folder, "app.py"), PROGRAM);
  const env = { ...process.env, TOKEN: "made-up-word" };
  const { status, stdout, stderr } = spawnSync(resolve(RCSIM), [command, "--html", name, ...options], { cwd: folder, env });
  assert.equal(status, code, `${stdout}${stderr}`);
  return pathToFileURL(join(folder, name)).href;
}

/**
 * Searches with the first fault only, a lost reply, and follows the link of the finding.
 * @param {string} name of the page
 * @param {number} code the exit code
 * @param {string[]} words for the program
 */
async function followFinding(name, code, words) {
  // `python3` may be the script of a version manager.
  const python = execFileSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" }).trim();
  const url = writePage(name, code, ["test", "--shard", "1/99", "--env", "TOKEN", "--", python, "-S", "app.py", ...words]);
  const page = await lab.browser.newPage({ viewport: { width: 1366, height: 768 } });
  /** @type {string[]} */
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  await page.goto(url);
  const [verdict, finding] = await page.locator("h2").allTextContents();
  await page.getByRole("link", { name: "Replay this run" }).click();
  await page.locator("#sent [aria-current]").waitFor();
  return { page, errors, verdict, finding };
}

/**
 * @param {import("playwright-core").Page} page
 * @param {string} selector
 */
async function box(page, selector) {
  return (await page.locator(selector).boundingBox()) ?? assert.fail(`${selector} is not shown`);
}

test("a finding of rcsim test leads to its replay, which opens at the request that ran twice", async () => {
  const { page, errors, verdict, finding } = await followFinding("a #1?.html", 1, ["check"]);
  assert.match(verdict, /^verdict: violated/);
  assert.match(finding, /^wrong result: .*<i>counted<\/i> twice by \*\*\*/);
  assert.equal(await page.locator("#result-words").textContent(), `✗ ${finding}`);
  assert.match(await page.locator("#result-details").innerText(), /the reply is lost after INCR b.*evidence: /s);
  assert.match((await page.locator("#sent [aria-current]").textContent()) ?? "", /INCR b2RAN TWICE/);
  assert.ok((await box(page, "#result")).y < (await box(page, "#lab")).y);
  assert.ok((await box(page, "#sent [aria-current]")).y < 768, "the request is on the first screen");
  assert.doesNotMatch((await page.locator("body").textContent()) ?? "", /made-up-word/);
  assert.deepEqual([...errors, ...(await accessibility(page))], []);
  await page.close();
});

test("the replay of a program that passes shows the finding, and no pass", async () => {
  const { page, errors, finding } = await followFinding("lenient.html", 5, []);
  assert.equal(finding, "review: INCR b ran twice");
  assert.deepEqual(await page.locator("#result-words, #verdict").allTextContents(), [`– ${finding}`, `– ${finding}`]);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the page of a run begins with the verdict, marks the loss, and opens at it", async () => {
  const url = writePage("run.html", 1, ["run", "my.json"]);
  const { page, errors } = await openPage(lab.browser, url, { viewport: { width: 1366, height: 650 } });
  assert.match(await page.locator("#result-words").innerText(), /^✗ violated: /);
  assert.ok((await box(page, "#result-words")).y < (await box(page, ".plots")).y);
  const lost = /lost\s+(\d+) acknowledged writes/.exec(await page.locator("#answer").innerText())?.[1];
  assert.deepEqual(await page.locator(".harm-name > title").allTextContents(), [`${lost} writes lost`]);
  const moment = (await page.locator("#clock").textContent()) ?? "";
  assert.match(moment, /^9\.\d+ s$/);

  const mark = await page.locator(".harm .core").evaluate((line) => line.getBoundingClientRect().toJSON());
  await page.mouse.click(mark.x + mark.width / 2, mark.y + mark.height / 2);
  assert.ok(Math.abs(parseFloat((await page.locator("#clock").textContent()) ?? "") - parseFloat(moment)) < 0.1, "the mark is at the loss");
  await page.evaluate(() => (location.hash = "#2s"));
  await page.locator("#clock").getByText("2.000 s").waitFor();
  await page.getByRole("button", { name: `Show the cluster at ${moment}` }).click();
  assert.equal(await page.locator("#clock").textContent(), moment);
  assert.deepEqual([...errors, ...(await accessibility(page))], []);
  for (const width of [900, 390]) {
    await page.setViewportSize({ width, height: 800 });
    await page.getByRole("button", { name: `Show the cluster at ${moment}` }).click();
    const ring = await box(page, "#ring");
    assert.ok(ring.y >= 0 && ring.y + ring.height <= 801, `at a width of ${width}, the ring begins at ${ring.y}`);
  }
  await page.close();
});

test("the page of a pass has the verdict line of the report, and opens at its loss", async () => {
  const words = ["run", "my.json", "--set", "expect=[]", "--set", "accept.+=lost-data"];
  const { page } = await openPage(lab.browser, writePage("passed.html", 0, words));
  const report = execFileSync(resolve(RCSIM), [...words, "--quiet"], { cwd: folder, encoding: "utf8" });
  assert.equal(await page.locator("#result-words").textContent(), `– passed: ${/^verdict: passed \(exit code 0\): (.*)/m.exec(report)?.[1]}`);
  assert.match((await page.locator("#clock").textContent()) ?? "", /^9\.\d+ s$/);
  await page.close();
});

test("the page of a sweep has the verdict and the findings before the plots", async () => {
  const page = await lab.browser.newPage();
  await page.goto(writePage("sweep.html", 1, ["explore", "my.json", "--seeds", "2"]));
  const [verdict, findings, plot] = await page.locator("h2").allTextContents();
  assert.match(verdict, /^verdict: violated/);
  assert.deepEqual([findings, plot], ["Findings", "Time down in a run"]);
  assert.match(await page.locator("dl").first().innerText(), /^cause\s+in seed 1: n1 is killed/);
  assert.doesNotMatch(await page.locator("body").innerText(), /-v\b/);
  await page.close();
});

/** Opens the page of the random faults with one expectation, which they miss. @param {object} expectation */
async function openChaos(expectation) {
  writeFileSync(join(folder, "chaos.json"), JSON.stringify({ ...CHAOS, expect: [expectation] }));
  const { page } = await openPage(lab.browser, writePage("chaos.html", 1, ["run", "chaos.json"]));
  await page.locator("#why").waitFor();
  return page;
}

test("a replay opens where the limit of lost writes is exceeded, and has the cause and the advice of the terminal", async () => {
  const page = await openChaos({ "lost-acknowledged-writes": { "at-most": 50 } });
  assert.equal(await page.locator("#clock").textContent(), "40.019 s");
  assert.match(await page.locator("#answer").innerText(), /^cause\s+of the 118 writes.*n5 is killed.*what helps\s+--set appendonly=yes/s);
  assert.doesNotMatch((await page.locator("body").textContent()) ?? "", /-v\b/);
  await page.close();
});

test("a replay opens where the requests failed, and says why a master that has just started refuses them", async () => {
  const page = await openChaos({ availability: "99%" });
  assert.match(await page.locator("#says").innerText(), /sees requests to n5 fail \(CLUSTERDOWN/);
  await page.locator("#why").click();
  assert.match(await page.locator("#why-panel").innerText(), /a master that has just started waits/);
  await page.close();
});

test("a replay opens at the first operation that is not linearizable", async () => {
  const page = await openChaos({ linearizable: true });
  assert.match((await page.locator("#clock").textContent()) ?? "", /^21\.\d+ s$/);
  await page.close();
});
