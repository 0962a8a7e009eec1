// The notes beside the nodes. Nodes of which the same is said share one label.

/** @typedef {import("./node-figure.js").Note} Note */

/**
 * @typedef {object} Label
 * @property {number[]} places the nodes that it is about
 * @property {string[]} lines with their names
 * @property {string} [bare] the text without the name, for a position right beside its node
 * @property {string} mark
 */

/** The most names in a label. */
const NAMED = 5;
/** In a larger cluster the nodes are so close that a label needs the name of its node. */
const FEW_NODES = 12;
const NUMBER = /\d+/;

/**
 * Notes that differ only in their first number are the same: the label has the range of these numbers.
 * @param {Note[]} notes by place
 * @param {string[]} names
 * @param {import("./sides.js").Side[]} sides no label joins nodes on different sides of a wall
 * @returns {Label[]}
 */
export function labelsOf(notes, names, sides) {
  /** @type {Map<string, number[]>} */
  const groups = new Map();
  notes.forEach(({ text }, place) => {
    const key = `${sides.findIndex((side) => side.places.includes(place))} ${text.replace(NUMBER, "#")}`;
    if (text) groups.set(key, [...(groups.get(key) ?? []), place]);
  });
  return [...groups.values()].flatMap((places) => {
    const { text, mark, isPersonal } = notes[places[0]];
    if (isPersonal || places.length === 1) return places.map((place) => ({ places: [place], lines: [`${names[place]}: ${notes[place].text}`], bare: names.length > FEW_NODES ? undefined : notes[place].text, mark }));
    const numbers = places.map((place) => Number(NUMBER.exec(notes[place].text)?.[0]));
    const [least, most] = [Math.min(...numbers), Math.max(...numbers)];
    const who = places.length > NAMED ? `${places.slice(0, NAMED - 2).map((place) => names[place]).join(", ")} and ${places.length - NAMED + 2} more` : places.map((place) => names[place]).join(", ");
    return [{ places, lines: [`${who}:`, least < most ? text.replace(NUMBER, `${least}–${most}`) : text], mark }];
  });
}

/**
 * A sentence as the lines of a label.
 * @param {string} text
 * @returns {string[]}
 */
export function wrapped(text) {
  return text.match(/\S.{0,23}(?=\s|$)|\S+/g) ?? [];
}
