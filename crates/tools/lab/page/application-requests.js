// What the user's own programs are doing at a moment, for the ring.

/** @typedef {import("./types.js").SentRequest} SentRequest */

/** A reply is overdue after this time, and a request stays on the ring for as long after its end, in ms. */
const LONG = 500;

/**
 * The request that has waited longest, if its reply is overdue.
 * @param {SentRequest[]} requests
 * @param {number} ms
 */
export function overdueAt(requests, ms) {
  return requests.find((it) => !it.mayBlock && it.from + LONG <= ms && ms < (it.to ?? Infinity));
}

/**
 * One request of each application: the reader's choice, or else an overdue one, or else the latest.
 * @param {import("./types.js").Run} run
 * @param {SentRequest | null} chosen
 * @param {number} ms
 * @returns {import("./types.js").ClientRequest[]}
 */
export function applicationRequestsAt({ applications }, chosen, ms) {
  return (applications?.names ?? []).flatMap((who) => {
    const own = applications?.requests.filter((it) => it.who === who && it.from <= ms && ms < (it.to ?? Infinity) + LONG) ?? [];
    const request = chosen?.who === who ? chosen : (overdueAt(own, ms) ?? own.at(-1));
    if (!request || request.node === null) return [];
    const { from, to, node, isError, asked, outcome } = request;
    const reply = request.isAnswered ? outcome.replace(/^\(error\) /, "") : null;
    return [{ who, sender: "client", words: asked.split(" "), from, to, hops: [{ node, reply, isError }], interest: 0 }];
  });
}
