// A reader breaks the cluster, sees why it is as it is, and takes it back.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, goOnTo, kill, labForTests, openPage } from "./browser.js";

const lab = labForTests();

test("a reader kills a master, sees why its replica won, and takes it back", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url);
  const calm = await page.locator("#fingerprint").textContent();
  await kill(page, "n1");
  await goOnTo(page, /becomes master/);
  const winner = (await page.locator("#says b").textContent())?.trim();
  assert.match((await page.locator(`[data-node=${winner}]`).getAttribute("aria-label")) ?? "", /a master/);
  assert.match((await page.locator("#election-panel").textContent()) ?? "", new RegExp(`${winner} does.*won.*were needed`));
  assert.equal(await page.locator(".matrix td.fail").count(), 8, "everybody has marked n1 as failed");
  await page.keyboard.press("w");
  await page.locator("#why-panel .steps").waitFor();
  assert.match((await page.locator("#why-panel .steps li").first().textContent()) ?? "", /n1 is killed/);
  await page.keyboard.press("u");
  await page.waitForFunction((calm) => document.getElementById("fingerprint")?.textContent === calm, calm);
  assert.equal(await page.locator("#acts li").count(), 0);
  assert.deepEqual(errors, []);
  await page.close();
});

test("everything can be done with the keyboard", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await page.locator("[data-node=n1]").focus();
  await page.keyboard.press("ArrowRight");
  const chosen = await page.evaluate(() => document.activeElement?.getAttribute("data-node"));
  assert.notEqual(chosen, "n1", "an arrow goes to the next node");
  await page.keyboard.press("Enter");
  assert.match((await page.evaluate(() => document.activeElement?.textContent)) ?? "", /^✗ Crash/);
  await page.keyboard.press("Enter");
  await page.locator("#acts li").waitFor();
  assert.match((await page.locator("#acts").textContent()) ?? "", new RegExp(`kill ${chosen}`));
  assert.deepEqual(errors, []);
  await page.close();
});

test("each thing that a hand can do is a scenario that runs", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await page.locator("[data-node=n2]").click();
  const names = await page.locator("#node-menu .deeds button").allTextContents();
  assert.ok(names.length > 8, names.join());
  await page.keyboard.press("Escape");
  for (const [index, name] of names.entries()) {
    await page.locator("[data-node=n2]").click();
    await page.locator("#node-menu .deeds button").nth(index).click();
    await page.locator("#acts li").waitFor();
    assert.equal(await page.locator("#toast.error").count(), 0, `${name}: ${await page.locator("#toast").textContent()}`);
    await page.locator("#undo").click();
    await page.locator("#acts li").waitFor({ state: "detached" });
  }
  assert.deepEqual(errors, []);
  await page.close();
});

test("what has no effect says so", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await page.locator("[data-node=n2]").click();
  await page.getByRole("button", { name: "Heal all" }).click();
  await page.locator("#acts .idle").getByText("no effect").waitFor();
  assert.match((await page.locator("#toast").textContent()) ?? "", /This has no effect: heal the network\. The network had no fault\./);
  assert.match((await page.locator("#verdict").textContent()) ?? "", /had no effect/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the servers can be of another version, all of them or one that starts again", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  await kill(page, "n1");
  await changed(page, () => page.locator("#server").selectOption("valkey-8.1"));
  assert.match((await page.locator("#tabs").textContent()) ?? "", /kill n1, valkey-8\.1/);
  await goOnTo(page, /becomes master/);
  await page.locator("[data-node=n1]").click();
  await page.locator("#node-menu select").selectOption("valkey-9.1");
  await changed(page, () => page.getByRole("button", { name: "Restart n1" }).click());
  assert.match((await page.locator("#acts").textContent()) ?? "", /restart n1 as valkey-9\.1/);
  await page.keyboard.press("u");
  await page.keyboard.press("u");
  await page.locator("#server").and(page.locator("select")).waitFor();
  await page.waitForFunction(() => /** @type {HTMLSelectElement} */ (document.getElementById("server")).value === "redis-7.0");
  assert.deepEqual(errors, []);
  await page.close();
});
