// Measures how long a reader waits from a click until the new run is on the screen, with `npm run timings`. The server and the page
// of one file take turns, so that other work on the machine slows down both. The processor time is that of browser and server.
// The last lines have the processor time of a step to the next event, on the page of one run.

import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { RCSIM, openPage, startBrowser, startLab } from "./browser.js";

const ROUNDS = 15;
const STEPS = 10;
const CLUSTERS = { "6 nodes": { masters: 3, replicas: 1 }, "50 nodes": { masters: 25, replicas: 1 } };
const FIFTY = { name: "fifty nodes", cluster: CLUSTERS["50 nodes"], timeline: [{ at: "5s", crash: "n1" }], until: "40s" };

/** @typedef {import("./browser.js").Page} Page */
/** @typedef {{ waited: number, used: number }} Sample in ms */

/**
 * What the children of a process have used of the processors, in ms, with their own children. Linux counts it in steps of 10 ms.
 * @param {number} parent
 * @returns {number}
 */
function processorTime(parent) {
  let used = 0;
  for (const thread of readdirSync(`/proc/${parent}/task`)) {
    for (const child of read(`/proc/${parent}/task/${thread}/children`).split(" ").filter(Boolean).map(Number)) {
      // Behind the name, which may have spaces: user and system time are the fields 14 and 15 of the line.
      const fields = read(`/proc/${child}/stat`).split(") ")[1]?.split(" ") ?? [];
      used += (Number(fields[11] ?? 0) + Number(fields[12] ?? 0)) * 10 + processorTime(child);
    }
  }
  return used;
}

/** @param {string} path of a process or thread, which may have ended */
function read(path) {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/**
 * Opens a scenario by a link, as "Share" makes it.
 * @param {Page} page
 * @param {string} name
 * @param {object} cluster
 */
async function openCluster(page, name, cluster) {
  await page.evaluate(async ({ name, cluster }) => {
    const { packed } = await import("lab/link.js");
    const scenario = { name, cluster: { ...cluster, settings: { "cluster-node-timeout": "5s" } }, clients: [{ name: "c1", rate: "50/s" }], until: "40s" };
    location.hash = `#${await packed({ v: 1, from: "", scenario, seed: "1", acts: [], timeout: null, ms: 5000 })}`;
  }, { name, cluster });
  await page.locator("#tabs").getByText(name).waitFor();
  await page.locator("body:not(.busy)").waitFor();
}

/**
 * Kills n1 at a moment at which it was not killed before, and takes it back.
 * @param {Page} page
 * @param {number} ms
 * @returns {Promise<Sample>}
 */
async function kill(page, ms) {
  await page.locator("#time").evaluate((slider, ms) => {
    /** @type {HTMLInputElement} */ (slider).value = String(ms);
    slider.dispatchEvent(new Event("input"));
  }, ms);
  await page.waitForTimeout(600);
  await page.locator("[data-node=n1]").press("Enter");
  const before = processorTime(process.pid);
  const waited = await page.evaluate(async () => {
    const shown = new Promise((done) => {
      const isNew = new MutationObserver(() => requestAnimationFrame(() => setTimeout(done)));
      isNew.observe(/** @type {Element} */ (document.getElementById("fingerprint")), { childList: true });
    });
    const start = performance.now();
    /** @type {HTMLElement} */ (document.querySelector("#node-menu .strong")).click();
    await shown;
    return performance.now() - start;
  });
  const used = processorTime(process.pid) - before;
  await page.locator("#undo").click();
  await page.locator("#acts li").waitFor({ state: "detached" });
  return { waited, used };
}

/**
 * The processor time of a step to the next event, in ms.
 * @param {Page} page
 */
async function stepTime(page) {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const spent = async () => (await session.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration")?.value ?? 0;
  const before = await spent();
  for (let step = 0; step < STEPS; step++) await page.keyboard.press("ArrowRight");
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(done)));
  return (((await spent()) - before) * 1000) / STEPS;
}

/** @param {number[]} values */
function median(values) {
  return Math.round(values.toSorted((a, b) => a - b)[values.length >> 1]);
}

const browser = await startBrowser();
const server = await startLab();
const file = new URL("../../../../../target/lab.html", import.meta.url).href;
console.log("| | median | worst | processor time |\n|---|---|---|---|");
for (const [name, cluster] of Object.entries(CLUSTERS)) {
  /** @type {{ engine: string, page: Page, samples: Sample[] }[]} */
  const engines = [];
  for (const [engine, url] of [["native", server.url], ["WebAssembly", file]]) {
    const { page } = await openPage(browser, url, { reducedMotion: "reduce" });
    await openCluster(page, name, cluster);
    engines.push({ engine, page, samples: [] });
  }
  for (let round = 0; round <= ROUNDS; round++) {
    for (const { page, samples } of engines) {
      const sample = await kill(page, 5000 + round * 10);
      // The first time, the browser still compiles.
      if (round) samples.push(sample);
    }
  }
  for (const { engine, page, samples } of engines) {
    const waited = samples.map((it) => it.waited);
    console.log(`| ${name}, ${engine} | ${median(waited)} ms | ${Math.round(Math.max(...waited))} ms | ${median(samples.map((it) => it.used))} ms |`);
    await page.close();
  }
}
const folder = mkdtempSync(join(tmpdir(), "rcsim-timings-"));
const [fifty, written] = [join(folder, "fifty.json"), join(folder, "run.html")];
writeFileSync(fifty, JSON.stringify(FIFTY));
for (const [name, scenario] of [["a long run", "library/reshard-under-load"], ["50 nodes", fifty]]) {
  spawnSync(RCSIM, ["run", scenario, "--quiet", "--html", written]);
  const { page } = await openPage(browser, pathToFileURL(written).href, { reducedMotion: "reduce" });
  console.log(`| ${name}, a step on the page of one run | | | ${Math.round(await stepTime(page))} ms |`);
  await page.close();
  rmSync(written);
}
rmSync(folder, { recursive: true });
await browser.close();
await server.end();
