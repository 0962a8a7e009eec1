// The menu "Share", and the command that repeats the run in a terminal.

import { byId } from "lab/dom.js";
import { notify, report } from "lab/notice.js";
import { pictureOf, pngOf, save } from "lab/picture.js";
import { isChanged } from "lab/plan.js";
import { isRecorded } from "lab/recorded-page.js";
import { inputOf } from "lab/runs.js";

/** @typedef {import("./address.js").Address} Address */
/** @typedef {import("./branches.js").Branches} Branches */

/**
 * @param {Branches} branches
 * @param {Address} address
 * @param {string | null | undefined} hosted the address of a copy of the lab that others can open
 */
export function offerToShare(branches, address, hosted) {
  const onClick = (/** @type {string} */ id, /** @type {() => void} */ action) => {
    byId(id).addEventListener("click", () => {
      byId("share-menu").hidePopover();
      action();
    });
  };
  const svg = () => /** @type {SVGSVGElement} */ (byId("ring").querySelector("svg"));
  onClick("copy-link", async () => {
    const url = new URL(hosted ?? location.href);
    url.hash = await address.fragment();
    await copy(url.href, "The link is copied.");
  });
  onClick("save-scenario", () => {
    // The file has the seed, because with another one a dropped message may not exist.
    const { scenario, seed } = inputOf(branches.now.plan);
    saveJson("lab.json", { ...scenario, seed });
  });
  onClick("save-svg", () => save("ring.svg", new Blob([pictureOf(svg())], { type: "image/svg+xml" })));
  onClick("save-png", () => pngOf(svg()).then((png) => save("ring.png", png), report));
  for (const [button, command] of [["copy", "command"], ["copy-live", "live"]]) {
    // Its title says what the command needs, if it needs anything.
    const isCopied = () => `The command is copied. ${byId(command).title}`;
    byId(button).addEventListener("click", () => void copy(byId(command).textContent ?? "", isCopied()));
  }
}

/** @param {string} name @param {object} value */
export function saveJson(name, value) {
  save(name, new Blob([`${JSON.stringify(value, null, 2)}\n`], { type: "application/json" }));
}

/** @param {import("./types.js").Plan} plan */
export function drawCommand(plan) {
  if (isRecorded()) return;
  const isNamed = plan.from && !plan.from.startsWith("lab/") && !isChanged(plan);
  byId("command").textContent = isNamed ? `rcsim run ${plan.from} --seed ${plan.seed}` : `rcsim run lab.json --seed ${plan.seed}`;
  byId("command").title = isNamed ? "" : "This command needs the file lab.json. To create the file, open the Share menu and choose Save the scenario.";
}

/**
 * @param {string} text
 * @param {string} done
 */
async function copy(text, done) {
  try {
    await navigator.clipboard.writeText(text);
    notify(done);
  } catch {
    notify(text);
  }
}
