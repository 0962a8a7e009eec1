// The engine of the page that needs no server: `cargo xtask lab` puts it in the place of lab/engine.js. The simulator is
// WebAssembly (crates/tools/lab-wasm) and runs in a worker, so the page never freezes.

import { embedded } from "lab/embedded.js";

/** @typedef {import("../types.js").Json} Json */
/** @typedef {{ request: Record<string, Json>, resolve: (answer: string) => void, reject: (error: Error) => void }} Question */

/** An answer may take this long, in ms. */
const LONGEST = 30_000;

/** The simulator, compiled once for all workers, and the address of their script. */
const program = Promise.all([
  embedded("lab.wasm").then((bytes) => WebAssembly.compile(bytes)),
  embedded("worker.js").then((script) => URL.createObjectURL(new Blob([script], { type: "text/javascript" }))),
]);

/** What the worker has to answer after the current question. @type {Question[]} */
let waiting = [];
/** @type {Question | null} */
let current = null;
/** @type {Worker | null} */
let worker = null;
let timer = 0;

/**
 * Asks the engine. A new run breaks off an older one that is not finished: the page shows only the new one. The promise of the
 * old one stays open for ever.
 * @param {Record<string, Json>} request
 * @returns {Promise<Json>}
 */
export async function ask(request) {
  const [module, script] = await program;
  const text = await new Promise((resolve, reject) => {
    const question = { request, resolve, reject };
    if (request.ask === "run") {
      waiting = [question, ...waiting.filter((other) => other.request.ask !== "run")];
      if (current?.request.ask === "run") stop();
    } else {
      waiting.push(question);
    }
    next(module, script);
  });
  const answer = JSON.parse(text);
  if (answer.error) throw new Error(answer.error);
  return answer;
}

/**
 * Gives the worker its next question, unless it still has one.
 * @param {WebAssembly.Module} module
 * @param {string} script
 */
function next(module, script) {
  const question = current ? undefined : waiting.shift();
  if (!question) return;
  current = question;
  if (!worker) {
    worker = new Worker(script);
    worker.postMessage(module);
  }
  const fail = (/** @type {string} */ reason) => {
    stop();
    question.reject(new Error(reason));
    next(module, script);
  };
  worker.onmessage = ({ data: { answer, failure } }) => {
    if (failure) return fail(`this is a bug in rcsim, not in your scenario: ${failure}`);
    clearTimeout(timer);
    current = null;
    question.resolve(answer);
    next(module, script);
  };
  worker.onerror = ({ message }) => fail(`the browser could not start the simulator: ${message}`);
  timer = window.setTimeout(() => fail("this run takes too long for the lab: use fewer nodes or a shorter run"), LONGEST);
  worker.postMessage(JSON.stringify(question.request));
}

/** Ends the worker, whatever it does. */
function stop() {
  clearTimeout(timer);
  worker?.terminate();
  worker = null;
  current = null;
}
