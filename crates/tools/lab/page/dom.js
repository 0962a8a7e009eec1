// Small helpers for elements.

/**
 * The element with this id.
 * @param {string} id
 * @returns {HTMLElement}
 */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`the page has no #${id}`);
  return element;
}

/**
 * Adds an element to its parent. Text is always text, never markup.
 * @param {Element} parent
 * @param {string} name
 * @param {Record<string, string | number | boolean | null | undefined>} [attributes] those that are null or false are left out
 * @param {string} [text]
 * @returns {HTMLElement}
 */
export function add(parent, name, attributes = {}, text) {
  const inSvg = name === "svg" || (parent.namespaceURI ?? "").endsWith("svg");
  const element = inSvg ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (value !== null && value !== undefined && value !== false) element.setAttribute(key, value === true ? "" : String(value));
  }
  if (text !== undefined) element.textContent = text;
  parent.append(element);
  return /** @type {HTMLElement} */ (element);
}

/**
 * A button with its action.
 * @param {Element} parent
 * @param {string} text
 * @param {() => void} action
 * @param {Record<string, string | number | boolean | null | undefined>} [attributes]
 */
export function addButton(parent, text, action, attributes = {}) {
  const button = add(parent, "button", { type: "button", ...attributes }, text);
  button.addEventListener("click", action);
  return button;
}

/**
 * Virtual time as rcsim writes it: cut to milliseconds, never rounded.
 * @param {number} ms
 */
export function clock(ms) {
  return `${(Math.floor(ms + 1e-6) / 1000).toFixed(3)} s`;
}

/**
 * A length of time for people.
 * @param {number} ms
 */
export function lasting(ms) {
  return ms < 1000 ? `${Math.floor(ms + 1e-6)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/**
 * A number with its noun: "1 write", "3,510 writes".
 * @param {number} count
 * @param {string} noun
 */
export function counted(count, noun) {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
