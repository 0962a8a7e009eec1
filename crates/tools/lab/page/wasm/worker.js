// The thread of the simulator. It gets the compiled module first, then one request after the other, as JSON.

/**
 * What crates/tools/lab-wasm exports.
 * @typedef {object} Simulator
 * @property {WebAssembly.Memory} memory
 * @property {(bytes: number) => number} request
 * @property {() => void} answer
 * @property {() => number} text
 * @property {() => number} length
 */

/** @type {Simulator} */
let simulator;

self.onmessage = ({ data }) => {
  if (data instanceof WebAssembly.Module) {
    simulator = /** @type {any} */ (new WebAssembly.Instance(data).exports);
    return;
  }
  try {
    const request = new TextEncoder().encode(data);
    const at = simulator.request(request.length);
    new Uint8Array(simulator.memory.buffer, at, request.length).set(request);
    simulator.answer();
    self.postMessage({ answer: text() });
  } catch (error) {
    // A panic leaves its message; when the stack or the memory is full, there is none.
    self.postMessage({ failure: text() || String(error) });
  }
};

function text() {
  return new TextDecoder().decode(new Uint8Array(simulator.memory.buffer, simulator.text(), simulator.length()));
}
