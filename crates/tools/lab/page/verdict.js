// What a run cost, and its verdict: a few words in the footer, and in full with plots. A recorded page begins with that,
// the verdict first.

import { add, byId, clock, counted } from "lab/dom.js";
import { gravestHarm } from "lab/harms.js";
import { drawPlots } from "lab/plots.js";
import { isRecorded } from "lab/recorded-page.js";
import { withLabTimes } from "lab/story.js";

/** @typedef {import("./types.js").Run} Run */
/** @typedef {import("./types.js").Plan} Plan */

export class Verdict {
  /** @param {(ms: number) => void} seek */
  constructor(seek) {
    /** @type {Run | null} */
    this.run = null;
    this.choose = (/** @type {number} */ ms) => {
      seek(ms);
      if (byId("outcome").popover) return byId("outcome").hidePopover();
      byId("now").scrollIntoView({ block: "end" });
      // In a narrow window the ring is below the controls, not above them.
      byId("ring").scrollIntoView({ block: "nearest" });
    };
    this.width = 0;
    new ResizeObserver(() => byId("plots").clientWidth !== this.width && requestAnimationFrame(() => this.drawPlots())).observe(byId("plots"));
  }

  /**
   * @param {Run} run
   * @param {Plan} plan
   */
  draw(run, plan) {
    this.run = run;
    const { answer, fingerprint } = run;
    const missed = run.verdict === "passed" && !isRecorded() && run.goals.find((goal) => !goal.met);
    const { verdict, reason } = missed ? { verdict: "not passed", reason: `a goal was not met: ${missed.text}` } : run;
    const isDoubtful = verdict === "vacuous" || verdict === "unknown" || (verdict === "passed" && !answer.rows.every((row) => row.fine));
    const [sign, mark] = isDoubtful ? ["–", "warn"] : verdict === "passed" ? ["✓", "good"] : ["✗", "bad"];
    const word = verdict === "vacuous" ? "inconclusive" : verdict;
    byId("verdict").textContent = `${sign} The whole run: ${[...costsOf(run, reason), verdict === "vacuous" ? `${word}: ${reason}` : reason].join("; ")}`;
    byId("result-words").textContent = `${sign} ${word}: ${missed ? reason : run.headline}`;
    byId("verdict").className = byId("result-words").className = mark;
    if (!isRecorded()) drawForLearner(run, plan);
    if (run.subject) drawSubject(run.subject);
    this.offerHarm(run);
    byId("fingerprint").textContent = fingerprint;
    byId("outcome-title").textContent = `${run.name}, seed ${run.seed}`;
    // What a built-in scenario leaves open is no question for its reader.
    drawRows(answer.rows.filter(({ label }) => !plan.from || label !== "assumed"));
    this.drawPlots();
  }

  /**
   * Shows the button that leads to the finding. The page of a program has its requests in view, and opens at the worst one.
   * @param {Run} run
   */
  offerHarm(run) {
    const harm = run.applications ? undefined : gravestHarm(run);
    const button = byId("to-harm");
    button.hidden = !harm;
    if (!harm) return;
    button.textContent = `Show the cluster at ${clock(harm.ms)}`;
    button.onclick = () => this.choose(harm.ms);
  }

  /** The plots take the width that they have, which is none while their box is closed. */
  drawPlots() {
    this.width = byId("plots").clientWidth;
    if (this.run && this.width) drawPlots(byId("plots"), this.run, this.choose);
  }
}

/**
 * Replaces a verdict that speaks of a scenario and its expectations, for a reader who has written neither.
 * @param {Run} run
 * @param {Plan} plan
 */
function drawForLearner(run, { from, acts, scenario }) {
  const { lastingOutage: outage } = run;
  if (scenario.exercise) {
    const missed = run.goals.find((goal) => !goal.met);
    if (missed) drawWords(`✗ This run misses a goal: ${missed.text}`, "bad");
    else drawWords("✓ This run meets every goal", "good");
  } else if (run.verdict === "vacuous" && outage && (from || acts.length)) {
    const state = outage.isOfWrites ? "Some slots accept no writes" : "Some slots are down";
    const lasting = outage.endsWithFault ? "for as long as a fault lasts. Repair it to see the cluster recover" : "at the end, and the cluster has not recovered by itself";
    drawWords(`– ${state} ${lasting}. The whole run: ${costsOf(run, "").join("; ")}`, "warn");
  }
}

/**
 * Writes the same into the footer and above the plots.
 * @param {string} text
 * @param {string} mark
 */
function drawWords(text, mark) {
  for (const element of [byId("verdict"), byId("result-words")]) {
    element.textContent = text;
    element.className = mark;
  }
}

/**
 * Puts a finding of `rcsim test` in place of the verdict, which knows nothing of outcomes.
 * @param {NonNullable<Run["subject"]>} subject
 */
function drawSubject({ title, lines, isBug }) {
  drawWords(`${isBug ? "✗" : "–"} ${title}`, isBug ? "bad" : "warn");
  byId("result-details").textContent = lines.join("\n");
  byId("result-details").hidden = false;
}

/** @param {Run["answer"]["rows"]} rows */
function drawRows(rows) {
  const list = byId("answer");
  list.replaceChildren();
  for (const { label, lines: [first, ...details], fine } of rows) {
    if (label === "not judged" && fine) continue;
    const isUnknown = label === "not judged" || first.startsWith("not measured");
    add(list, "dt", { class: fine ? "good" : isUnknown ? "warn" : "bad" }, label);
    const item = add(list, "dd");
    add(item, isUnknown ? "span" : "b", {}, withLabTimes(first));
    item.append(...details.map((line) => ` · ${withLabTimes(line)}`));
  }
}

/**
 * The figures of the answer that are not zero, in a few words each.
 * @param {Run} run
 * @param {string} reason for the verdict, which follows them and may give the lost writes itself
 */
function costsOf({ answer: { down_ms: down, still_down: isStillDown, requests, lost_writes: lost, rows } }, reason) {
  const has = (/** @type {string} */ label) => rows.some((row) => row.label === label && !row.fine);
  return [
    down && `down for ${(down / 1000).toLocaleString("en", { maximumSignificantDigits: 3 })} s${isStillDown ? ", and still down" : ""}`,
    has("no writes") && "a time without writes",
    requests?.not_served && `${counted(requests.not_served, "request")} not served`,
    lost && !` ${reason}`.includes(` ${counted(lost, "acknowledged write")}`) && `${counted(lost, "acknowledged write")} lost`,
    has("evicted") && "keys were evicted",
    has("failed") && "an operation failed",
    has("weaknesses") && "a known weakness of real servers",
    has("not judged") && "not all was judged",
  ].filter(Boolean);
}
