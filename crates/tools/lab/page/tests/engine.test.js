// The engine of the page, asked without clicks.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { ONE_FILE, RCSIM, labForTests, openPage } from "./browser.js";

const lab = labForTests();

/**
 * What the program prints. It may end with 1: a run that breaks a promise is as good here.
 * @param {string[]} words
 */
function printed(...words) {
  return spawnSync(RCSIM, words, { encoding: "utf8", maxBuffer: 1e9 }).stdout;
}

test("a scenario has the fingerprint that it has in a terminal", async () => {
  const { page } = await openPage(lab.browser, lab.url);
  const names = printed("list", "scenarios").trim().split("\n").map((line) => line.split(" ")[0]);
  const some = names.filter((_, index) => index % 9 === 0);
  assert.ok(some.length >= 20, `${some}`);
  for (const name of some) {
    const fingerprint = await page.evaluate(async (name) => {
      const { ask } = await import("lab/engine.js");
      const { scenario, seed } = await ask({ ask: "open", name });
      return (await ask({ ask: "run", scenario, seed })).fingerprint;
    }, name);
    assert.equal(fingerprint, JSON.parse(printed("run", name, "--format", "json")).fingerprint, name);
  }
  await page.close();
});

test("a new run breaks off an older one whose answer is not needed any more", { skip: !ONE_FILE }, async () => {
  const { page } = await openPage(lab.browser, lab.url);
  const ended = await page.evaluate(async () => {
    const { ask } = await import("lab/engine.js");
    const long = { name: "long", cluster: { masters: 50, replicas: 1 }, until: "1h" };
    /** @type {string[]} */
    const ended = [];
    // A run that is not broken off ends first, with a result or at the engine's time limit.
    void ask({ ask: "run", scenario: long, seed: "1" }).then(() => ended.push("long"), () => ended.push("long, with an error"));
    await ask({ ask: "run", scenario: { name: "short", until: "5s", end: "until" }, seed: "1" });
    return [...ended, "short"];
  });
  assert.deepEqual(ended, ["short"]);
  await page.close();
});
