// A lab with a browser in front of it.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { deflateRawSync } from "node:zlib";
import { chromium, firefox } from "playwright-core";

/** The program under test. */
export const RCSIM = process.env.RCSIM ?? fileURLToPath(new URL("../../../../../target/debug/rcsim", import.meta.url));
/** The lab as one file, if that is to be tested instead of the server. */
export const ONE_FILE = process.env.LAB_FILE;
const CHROMIUM = process.env.CHROMIUM ?? "/usr/bin/chromium";
/** The path of a stock Firefox, if that is to be used instead of Chromium. */
export const FIREFOX = process.env.FIREFOX;
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** @typedef {import("playwright-core").Page} Page */

/**
 * Starts `rcsim lab` on a free port, unless the lab is a file.
 * @param {string[]} [options]
 * @returns {Promise<{ url: string, end: () => Promise<number | null> }>}
 */
export async function startLab(options = []) {
  if (ONE_FILE) return { url: pathToFileURL(resolve(ONE_FILE)).href, end: async () => 0 };
  const lab = spawn(RCSIM, ["lab", "--port", "0", ...options], { stdio: ["ignore", "pipe", "inherit"] });
  const url = await new Promise((found, fail) => {
    let printed = "";
    lab.stdout.on("data", (text) => {
      printed += text;
      const address = /http:\/\/\S+/.exec(printed);
      if (address) found(address[0]);
    });
    lab.on("exit", (code) => fail(new Error(`rcsim lab ended with ${code}: ${printed}`)));
    lab.on("error", fail);
  });
  /** @type {Promise<number | null>} */
  const ended = new Promise((done) => lab.on("exit", done));
  const end = () => {
    lab.kill("SIGINT");
    return ended;
  };
  return { url: String(url), end };
}

/** A phone, a small laptop, and a large screen. */
export const SCREENS = [{ width: 390, height: 844 }, { width: 1366, height: 650 }, { width: 1920, height: 1080 }];

/** n1 and its client, which writes 50 times a second, are cut off from 2 s to 9 s. */
export const ISOLATED = {
  name: "isolated",
  cluster: { settings: { "cluster-node-timeout": "3s", "repl-diskless-sync-delay": "0" } },
  clients: [{ name: "c1", near: "n1", prefix: "iso", group: 100_000, keys: 100_000, reads: "0/1", rate: "50/s", concurrency: 8 }],
  timeline: [{ at: "2s", partition: [["n1"], ["*"]], for: "7s" }],
  until: "12s",
  end: "until",
};

/** The same with another number of nodes. @param {number} nodes */
export function splitCluster(nodes) {
  return { ...ISOLATED, name: `${nodes} nodes`, cluster: { ...ISOLATED.cluster, masters: nodes / 2 } };
}

/**
 * A link as "Share" makes it.
 * @param {string} url of the lab
 * @param {object} link
 */
export function linkTo(url, link) {
  const whole = { v: 1, from: "", seed: "1", acts: [], timeout: null, ms: 0, ...link };
  return `${url}#${deflateRawSync(JSON.stringify(whole)).toString("base64url")}`;
}

export function startBrowser() {
  // A stock Firefox cannot emulate media for one page, so all its pages have reduced motion.
  if (FIREFOX) return firefox.launch({ channel: "moz-firefox", executablePath: FIREFOX, firefoxUserPrefs: { "ui.prefersReducedMotion": 1 } });
  return chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking"] });
}

/**
 * Opens a page that notes every error, and waits for its first run.
 * @param {import("playwright-core").Browser} browser
 * @param {string} url
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
export async function openPage(browser, url, options = {}) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options, ...(FIREFOX && { reducedMotion: undefined, colorScheme: undefined }) });
  /** @type {string[]} */
  const errors = [];
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on("pageerror", (error) => errors.push(error.message));
  await page.goto(url);
  await page.locator("#fingerprint:not(:empty)").waitFor({ state: "attached" });
  return { page, errors };
}

/**
 * Opens a link for one test, which fails if the page has an error.
 * @param {import("node:test").TestContext} context
 * @param {object} link
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
export async function openLink(context, link, options = {}) {
  const lab = labForTests();
  const { page, errors } = await openPage(lab.browser, linkTo(lab.url, link), { viewport: { width: 1366, height: 768 }, reducedMotion: "reduce", ...options });
  context.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  return page;
}

/**
 * The texts of those elements that a reader can see from top to bottom without scrolling.
 * @param {import("playwright-core").Locator} elements
 */
export function inView(elements) {
  return elements.evaluateAll((all) => {
    const isSeen = (/** @type {Element} */ element) => {
      const { left, width, top, bottom } = element.getBoundingClientRect();
      return [top + 3, bottom - 3].every((y) => element.contains(document.elementFromPoint(left + width / 2, y)));
    };
    return all.filter(isSeen).map((element) => element.textContent);
  });
}

/**
 * Fails unless there is such an element, and each of them is in view.
 * @param {import("playwright-core").Locator} elements
 */
export async function assertInView(elements) {
  await elements.first().waitFor();
  assert.deepEqual(await inView(elements), await elements.allTextContents(), "these are in view");
}

/**
 * What an accessibility check finds, one line each.
 * @param {Page} page
 * @returns {Promise<string[]>}
 */
export async function accessibility(page) {
  await page.evaluate(AXE);
  return page.evaluate(async () => {
    // @ts-expect-error axe has just been loaded into the page
    const found = await window.axe.run(document, { runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"] });
    return found.violations.flatMap((/** @type {any} */ rule) => rule.nodes.map((/** @type {any} */ node) => `${rule.id}: ${node.target.join(" ")}: ${node.failureSummary}`));
  });
}

/**
 * Kills a node by its menu, and waits for the new run.
 * @param {Page} page
 * @param {string} name
 */
export async function kill(page, name) {
  await changed(page, async () => {
    await page.locator(`[data-node=${name}]`).first().click();
    await page.getByRole("button", { name: `Crash ${name}` }).click();
  });
}

/**
 * Does something, and waits until another run is shown.
 * @param {Page} page
 * @param {() => Promise<unknown>} action
 */
export async function changed(page, action) {
  const last = await page.locator("#fingerprint").textContent();
  await action();
  await page.waitForFunction((last) => document.getElementById("fingerprint")?.textContent !== last, last);
}

/**
 * Goes on event by event until the sentence says this.
 * @param {Page} page
 * @param {RegExp} words
 */
export async function goOnTo(page, words) {
  for (let event = 0; event < 80; event++) {
    if (words.test((await page.locator("#says").textContent()) ?? "")) return;
    await page.keyboard.press("ArrowRight");
  }
  assert.fail(`no event says ${words}`);
}

/**
 * Asks the engine of a page, served or not.
 * @param {Page} page
 * @param {object} request
 * @returns {Promise<any>}
 */
export function askEngine(page, request) {
  return page.evaluate(async (request) => (await import("lab/engine.js")).ask(request), request);
}

/**
 * Pauses at an exact moment, and waits for its messages.
 * @param {Page} page
 * @param {number} ms
 */
export function seek(page, ms) {
  return page.evaluate(async (ms) => {
    const time = Object.assign(/** @type {HTMLInputElement} */ (document.getElementById("time")), { step: "any", value: String(ms) });
    time.dispatchEvent(new Event("input"));
    while (document.querySelector("#ring[aria-busy]")) await new Promise((done) => setTimeout(done, 5));
  }, ms);
}

/**
 * Runs the command in a folder with these files, and returns what it printed and the file `trace.ndjson`, if it wrote one.
 * @param {string[]} words
 * @param {Record<string, string>} [files]
 */
export function rcsim(words, files = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "rcsim-lab-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const { status, stdout, stderr } = spawnSync(resolve(RCSIM), words, { cwd, encoding: "utf8" });
  const lines = words.includes("trace.ndjson") ? readFileSync(join(cwd, "trace.ndjson"), "utf8").trim().split("\n") : [];
  rmSync(cwd, { recursive: true });
  return { status, stdout, stderr, trace: lines.map((line) => JSON.parse(line)) };
}

/** @typedef {{ browser: import("playwright-core").Browser, url: string }} Lab */

/** @type {Lab | undefined} */
let shared;

/** A browser and a lab for all tests of this process. */
export function labForTests() {
  if (shared) return shared;
  /** @type {Lab} */
  const context = (shared = Object.create(null));
  /** @type {Awaited<ReturnType<typeof startLab>>} */
  let lab;
  before(async () => {
    [context.browser, lab] = await Promise.all([startBrowser(), startLab()]);
    context.url = lab.url;
  });
  after(async () => {
    await context.browser?.close();
    assert.equal(await lab?.end(), 0, "Ctrl-C ends the lab in order");
  });
  return context;
}
