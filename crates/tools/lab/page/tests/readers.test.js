// The page on other screens, and for readers who do not see it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SCREENS, accessibility, goOnTo, kill, labForTests, linkTo, openPage, splitCluster } from "./browser.js";
import { overlaps } from "./overlaps.js";

const lab = labForTests();

for (const colorScheme of /** @type {const} */ (["light", "dark"])) {
  test(`the page is accessible (${colorScheme})`, async () => {
    const { page } = await openPage(lab.browser, lab.url, { colorScheme, reducedMotion: "reduce" });
    assert.deepEqual(await accessibility(page), []);
    await kill(page, "n1");
    await goOnTo(page, /suspects? that n1 is down/);
    assert.deepEqual(await accessibility(page), []);
    await goOnTo(page, /asks for votes/);
    await page.keyboard.press("w");
    await page.locator("#why-panel .steps").waitFor();
    assert.deepEqual(await accessibility(page), []);
    await page.close();
  });
}

test("a phone shows it without scrolling sideways", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { viewport: { width: 360, height: 740 } });
  await kill(page, "n1");
  const wide = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.ok(wide <= 360, `the page is ${wide} px wide`);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a small screen has room for the ring, the table, the election and the lanes", async () => {
  const viewport = { width: 1280, height: 720 };
  const { page, errors } = await openPage(lab.browser, lab.url, { viewport, reducedMotion: "reduce" });
  await kill(page, "n1");
  await goOnTo(page, /becomes master/);
  assert.equal(await page.evaluate(() => document.documentElement.scrollHeight), viewport.height);
  const bottom = async (/** @type {string} */ part) => {
    const box = (await page.locator(part).boundingBox()) ?? assert.fail(`${part} is not shown`);
    return box.y + box.height;
  };
  const [now, lanes] = [await page.locator("#now").boundingBox(), await bottom("#lanes")];
  assert.ok(lanes <= viewport.height, `the lanes end at ${lanes}`);
  for (const part of ["#ring", "#beliefs", "#election-panel"]) assert.ok((await bottom(part)) <= (now?.y ?? 0), `${part} is covered`);
  assert.deepEqual(await accessibility(page), []);
  assert.deepEqual(errors, []);
  await page.close();
});

test("with 30 nodes nothing overlaps on any screen, and the story has room", async () => {
  const { page, errors } = await openPage(lab.browser, linkTo(lab.url, { scenario: { ...splitCluster(30), until: "6s" }, ms: 4500 }), { reducedMotion: "reduce" });
  await page.locator("#ring:not([aria-busy])").waitFor();
  for (const screen of SCREENS) {
    const before = await page.locator("#ring svg").getAttribute("viewBox");
    await page.setViewportSize(screen);
    await page.waitForFunction((before) => document.querySelector("#ring svg")?.getAttribute("viewBox") !== before, before);
    assert.deepEqual(await overlaps(page), [], `at ${screen.width}`);
    assert.ok(((await page.locator("#story").boundingBox())?.height ?? 0) > 20, `the story at ${screen.width}`);
  }
  assert.deepEqual(errors, []);
  await page.close();
});

test("the ring takes the shape of its place, and messages still begin at their senders", async () => {
  const { page, errors } = await openPage(lab.browser, linkTo(lab.url, { from: "course/14-a-split-vote", seed: "3", ms: 8550 }), { reducedMotion: "reduce" });
  await page.locator(".trail").first().waitFor({ state: "attached" });
  const shape = () => page.locator("#ring svg").getAttribute("viewBox");
  const before = await shape();
  await page.setViewportSize({ width: 360, height: 740 });
  await page.waitForFunction((before) => document.querySelector("#ring svg")?.getAttribute("viewBox") !== before, before);
  const isAtNode = await page.locator(".trail").first().evaluate((trail) => {
    const nodes = [...document.querySelectorAll("#ring .node")];
    return nodes.some((node) => node.getAttribute("transform")?.startsWith(`translate(${trail.getAttribute("x1")} `));
  });
  assert.ok(isAtNode);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the words of the cluster are explained where they appear", async () => {
  for (const viewport of [{ width: 1280, height: 720 }, { width: 360, height: 740 }]) {
    const { page, errors } = await openPage(lab.browser, lab.url, { viewport, reducedMotion: "reduce" });
    await kill(page, "n1");
    /** @type {[RegExp, RegExp][]} */
    const words = [[/\(PFAIL\)/, /possible failure/], [/\(rank \d/, /number of other replicas/], [/votes in epoch/, /increases with every election/], [/config epoch/, /claim to its slots/]];
    for (const [word, meaning] of words) {
      await goOnTo(page, word);
      assert.match(await page.locator("#word").innerText(), meaning);
    }
    await page.keyboard.press("w");
    await page.locator("#why-panel summary").getByText("What the words mean").click();
    await page.locator("#why-panel").getByText("The rank of a replica").waitFor();
    assert.deepEqual(errors, []);
    await page.close();
  }
});

test("keys with Ctrl or Alt are the browser's own, and those of the page can be turned off", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  await page.evaluate(() => addEventListener("keydown", (event) => (document.body.dataset.taken = String(event.defaultPrevented))));
  const clock = await page.locator("#clock").textContent();
  for (const keys of ["Control+ArrowRight", "Alt+ArrowRight", "Control+Equal", "Control+Minus", "PageDown"]) {
    await page.keyboard.press(keys);
    assert.equal(await page.locator("body").getAttribute("data-taken"), "false", keys);
  }
  assert.equal(await page.locator("#clock").textContent(), clock);
  await page.locator("#help").click();
  await page.locator("#keys").uncheck();
  await page.keyboard.press("Escape");
  await page.locator("#help-box").waitFor({ state: "hidden" });
  await page.keyboard.press("u");
  assert.equal(await page.locator("#acts li").count(), 1, "u does nothing any more");
  assert.deepEqual(errors, []);
  await page.close();
});

test("a screen reader hears of each event", async () => {
  const { page } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  await page.keyboard.press("ArrowRight");
  assert.equal(await page.locator("#says").getAttribute("aria-live"), "polite");
  assert.match((await page.locator("#says").textContent()) ?? "", /n1 is killed/);
  assert.equal(await page.locator("output#clock, #clock[aria-live]").count(), 0, "and not of each millisecond");
  await page.close();
});

test("time goes on by a message, and back", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const toast = page.locator("#toast");
  await page.keyboard.press("m");
  await toast.getByText(/(PING|PONG) from n\d to n\d/).waitFor();
  const first = await page.locator("#clock").textContent();
  const said = (await toast.textContent()) ?? "";
  await page.keyboard.press("m");
  await page.waitForFunction((said) => document.getElementById("toast")?.textContent !== said, said);
  await page.keyboard.press("M");
  await toast.getByText(said).waitFor();
  assert.equal(await page.locator("#clock").textContent(), first);
  assert.deepEqual(errors, []);
  await page.close();
});
