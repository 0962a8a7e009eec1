// What a page of one file carries with it (crates/tools/lab/src/page.rs): compressed, as text that no parser of HTML stumbles over.

/**
 * Embedded data.
 * @param {string} name
 * @returns {Promise<Uint8Array<ArrayBuffer>>}
 */
export async function embedded(name) {
  const element = document.getElementById(`embedded-${name}`);
  if (!element) throw new Error(`this page does not contain "${name}"`);
  return inflated(atob(element.textContent));
}

/**
 * @param {string} binary one letter for each byte, deflated
 * @param {number} [most] the limit for the result, in bytes; past it a RangeError is thrown
 * @returns {Promise<Uint8Array<ArrayBuffer>>}
 */
export async function inflated(binary, most = Infinity) {
  const bytes = Uint8Array.from(binary, (letter) => letter.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  const reader = stream.getReader();
  const pieces = [];
  let length = 0;
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    length += read.value.length;
    if (length > most) throw new RangeError(`it exceeds the limit of ${most} bytes`);
    pieces.push(read.value);
  }
  return new Uint8Array(await new Blob(pieces).arrayBuffer());
}
