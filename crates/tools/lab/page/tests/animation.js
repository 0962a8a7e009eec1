// Makes the animation of the lost write in the README: `npm run animation`. It is nicer with the package fonts-noto-core.

import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { linkTo, openPage, startBrowser, startLab } from "./browser.js";

const require = createRequire(import.meta.url);
const { GIFEncoder, applyPalette, quantize } = require("gifenc");
const { PNG } = require("pngjs");

const FILE = new URL("../../../../../docs/pictures/lost-write.gif", import.meta.url);
/** The moments of the run in ms, each with the time for which it is shown. */
const FRAMES = [[19_500, 1800], [20_400, 1500], [21_500, 600], [22_500, 600], [23_500, 600], [24_500, 600], [25_700, 1200], [27_900, 2200], [31_000, 1200], [35_010, 1500], [35_200, 4000]];
/** The index in the palette for pixels that stay as they are. */
const UNCHANGED = 255;

const [browser, lab] = [await startBrowser(), await startLab()];
const link = linkTo(lab.url, { from: "library/isolated-master-with-clients-5s" }).replace("#", "?embed=ring#");
const { page } = await openPage(browser, link, { viewport: { width: 860, height: 600 }, colorScheme: "light", reducedMotion: "reduce" });
const pictures = [];
for (const [ms] of FRAMES) {
  await page.locator("#time").fill(String(ms));
  await page.evaluate(() => /** @type {HTMLElement} */ (document.activeElement).blur());
  await page.locator("#ring:not([aria-busy])").waitFor();
  pictures.push(PNG.sync.read(await page.screenshot()));
}
await browser.close();
await lab.end();

const palette = quantize(new Uint8Array(Buffer.concat(pictures.map((picture) => picture.data))), UNCHANGED);
while (palette.length <= UNCHANGED) palette.push(palette[0]);
const gif = GIFEncoder();
let last = new Uint8Array();
pictures.forEach(({ data, width, height }, index) => {
  /** @type {Uint8Array<ArrayBuffer>} */
  const pixels = applyPalette(new Uint8Array(data), palette.slice(0, UNCHANGED));
  const changes = pixels.map((pixel, at) => (pixel === last[at] ? UNCHANGED : pixel));
  gif.writeFrame(changes, width, height, { palette: index ? undefined : palette, delay: FRAMES[index][1], transparent: true, transparentIndex: UNCHANGED, dispose: 1 });
  last = pixels;
});
gif.finish();
writeFileSync(FILE, gif.bytes());
