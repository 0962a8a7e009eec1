// A run as text: what decides it, the moment and the view, packed into the fragment of the address. Nothing of it goes to a
// server.

import { inflated } from "lab/embedded.js";

/** @typedef {import("./types.js").Json} Json */

/** The most bytes in an unpacked link: twice the largest request that the lab answers. */
const LONGEST = 2 * 1024 * 1024;

/**
 * @param {Json} value
 * @returns {Promise<string>}
 */
export async function packed(value) {
  const stream = new Blob([JSON.stringify(value)]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return btoa(text).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/**
 * @param {string} text
 * @returns {Promise<Json>}
 */
export async function unpacked(text) {
  const bytes = await inflated(atob(text.replaceAll("-", "+").replaceAll("_", "/")), LONGEST);
  return JSON.parse(new TextDecoder().decode(bytes));
}
