// rcsim loads this into Jest and Mocha inside the simulation. It stretches their timeouts, and writes one line of JSON
// for each event to a device that only rcsim reads. It prints nothing. `report.rs` describes the events.
"use strict";

const EventEmitter = require("node:events");
const Module = require("node:module");
// Tests may replace these with mocks, so they are taken before any test is loaded.
const { openSync, writeSync } = require("node:fs");
const { inspect } = require("node:util");
const { setTimeout } = require("node:timers");
const { stringify } = JSON;
const exit = process.exit.bind(process);

const DEVICE = "/dev/rcsim/report";
/** A runner sets this variable, so that a runner which one of its tests starts is left alone. */
const OUTER_RUNNER = "RCSIM_TEST_RUNNER";
/** In characters. One write has to hold a whole event. */
const LONGEST_TEXT = 3000;
/** How long a stopped runner may take to exit by itself, and how long if its teardown is still at work. */
const GRACE_MS = 1000;
const TEARDOWN_GRACE_MS = 30000;
/** Node.js fires a longer timer at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/**
 * @typedef {{ file: string | undefined, names: string[] }} Address
 * @typedef {{ stopsAtFailure: boolean, extraMs: number }} Settings
 */

/** Writes the events of one runner, and ends it after a failed test. */
class Report {
  /**
   * @param {"jest" | "mocha"} runner
   * @param {Settings} settings
   */
  constructor(runner, { stopsAtFailure, extraMs }) {
    this.device = openSync(DEVICE, "w");
    this.stopsAtFailure = stopsAtFailure;
    this.extraMs = extraMs;
    this.hasFailed = false;
    this.isStopped = false;
    this.hasTeardownTimedOut = false;
    process.env[OUTER_RUNNER] = runner;
    this.write({ event: "started", runner, stretches: extraMs > 0 });
  }

  /**
   * A timeout that lets a test outlive an outage. 0 stands for none.
   *
   * @param {number} ms
   */
  stretched(ms) {
    return ms > 0 ? Math.min(ms + this.extraMs, LONGEST_TIMER_MS) : ms;
  }

  /**
   * The outage is over once a stretched timeout has passed. Many more of them would look like a hang.
   *
   * @param {boolean} isTeardown
   */
  noteTimeout(isTeardown) {
    this.extraMs = 0;
    this.hasTeardownTimedOut ||= isTeardown;
  }

  /** A runner that does not exit after this is kept alive only by what a failed test has left open. */
  end() {
    if (this.hasFailed && !this.hasTeardownTimedOut) {
      this.write({ event: "ended" });
    }
  }

  /** @param {object} event */
  write(event) {
    try {
      writeSync(this.device, `${stringify(event, wellFormed)}\n`);
    } catch {
      // A test has closed the descriptor. Without further events, rcsim lets the run continue to its end.
    }
  }

  /** @param {Address} address */
  pass(address) {
    if (!this.hasFailed) {
      this.write({ event: "passed", ...address });
    }
  }

  /**
   * @param {Address} address
   * @param {any} error Anything that can be thrown.
   * @param {any} [origin] An error whose stack leads to the test, for one that has no stack.
   */
  fail(address, error, origin) {
    this.hasFailed = true;
    try {
      this.write({ event: "failed", ...address, ...describeError(error, origin) });
    } catch {
      this.write({ event: "failed", ...address, message: "an error that cannot be read" });
    }
  }

  /** Returns whether the next test is to be skipped. */
  stopIfFailed() {
    if (this.hasFailed && this.stopsAtFailure && !this.isStopped) {
      this.isStopped = true;
      this.write({ event: "stopped" });
    }
    return this.isStopped;
  }

  /** The skipped tests and hooks may be those that close the clients, so a stopped runner need not exit by itself. */
  exitSoon() {
    const end = () => {
      if (this.hasTeardownTimedOut) {
        this.write({ event: "stuck" });
      }
      exit(1);
    };
    setTimeout(end, this.hasTeardownTimedOut ? TEARDOWN_GRACE_MS : GRACE_MS).unref();
  }
}

/**
 * @param {any} error
 * @param {any} origin
 */
function describeError(error, origin) {
  const hasMessage = typeof error?.message === "string";
  // Jest throws a text when a test times out.
  const thrown = () => `thrown: ${typeof error === "string" ? `"${error}"` : show(error)}`;
  const stack = String(error?.stack ?? origin?.stack ?? "");
  const frames = stack.split("\n").filter((line) => /^\s+at /.test(line));
  return {
    class: hasMessage ? error.name : undefined,
    code: typeof error?.code === "string" ? error.code : undefined,
    message: (hasMessage ? error.message : thrown()).slice(0, LONGEST_TEXT),
    frames: frames.join("\n").slice(0, LONGEST_TEXT),
    isMatcher: Boolean(error?.matcherResult),
    ...comparedValues(error),
  };
}

/**
 * The values of a check for equality. Those of other checks, such as "not equal" or "above", would mislead.
 *
 * @param {any} error
 */
function comparedValues(error) {
  const result = error?.matcherResult ?? error;
  const check = String(error?.matcherResult?.name ?? error?.operator);
  if (!/^(toBe|to(Strict)?Equal|(deep)?(strict)?equal|===?)$/i.test(check) || result.pass === true) {
    return {};
  }
  return { expected: show(result.expected), actual: show(result.actual) };
}

/**
 * Half of a surrogate pair, as a shortened text can have, is not valid in UTF-8.
 *
 * @param {string} _key
 * @param {unknown} value
 */
function wellFormed(_key, value) {
  return typeof value === "string" ? value.replace(/\p{Surrogate}/gu, "\ufffd") : value;
}

/** @param {unknown} value */
function show(value) {
  return inspect(value, { breakLength: Infinity, compact: true, depth: 3 }).slice(0, LONGEST_TEXT);
}

/** Follows one test file through the events that Jest sends to its environment. */
class JestFile {
  /**
   * @param {Report} report
   * @param {string} path
   * @param {any} environment
   */
  constructor(report, path, environment) {
    this.report = report;
    this.path = path;
    this.environment = environment;
    /** @type {any[]} The tests that have run, in their order. */
    this.tests = [];
    /** @type {any} The test whose result waits for the end of its teardown. */
    this.ended = undefined;
    /** @type {Map<object, number>} How many errors of each test, and of the file, have been reported. */
    this.reported = new Map();
    /** @type {Map<object, number | undefined>} The timeout that each test and hook has asked for. */
    this.ownTimeouts = new Map();
  }

  /**
   * @param {any} event
   * @param {any} state
   */
  handle(event, state) {
    if (event.name === "add_test" && event.concurrent) {
      this.report.write({ event: "concurrent" });
    } else if (event.name === "hook_start" || event.name === "test_fn_start") {
      this.stretch(event.hook ?? event.test, state);
    } else if (typeof event.error === "string" && event.error.startsWith("Exceeded timeout")) {
      this.report.noteTimeout(Boolean(event.hook?.type.startsWith("after")));
    } else if (event.name === "test_done") {
      this.ended = event.test;
      this.tests.push(event.test);
    }
    // Jest forgets the errors of a test when it tries that again.
    const mayRetry = this.environment.global[Symbol.for("RETRY_TIMES")] > 0 || state.describeRetryOptions?.size > 0;
    if (event.name === "run_finish") {
      this.reportErrors(this.tests, state);
    } else if (!mayRetry) {
      const hasRun = ["test_fn_failure", "hook_failure", "error"].includes(event.name);
      this.reportErrors([this.ended, hasRun && (event.test ?? state.currentlyRunningTest)], state);
    }
    if (event.name === "test_start" || event.name === "run_describe_start") {
      this.passEnded();
      if (this.report.stopIfFailed()) {
        (event.test ?? event.describeBlock).mode = "skip";
      }
    }
  }

  /**
   * @param {any} runnable A test or a hook, which may run several times.
   * @param {any} state
   */
  stretch(runnable, state) {
    if (!this.ownTimeouts.has(runnable)) {
      this.ownTimeouts.set(runnable, runnable.timeout);
    }
    runnable.timeout = this.report.stretched(Number(this.ownTimeouts.get(runnable) || state.testTimeout));
  }

  /**
   * @param {any[]} tests
   * @param {any} state
   */
  reportErrors(tests, state) {
    for (const test of tests.filter(Boolean)) {
      this.reportNew(test, test.errors);
    }
    // An `afterAll` may fail only because tests were skipped.
    if (!this.report.isStopped) {
      this.reportNew(state.rootDescribeBlock, state.unhandledErrors);
    }
  }

  /**
   * @param {any} owner
   * @param {any[]} errors
   */
  reportNew(owner, errors) {
    for (const entry of errors.slice(this.reported.get(owner) ?? 0)) {
      const [error, origin] = Array.isArray(entry) ? entry : [entry];
      this.report.fail(this.addressOf(owner), error, origin);
    }
    this.reported.set(owner, errors.length);
  }

  passEnded() {
    if (this.ended?.errors.length === 0) {
      this.report.pass(this.addressOf(this.ended));
    }
    this.ended = undefined;
  }

  /**
   * @param {any} test
   * @returns {Address}
   */
  addressOf(test) {
    const names = [];
    for (let part = test; part.parent; part = part.parent) {
      names.unshift(String(part.name));
    }
    return { file: this.path, names };
  }
}

/**
 * Wraps the function with which Jest runs one file.
 *
 * @param {(...parts: any[]) => Promise<any>} runFile
 * @param {() => Report} findReport
 */
function followingJest(runFile, findReport) {
  return async (/** @type {any[]} */ ...parts) => {
    const [, , environment, , path] = parts;
    const report = findReport();
    if (report.stopIfFailed()) {
      process.exitCode = 1;
      report.exitSoon();
      return new Promise(() => {});
    }
    const file = new JestFile(report, path, environment);
    const ownHandler = environment.handleTestEvent;
    environment.handleTestEvent = (/** @type {any} */ event, /** @type {any} */ state) => {
      file.handle(event, state);
      return ownHandler?.call(environment, event, state);
    };
    const result = await runFile(...parts);
    report.hasFailed ||= result.numFailingTests > 0 || Boolean(result.testExecError);
    file.passEnded();
    report.end();
    if (report.isStopped) {
      report.exitSoon();
    }
    return result;
  };
}

/**
 * A reporter would have to replace the list in the user's configuration, and would hear of no hook.
 *
 * @param {Settings} settings
 */
function awaitJest(settings) {
  /** @type {Report | undefined} */
  let report;
  const findReport = () => (report ??= new Report("jest", settings));
  const load = Module.prototype.require;
  Module.prototype.require = function (/** @type {string} */ name) {
    const loaded = load.call(this, name);
    // A runner of the user's own that builds on this one is left alone.
    if (!/\/jest-circus\/(build\/)?runner\.js$/.test(name) || !this?.filename?.includes("/jest-util/")) {
      return loaded;
    }
    return { __esModule: true, default: followingJest(loaded.default ?? loaded, findReport) };
  };
}

/**
 * @param {any} runnable A test or a hook.
 * @returns {Address}
 */
function addressInMocha(runnable) {
  const names = [];
  for (let part = runnable; part && !part.root; part = part.parent) {
    names.unshift(String(part.title));
  }
  return { file: runnable.file ?? runnable.parent?.file, names: names.filter(Boolean) };
}

/**
 * A test can set its timeout while it runs, so Mocha gets the longer one whenever it asks.
 *
 * @param {any} runnable A test or a hook. Both have their timeout from the same base class.
 * @param {Report} report
 */
function stretchInMocha(runnable, report) {
  let base = Object.getPrototypeOf(runnable);
  while (!Object.hasOwn(base, "timeout")) {
    base = Object.getPrototypeOf(base);
  }
  const own = base.timeout;
  base.timeout = function (/** @type {any[]} */ ...parts) {
    return parts.length > 0 ? own.apply(this, parts) : report.stretched(own.call(this));
  };
}

/**
 * @param {any} runner
 * @param {Report} report
 */
function followMocha(runner, report) {
  /** @type {any} The test whose result waits for the end of its teardown. */
  let ended;
  let begun = 0;
  const passEnded = () => {
    if (ended) {
      report.pass(addressInMocha(ended));
    }
    ended = undefined;
  };
  let isStretched = false;
  for (const start of ["hook", "test"]) {
    runner.on(start, (/** @type {any} */ runnable) => {
      if (!isStretched) {
        isStretched = true;
        stretchInMocha(runnable, report);
      }
    });
  }
  runner.on("suite", passEnded);
  runner.on("test", (/** @type {any} */ test) => {
    passEnded();
    begun += test.currentRetry() === 0 ? 1 : 0;
  });
  runner.on("pending", (/** @type {any} */ test) => (begun += test === runner.test ? 0 : 1));
  runner.on("pass", (/** @type {any} */ test) => (ended = test));
  // Mocha's own reporters turn the compared values into texts.
  runner.prependListener("fail", (/** @type {any} */ runnable, /** @type {any} */ error) => {
    const isHook = runnable.type === "hook";
    if (/^timeout of \d+ms exceeded/i.test(error?.message)) {
      report.noteTimeout(isHook && runnable.title.startsWith('"after'));
    }
    // An `after` hook may fail only because tests were skipped.
    if (!(report.isStopped && isHook && runnable.title.startsWith('"after all"'))) {
      report.fail(addressInMocha(runnable), error);
    }
    if (begun < runner.total && report.stopIfFailed()) {
      runner.abort();
    }
  });
  runner.on("end", () => report.end());
  runner.on("end", () => (report.isStopped ? report.exitSoon() : passEnded()));
}

/**
 * Mocha has room for only one reporter, and recent releases are ES modules, which cannot be wrapped. So its runner is
 * recognised by its first event.
 *
 * @param {Settings} settings
 */
function awaitMocha(settings) {
  const prototype = /** @type {any} */ (EventEmitter.prototype);
  const emit = prototype.emit;
  let isFound = false;
  prototype.emit = function emitOrFindRunner(/** @type {any[]} */ ...parts) {
    if (!isFound && parts[0] === "start" && typeof this?.runSuite === "function" && this.suite?.root) {
      isFound = true;
      if (prototype.emit === emitOrFindRunner) {
        prototype.emit = emit;
      }
      if (!this.isParallelMode?.()) {
        followMocha(this, new Report("mocha", settings));
      }
    }
    return emit.apply(this, parts);
  };
}

/**
 * rcsim appends the call of this function to the file.
 *
 * @param {Settings} settings
 */
module.exports.install = (settings) => {
  // The tests of workers run side by side, and a worker that exits is started again.
  if (process.env.JEST_WORKER_ID || process.env.MOCHA_WORKER_ID || process.env[OUTER_RUNNER]) {
    return;
  }
  awaitJest(settings);
  if (process.argv.some((word) => word.includes("mocha"))) {
    awaitMocha(settings);
  }
};
