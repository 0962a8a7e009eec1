// The way to the simulator: JSON goes out, JSON comes back.

/** @typedef {import("./types.js").Json} Json */

/**
 * Asks the engine.
 * @param {Record<string, Json>} request
 * @returns {Promise<Json>}
 */
export async function ask(request) {
  let answer;
  try {
    const response = await fetch("ask", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(request),
    });
    if (!response.ok) throw new Error(await response.text());
    answer = await response.json();
  } catch (error) {
    const reason = error instanceof TypeError ? "rcsim lab does not answer. Is it still running in its terminal?" : String(error);
    throw new Error(reason, { cause: error });
  }
  if (answer.error) throw new Error(answer.error);
  return answer;
}
