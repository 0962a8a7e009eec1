// Takes screenshots of every lesson step and example, and of large clusters, on three screens, and prints what overlaps:
// `npm run screenshots -- FOLDER`.

import { mkdirSync } from "node:fs";
import { SCREENS, linkTo, openPage, splitCluster, startBrowser, startLab } from "./browser.js";
import { overlaps } from "./overlaps.js";

const folder = process.argv[2] ?? "screenshots";
mkdirSync(folder, { recursive: true });
const [browser, lab] = [await startBrowser(), await startLab()];
const { page } = await openPage(browser, lab.url, { colorScheme: "light", reducedMotion: "reduce" });

/** @param {string} name */
async function shoot(name) {
  // The requests and keys of the moment are loaded after the run.
  await page.locator("#ring:not([aria-busy])").waitFor();
  for (const screen of SCREENS) {
    await page.setViewportSize(screen);
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    await page.evaluate(() => scrollTo(0, 0));
    await page.screenshot({ path: `${folder}/${name}-${screen.width}.png` });
    for (const defect of await overlaps(page)) console.log(`${name} at ${screen.width}: ${defect}`);
  }
}

/** @param {string} menu @param {number} index */
async function open(menu, index) {
  const last = await page.locator("#fingerprint").textContent();
  await page.locator(`#${menu}`).click();
  await page.locator(`#${menu}-menu button`).nth(index).click();
  await page.waitForFunction((last) => document.getElementById("fingerprint")?.textContent !== last && !document.body.classList.contains("busy"), last);
}

for (let lesson = 0; lesson < (await page.locator("#course button").count()); lesson++) {
  await open("lessons", lesson);
  // Step 0 is the introduction.
  for (let step = 0; await page.locator("#lesson-panel").isVisible(); step++) {
    await shoot(`lesson-${lesson + 1}-${step}`);
    const onward = page.locator("#lesson-panel .way .strong");
    if ((await onward.textContent()) === "Show the answer") await onward.click();
    const end = page.getByRole("button", { name: "End", exact: true });
    await ((await end.isVisible()) ? end : onward).click();
  }
}
// The last entry of the menu opens the box for CLUSTER NODES.
for (let example = 0; example < (await page.locator("#pieces-menu button").count()) - 1; example++) {
  await open("pieces", example);
  const events = page.locator("#story button");
  await events.nth((await events.count()) >> 1).dispatchEvent("click");
  await shoot(`example-${example + 1}`);
}
for (const nodes of [6, 30, 100]) {
  await page.goto(linkTo(lab.url, { scenario: splitCluster(nodes), ms: 4500 }));
  await page.waitForFunction((nodes) => document.title.startsWith(`${nodes} nodes`), nodes, { timeout: 120_000 });
  await shoot(`nodes-${nodes}`);
}
await browser.close();
await lab.end();
