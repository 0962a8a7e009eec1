// Takes the picture of the lab in the README: `npm run picture`. It is nicer with the package fonts-noto-core.

import { fileURLToPath } from "node:url";
import { goOnTo, kill, openPage, startBrowser, startLab } from "./browser.js";

const PICTURE = fileURLToPath(new URL("../../../../docs/lab.png", import.meta.url));

const [browser, lab] = [await startBrowser(), await startLab()];
const { page } = await openPage(browser, lab.url, { viewport: { width: 1280, height: 820 }, colorScheme: "light", reducedMotion: "reduce" });
await kill(page, "n1");
await goOnTo(page, /becomes master/);
await page.locator("#toast").getByText(/./).waitFor({ state: "hidden" });
await page.locator(".packet.auth-ack").first().waitFor();
await page.evaluate(() => /** @type {HTMLElement} */ (document.activeElement).blur());
await page.screenshot({ path: PICTURE });
await browser.close();
await lab.end();
