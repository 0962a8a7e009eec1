// Starts a page of one file (crates/tools/lab/src/page.rs). Its modules are in it, compressed; an import map names them for each
// other, and has to be there before the first one is loaded.

/** @param {string} type @param {string} text */
function addScript(type, text) {
  document.head.append(Object.assign(document.createElement("script"), { type, textContent: text }));
}

async function start() {
  const bytes = Uint8Array.from(atob(document.getElementById("embedded-modules")?.textContent ?? ""), (letter) => letter.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  /** @type {Record<string, string>} */
  const modules = await new Response(stream).json();
  const urls = Object.entries(modules).map(([name, text]) => [`lab/${name}`, `data:text/javascript,${encodeURIComponent(text)}`]);
  addScript("importmap", JSON.stringify({ imports: Object.fromEntries(urls) }));
  addScript("module", 'import "lab/main.js";');
}

start().catch((error) => document.body.prepend(`This page needs a browser of 2023 or later: ${error}`));
