// Two branches side by side.

import assert from "node:assert/strict";
import { test } from "node:test";
import { accessibility, changed, goOnTo, kill, labForTests, openPage } from "./browser.js";

const lab = labForTests();

test("two branches run side by side, and the sentence says where they part and who won instead", async () => {
  const { page, errors } = await openPage(lab.browser, lab.url, { reducedMotion: "reduce" });
  const says = page.locator("#says");
  await kill(page, "n1");
  await goOnTo(page, /becomes master/);
  const winner = (await page.locator("#says b").textContent())?.trim() ?? "";
  await page.locator("#acts li button").first().click();
  await page.keyboard.press("b");
  await page.locator("#compare").waitFor();
  await kill(page, winner);
  await page.keyboard.press("c");
  await page.locator("#other-ring .node").first().waitFor();
  assert.match((await page.locator("#other-title").textContent()) ?? "", new RegExp(`^B: kill ${winner}`));

  assert.equal(await page.locator("#all-lanes .parting").count(), 2, "both lanes show where the runs diverge");
  await page.locator("#story button").first().click();
  await goOnTo(page, /The runs diverge here\. Only in B: .* is killed/);
  assert.equal(await page.locator("#ring .node.down").count(), 1);
  assert.equal(await page.locator("#other-ring .node.down").count(), 2);
  assert.deepEqual(await accessibility(page), []);
  await goOnTo(page, new RegExp(`Only in A:.*${winner} becomes master.*In B the votes go to n\\d instead of ${winner}`));

  // What is done to a node is done to its branch, and the other one stays on the screen.
  const [left, right] = [page.locator("#ring [data-node=n2]"), page.locator("#other-ring [data-node=n2]")];
  await changed(page, async () => {
    await left.click();
    await page.getByRole("button", { name: "Crash n2" }).click();
  });
  assert.match((await left.getAttribute("aria-label")) ?? "", /dead|a master/);
  await page.locator("#ring-title").getByText("kill n2").waitFor();
  assert.doesNotMatch((await right.getAttribute("aria-label")) ?? "", /dead/);
  await page.keyboard.press("c");
  await page.locator("#other").waitFor({ state: "hidden" });
  assert.doesNotMatch((await says.textContent()) ?? "", /Only in/);
  assert.deepEqual(errors, []);
  await page.close();
});
