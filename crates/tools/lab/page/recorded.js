// The engine of a page that holds one run (crates/tools/lab/src/recording.rs): it answers from what is in the file.

import { embedded } from "lab/embedded.js";

/** @typedef {import("./types.js").Json} Json */
/** @typedef {import("./types.js").Packet} Packet */

/** What tells questions apart (crates/tools/lab/src/request.rs). */
const KINDS = ["finding", "event", "node", "belief", "role", "candidate", "service", "successor", "losses"];

/** @type {Promise<Json>} */
const data = embedded("run").then((bytes) => JSON.parse(new TextDecoder().decode(bytes)));

/**
 * Answers as the simulator would.
 * @param {Record<string, Json>} request
 * @returns {Promise<Json>}
 */
export async function ask(request) {
  const { start, run, packets, why } = await data;
  switch (request.ask) {
    case "start":
      return start;
    case "run":
      return run;
    case "packets":
      return { packets: packetsOf(packets?.[request.from / 1000] ?? [], request.from) };
    case "why":
      return answerTo(request, why) ?? (why.isWhole && request.belief ? trust(request) : unknown(start.recorded.live));
    default:
      throw new Error(`This page is a recording of one run. To change the run, use: ${start.recorded.live ?? start.recorded.again}`);
  }
}

/**
 * The messages of a second.
 * @param {[number, number, number, number, string][]} packets
 * @param {number} from
 * @returns {Packet[]}
 */
function packetsOf(packets, from) {
  return packets.map(([after, takes, sender, receiver, kind]) => {
    const sent = from + after / 1000;
    const due = takes < 0 ? null : sent + takes / 1000;
    return [sent, due, sender, receiver, kind, due];
  });
}

/**
 * The last answer to a question that is true at its moment.
 * @param {Record<string, Json>} question
 * @param {{ answers: Json[], steps: Json[] }} why
 * @returns {Json}
 */
function answerTo(question, why) {
  const isIt = (/** @type {Json} */ { ask, from }) => from <= question.until + 1e-3 && KINDS.every((kind) => (ask[kind] ?? null) === (question[kind] ?? null));
  const fitting = why.answers.filter(isIt);
  if (!fitting.length) return null;
  const { answer } = fitting.reduce((last, next) => (next.from >= last.from ? next : last));
  const written = (/** @type {[number, number[]]} */ [step, because]) => ({ ...why.steps[step], because });
  return { ...answer, steps: answer.steps.map(written), refused: answer.refused.map(written) };
}

/**
 * A node has never changed its mind about another one.
 * @param {Record<string, Json>} question
 */
function trust({ node, belief }) {
  return plain(`why ${node} does not think that ${belief} is down`, `No PING from ${node} to ${belief} has gone unanswered for the whole node timeout.`);
}

/** @param {string | null} live */
function unknown(live) {
  return plain("why", `This recording does not contain the answer.${live === null ? "" : ` To get it, open the run in the lab: ${live}`}`);
}

/**
 * @param {string} title
 * @param {string} remark
 */
function plain(title, remark) {
  return { title, happened: false, remarks: [remark], steps: [], refused: [] };
}
