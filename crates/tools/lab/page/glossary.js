// Explains the words of Redis Cluster where they appear. The explanations are those of `rcsim learn`
// (crates/tools/lab/src/lesson/glossary.rs).

/** Each explanation with the words that it is for. @type {[string[], string][]} */
let glossary = [];
/** Finds these words in a text. */
let anyWord = /$^/g;

/** @param {typeof glossary} entries */
export function useGlossary(entries) {
  glossary = entries;
  // Of two words that begin alike, the longer one is meant: "config epoch", not "epoch".
  const words = entries.flatMap(([words]) => words).sort((a, b) => b.length - a.length);
  if (words.length) anyWord = new RegExp(`(?<!\\w)(?:${words.join("|")})(?!\\w)`, "g");
}

/**
 * The explanations of the words in a text, in the order in which they appear in it.
 * @param {string} text
 * @returns {string[]}
 */
export function explanationsFor(text) {
  const found = [...text.matchAll(anyWord)].map(([word]) => glossary.find(([words]) => words.includes(word))?.[1] ?? "");
  return [...new Set(found)];
}

/**
 * The first sentence of the explanation of the last such word in a text: what an event is about comes last in it.
 * @param {string} text
 */
export function shortExplanationFor(text) {
  return explanationsFor(text).at(-1)?.split(/(?<=\.) /)[0] ?? "";
}
