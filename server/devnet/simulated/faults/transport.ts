import type { NodeFault, Refusal } from "../fault.ts"

const always = (name: string, says: string, refusal: Refusal): NodeFault => ({ name, says, respond: () => refusal })

/**
 * A node that returns a page of HTML with status 200.
 * Response: Another node is tried.
 */
export const html = (): NodeFault =>
  always("html", "returns a page of HTML with status 200", { http: { status: 200, body: "<html>hello</html>" } })

/**
 * A node that returns an empty body with status 200.
 * Response: Another node is tried.
 */
export const empty = (): NodeFault =>
  always("empty", "returns nothing with status 200", { http: { status: 200, body: "" } })

/**
 * A node that returns JSON which is nested 10,000 levels deep.
 * Response: Another node is tried.
 */
export const deepJson = (): NodeFault =>
  always("deep-json", "returns JSON that is nested 10,000 levels deep", {
    http: { status: 200, body: `{"error":${"[".repeat(10_000)}${"]".repeat(10_000)}}` },
  })

/**
 * A node that returns status 502.
 * Response: Another node is tried.
 */
export const badGateway = (): NodeFault =>
  always("bad-gateway", "returns 502", { http: { status: 502, body: "<html>502 Bad Gateway</html>" } })

export const drops = (): NodeFault => always("drops", "closes connections without an answer", "drop")

export const hangs = (): NodeFault => always("hangs", "never answers", "hang")

export const slow = (delayMs: number): NodeFault => ({
  name: "slow",
  says: `takes ${delayMs} ms for each answer`,
  delayMs,
})

/**
 * A node that returns only the first half of its JSON.
 * Response: Another node is tried.
 */
export const cutBodies = (): NodeFault => ({
  name: "cut-bodies",
  says: "returns half of its JSON",
  respond: (_, body) => ({ http: { status: 200, body: body.slice(0, body.length >> 1) } }),
})

/**
 * Fails the second call of each batch. Single calls succeed.
 * Response: Each call is checked separately and needs its own id. A result with an error counts as an error.
 */
export const errorInBatch = (): NodeFault => ({
  name: "error-in-batch",
  says: "returns an error for one call of each batch",
  items: (items) =>
    items.map((item, i) =>
      i === 1 ? { jsonrpc: "2.0", id: item.id, error: { code: -32603, message: "internal error" } } : item,
    ),
})

/**
 * A node that leaves the last answer out of each batch.
 * Response: Each call is checked separately and needs its own id. A result with an error counts as an error.
 */
export const missingInBatch = (): NodeFault => ({
  name: "missing-in-batch",
  says: "leaves one answer out of each batch",
  items: (items) => (items.length > 1 ? items.slice(0, -1) : items),
})

/**
 * A node that returns both an empty result and an error.
 * Response: Each call is checked separately and needs its own id. A result with an error counts as an error.
 */
export const resultAndError = (): NodeFault => ({
  name: "result-and-error",
  says: "returns both an empty result and an error",
  items: (items) => items.map((item) => ({ ...item, result: [], error: { code: -32603, message: "internal error" } })),
})

/**
 * A node that responds with unknown ids.
 * Response: Each call is checked separately and needs its own id. A result with an error counts as an error.
 */
export const wrongIds = (): NodeFault => ({
  name: "wrong-ids",
  says: "responds with unknown ids",
  items: (items) => items.map((item) => ({ ...item, id: 987_654_321 })),
})

export const nullResults = (): NodeFault => ({
  name: "null-results",
  says: "returns null where logs should be",
  answer: ({ method }, _, given) => (method === "eth_getLogs" ? { result: null } : given()),
})

export const internalErrors = (): NodeFault => ({
  name: "internal-errors",
  says: "answers every call with an internal error",
  answer: () => ({ error: { code: -32603, message: "internal error" } }),
})

/**
 * A node that refuses batches.
 * Response: Calls are sent individually.
 */
export const noBatches = (): NodeFault => ({
  name: "no-batches",
  says: "refuses batches",
  respond: (calls) =>
    calls.length === 1
      ? undefined
      : {
          http: {
            status: 200,
            body: '{"jsonrpc":"2.0","id":null,"error":{"code":-32600,"message":"batches are not supported"}}',
          },
        },
})

/**
 * A node that does not know one method.
 * Response: The source uses an equivalent method or another node.
 */
export const lacksMethod = (lacking: string): NodeFault => ({
  name: "lacks-method",
  says: `does not know ${lacking}`,
  answer: ({ method }, _, given) =>
    method === lacking
      ? { error: { code: -32601, message: `the method ${method} does not exist/is not available` } }
      : given(),
})
