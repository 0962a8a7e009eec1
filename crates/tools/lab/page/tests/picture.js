// Takes the pictures of the lab and of a run's page for the manual: `npm run picture`. It is nicer with the package fonts-noto-core.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { RCSIM, goOnTo, kill, openPage, startBrowser, startLab } from "./browser.js";

const DOCS = fileURLToPath(new URL("../../../../../docs/pictures", import.meta.url));

const [browser, lab] = [await startBrowser(), await startLab()];
const { page } = await openPage(browser, lab.url, { viewport: { width: 1280, height: 820 }, colorScheme: "light", reducedMotion: "reduce" });
await kill(page, "n1");
await goOnTo(page, /becomes master/);
await page.locator("#toast").getByText(/./).waitFor({ state: "hidden" });
await page.locator(".arrow-head.ballot").first().waitFor();
await page.evaluate(() => /** @type {HTMLElement} */ (document.activeElement).blur());
await page.screenshot({ path: join(DOCS, "lab.png") });

const folder = mkdtempSync(join(tmpdir(), "rcsim-picture-"));
execFileSync(RCSIM, ["run", "lessons/kill-a-master", "--html", join(folder, "run.html")]);
await page.goto(pathToFileURL(join(folder, "run.html")).href);
await page.locator(".plots").waitFor();
await page.locator("#outcome").screenshot({ path: join(DOCS, "run-page.png") });
rmSync(folder, { recursive: true });
await browser.close();
await lab.end();
