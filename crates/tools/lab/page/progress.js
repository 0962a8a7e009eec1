// What a student has done: the answers in a lesson, and the lessons and exercises that are finished.
//
// Answers last only as long as the tab, so that a teacher's rehearsal does not give them away in class.

/** @typedef {import("./types.js").Plan} Plan */

/**
 * @param {Plan} plan of a lesson
 * @returns {(number | null)[]} by step
 */
export function answersIn(plan) {
  return withStorage(() => JSON.parse(sessionStorage.getItem(answersKey(plan)) ?? "[]")) ?? [];
}

/**
 * @param {Plan} plan
 * @param {(number | null)[]} answers
 */
export function keepAnswers(plan, answers) {
  withStorage(() => sessionStorage.setItem(answersKey(plan), JSON.stringify(answers)));
}

/** @param {string} name of a built-in lesson or exercise */
export function isFinished(name) {
  return Boolean(withStorage(() => localStorage.getItem(`rcsim finished ${name}`)));
}

/** @param {string} name empty for a file of the reader's, which is in no list */
export function markFinished(name) {
  if (name) withStorage(() => localStorage.setItem(`rcsim finished ${name}`, "yes"));
}

/** @param {Plan} plan */
function answersKey({ from, scenario }) {
  return `rcsim answers ${from || JSON.stringify(scenario.lesson)}`;
}

/**
 * A page in a sandboxed frame has no storage. Its lessons work all the same, until it is reloaded.
 * @template T
 * @param {() => T} use
 * @returns {T | undefined}
 */
export function withStorage(use) {
  try {
    return use();
  } catch {
    return undefined;
  }
}
