// One run as a file, as its reader uses it: opened from a disk, in a frame, and with the keyboard.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { after, test } from "node:test";
import { RCSIM, accessibility, goOnTo, labForTests, openPage } from "./browser.js";

/** A master dies, and an operator looks at the cluster. */
const SCENARIO = {
  name: "a master </script> dies",
  description: "n1 is killed.\nIts replica takes over.",
  cluster: { settings: { "cluster-node-timeout": "2s" } },
  timeline: [{ at: "5s", crash: "n1" }, { at: "12s", cli: "-h n2 CLUSTER INFO" }],
  until: "15s",
  end: "until",
};
const FIFTY = { name: "fifty nodes", cluster: { masters: 25, replicas: 1 }, timeline: [{ at: "5s", crash: "n1" }], until: "40s", end: "until" };

const folder = mkdtempSync(join(tmpdir(), "rcsim-page-"));
const lab = labForTests();

after(() => rmSync(folder, { recursive: true }));

/**
 * Runs a scenario, and writes its page.
 * @param {string} name
 * @param {string | object} scenario the name of an embedded one, or a scenario
 */
function writePage(name, scenario) {
  const path = join(folder, `${name}.html`);
  const isNamed = typeof scenario === "string";
  const source = isNamed ? scenario : join(folder, `${name}.json`);
  if (!isNamed) writeFileSync(source, JSON.stringify(scenario));
  const { status } = spawnSync(RCSIM, ["run", source, "--quiet", "--html", path]);
  assert.ok(status === 0 || status === 1, `rcsim ended with ${status}`);
  return { path, url: pathToFileURL(path).href };
}

test("a run is leafed through, and each event says why, without a server", async () => {
  const { url } = writePage("run", SCENARIO);
  const { page, errors } = await openPage(lab.browser, url);
  const says = page.locator("#says");
  assert.match((await says.textContent()) ?? "", /n1 is killed/);
  for (let event = 0; event < 40 && !/becomes master/.test((await says.textContent()) ?? ""); event++) await page.keyboard.press("ArrowRight");
  assert.match((await page.locator("[data-node=n4]").getAttribute("aria-label")) ?? "", /a master/);
  await page.keyboard.press("M");
  await page.locator("#ring .packet").first().waitFor();
  await goOnTo(page, /becomes master/);
  await page.keyboard.press("w");
  await page.locator("#why-panel .steps").waitFor();
  assert.match((await page.locator("#why-panel .steps li").first().textContent()) ?? "", /n1 is killed/);
  await page.locator(".matrix tbody tr").nth(1).locator("td").first().click();
  await page.locator("#why-panel").getByText("n1 is killed").first().waitFor();
  await page.keyboard.press("Escape");

  await page.locator("#views").getByText("Slots").click();
  assert.match((await page.locator("#view").textContent()) ?? "", /says?n4 0–5460n2 5461–10922n3/);
  await page.locator("#views").getByText("Nodes").click();
  assert.match((await page.locator("#view tr").nth(4).textContent()) ?? "", /n4master/);
  await page.locator("#views").getByText("Terminal").click();
  await page.evaluate(() => (location.hash = "#14.5s"));
  await page.locator("#view").getByText("cluster_state:ok").waitFor();
  assert.equal(await page.locator("#clock").textContent(), "14.500 s");
  assert.match((await page.locator("#about").textContent()) ?? "", /Its replica takes over/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the first screen has the requests over time, and says how long the cluster was down and why", async () => {
  const { url } = writePage("answer", { ...SCENARIO, clients: [{ name: "c1", rate: "100/s" }] });
  const { page, errors } = await openPage(lab.browser, url, { viewport: { width: 1366, height: 650 } });
  assert.match(await page.locator("#answer").innerText(), /down\s+\d\.\d+s, from 5\.000 s.*n1 .* was down until n4 took over.*% served.*no acknowledged write.*n1 is down/s);
  const box = async (/** @type {string} */ part) => (await page.locator(part).boundingBox()) ?? assert.fail(`${part} is not shown`);
  const [answer, fault, down, missed] = await Promise.all(["#answer", ".plots .begins", ".plots .is-down", ".plots path.missed"].map(box));
  assert.ok(answer.y + answer.height <= 650 && Math.abs(fault.x - down.x) < 3);
  await page.mouse.click(down.x + down.width / 2, missed.y + missed.height / 2);
  await page.locator("#ring").getByText("partly down").waitFor();
  await page.evaluate(() => (location.hash = "#4s"));
  await page.locator("#requests").getByText(/(39\d|400) requests answered/).waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("nothing is offered that needs the simulator, but the command that has it", async () => {
  const { url } = writePage("commands", SCENARIO);
  const { page, errors } = await openPage(lab.browser, url);
  for (const name of [/Examples/, /Lessons/, /Branch/, /Undo/, /seed/]) assert.equal(await page.getByRole("button", { name }).count(), 0, String(name));
  await page.locator("[data-node=n2]").click();
  assert.deepEqual(await page.locator("#node-menu button").allTextContents(), ["Why is n2 a master?"]);
  await page.keyboard.press("Escape");
  const live = (await page.locator("#live").textContent()) ?? "";
  assert.match(live, /^rcsim lab .*commands\.json --seed 1$/);
  assert.match((await page.locator("#command").textContent()) ?? "", /^rcsim run .*commands\.json --seed 1$/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a link leads to its moment, and the keys of the browser stay its own", async () => {
  const { url } = writePage("link", SCENARIO);
  const { page, errors } = await openPage(lab.browser, `${url}#9.25s`);
  assert.equal(await page.locator("#clock").textContent(), "9.250 s");
  await page.keyboard.press("ArrowLeft");
  const moment = await page.locator("#clock").textContent();
  await page.waitForFunction(() => location.hash !== "#9.25s");
  const other = await openPage(lab.browser, page.url());
  assert.equal(await other.page.locator("#clock").textContent(), moment);
  const isFree = await page.evaluate(() => {
    const keys = [{ key: "+", ctrlKey: true }, { key: "-", ctrlKey: true }, { key: "ArrowLeft", altKey: true }];
    return keys.map((key) => document.body.dispatchEvent(new KeyboardEvent("keydown", { ...key, bubbles: true, cancelable: true })));
  });
  assert.deepEqual(isFree, [true, true, true]);
  const marks = () => page.locator("#lanes .axis").allTextContents();
  const all = await marks();
  await page.keyboard.press("+");
  assert.notDeepEqual(await marks(), all, "less time is shown");
  await page.keyboard.press("-");
  assert.deepEqual(await marks(), all);
  assert.deepEqual([...errors, ...other.errors], []);
  await Promise.all([page.close(), other.page.close()]);
});

test("it works inside a sandboxed frame", async () => {
  const { path } = writePage("frame", SCENARIO);
  const page = await lab.browser.newPage();
  /** @type {string[]} */
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  await page.setContent("<iframe sandbox='allow-scripts' width=1200 height=800></iframe>");
  await page.locator("iframe").evaluate((frame, text) => (/** @type {HTMLIFrameElement} */ (frame).srcdoc = text), readFileSync(path, "utf8"));
  const frame = page.frameLocator("iframe");
  await frame.locator("#fingerprint:not(:empty)").waitFor();
  // A while after a step, the page tries to put the moment into its address, which the frame may refuse.
  await frame.locator("body").evaluate((body) => {
    const replaceState = history.replaceState.bind(history);
    history.replaceState = (...parts) => {
      setTimeout(() => (body.dataset.hasTried = ""));
      replaceState(...parts);
    };
  });
  await frame.locator("#next").click();
  await frame.locator("body[data-has-tried]").waitFor();
  assert.notEqual(await frame.locator("#says").textContent(), "");
  assert.deepEqual(errors, []);
  await page.close();
});

for (const colorScheme of /** @type {const} */ (["light", "dark"])) {
  test(`a page of one run is accessible (${colorScheme})`, async () => {
    const { url } = writePage(`access-${colorScheme}`, "library/forced-failover-then-crash");
    const { page } = await openPage(lab.browser, url, { colorScheme, reducedMotion: "reduce" });
    for (const view of await page.locator("#views button").all()) {
      await view.click();
      assert.deepEqual(await accessibility(page), []);
    }
    await page.close();
  });
}

test("a long run is a small file, and can be stepped through with fifty nodes too", async () => {
  for (const scenario of ["library/reshard-under-load", FIFTY]) {
    const { path, url } = writePage("large", scenario);
    assert.ok(statSync(path).size <= 300_000, `the page has ${statSync(path).size} bytes`);
    const { page, errors } = await openPage(lab.browser, url, { reducedMotion: "reduce" });
    const start = await page.locator("#clock").textContent();
    for (let step = 0; step < 10; step++) await page.keyboard.press("ArrowRight");
    await page.waitForFunction((start) => document.getElementById("clock")?.textContent !== start, start);
    assert.deepEqual(errors, []);
    await page.close();
  }
});
