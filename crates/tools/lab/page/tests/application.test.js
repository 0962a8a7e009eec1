// The page of a run with the user's own program. It needs python3.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { test } from "node:test";
import { RCSIM, accessibility, labForTests, openPage } from "./browser.js";

const SCENARIO = { name: "twice", until: "4s", end: "until", timeline: [{ when: { command: "INCR" }, "lose-reply": true }, { at: "1s", pause: "n1", for: "2s" }] };
const PROGRAM = String.raw`
import os, socket, time
def ask(line, times=1):
    try:
        link = socket.create_connection((b"n1", 6379))
        link.sendall(f"{line}\r\n".encode() * times)
        replies = link.makefile("rb")
        return [replies.readline() for _ in range(times)]
    except OSError:
        return ask(line)
ask("EXISTS b", 10100)
ask("SET {b}<i>key</i> " + os.environ["TOKEN"])
count = ask("INCR b")
time.sleep(1.1)
ask("GET b")
assert count == [b":1\r\n"], "counted twice"`;

const lab = labForTests();

test("the list of requests opens at the one that went wrong, and can be searched", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "rcsim-page-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "run.html");
  // `python3` may be the script of a version manager.
  const python = execFileSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" }).trim();
  const options = { input: JSON.stringify(SCENARIO), env: { ...process.env, TOKEN: "made-up-word" } };
  const { status, stderr } = spawnSync(RCSIM, ["run", "-", "--html", path, "--env", "TOKEN", "--", python, "-Sc", PROGRAM], options);
  assert.equal(status, 1, String(stderr));
  const { page, errors } = await openPage(lab.browser, pathToFileURL(path).href);
  const text = async (/** @type {string} */ selector) => (await page.locator(selector).textContent()) ?? "";
  assert.match(await text("#sent .wrong[aria-current]"), /n1INCR b2RAN TWICE/);
  assert.match(await text("#application-title"), /AssertionError: counted twice/);
  assert.match(await text("#printed"), /Traceback/);
  assert.match(await text("#omissions"), /10,000 of 10,104 requests/);
  assert.match(await text("#ring"), /INCR: 2/);
  assert.match(await text("#live-group"), /one run of .*python/);
  assert.equal(await page.locator("#ring [data-actor=app], #lanes path.client.waits").count(), 2);
  await page.getByLabel("Search the requests").fill("set key");
  assert.match(await text("#sent tr"), /SET \{b\}<i>key<\/i> \*\*\*OK/);
  await page.evaluate(() => (location.hash = "#2.9s"));
  await page.locator("#ring").getByText("GET: no reply yet").waitFor();
  assert.deepEqual([...errors, ...(await accessibility(page))], []);
  await page.close();
});
