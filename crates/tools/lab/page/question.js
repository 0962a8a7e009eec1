// A question with answers to choose from. An answer that is shown says why it is right or wrong.

import { add, addButton } from "lab/dom.js";

/** @typedef {{ asks: string, answers: { says: string, right: boolean, reply: string }[] }} Quiz */

/** Stands for an answer that was shown, not chosen. */
export const SHOWN = -1;

/**
 * @param {Element} panel
 * @param {Quiz} quiz
 * @param {{ chosen: number | null, isOpen: boolean }} state an open question keeps to itself whether the chosen answer is right
 * @param {(index: number) => void} choose
 */
export function drawQuestion(panel, quiz, { chosen, isOpen }, choose) {
  add(panel, "h3", {}, quiz.asks);
  const list = add(panel, "ol", { class: "answers" });
  quiz.answers.forEach((answer, index) => {
    const isShown = !isOpen && (chosen === index || (chosen === SHOWN && answer.right));
    const mark = answer.right ? "✓ " : "✗ ";
    const item = add(list, "li");
    const id = `reply-${index}`;
    const attributes = {
      class: isShown ? (answer.right ? "right" : "wrong") : null,
      "aria-describedby": isShown && answer.reply ? id : null,
      "aria-pressed": isOpen && chosen !== null ? String(chosen === index) : null,
    };
    addButton(item, `${isShown ? mark : ""}${answer.says}`, () => choose(index), attributes);
    if (isShown && answer.reply) add(item, "p", { id }, answer.reply);
  });
}
