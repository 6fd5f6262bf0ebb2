import type { Item, NodeFault, Refusal, RpcCall } from "../fault.ts"

/** The forms in which nodes refuse a request. */
export const REFUSAL_FORMS = [
  "an error for each call",
  "errors for the excess calls",
  "an array with one error",
  "a truncated array",
  "one error object",
  "plain text",
  "a closed connection",
] as const

export interface RefusalStyle {
  readonly form: (typeof REFUSAL_FORMS)[number]
  readonly status?: number
  readonly message?: string
  readonly retryAfter?: string
}

/** Replaces the response `body`, of whose calls only the first `served` are within the limit. */
const refuse = (style: RefusalStyle, body: string, served: number): Refusal => {
  const { form, status = 200, message = "not on this plan", retryAfter } = style
  if (form === "a closed connection") return "drop"
  const written = JSON.parse(body) as Item | Array<Item>
  // The node writes a batch's answers in reverse.
  const items = Array.isArray(written) ? written.toReversed() : [written]
  const failed = (id: unknown): Item => ({ jsonrpc: "2.0", id, error: { code: -32000, message } })
  const write = (answers: ReadonlyArray<Item>) =>
    JSON.stringify(Array.isArray(written) ? answers : (answers[0] ?? null))
  const bodies = {
    "an error for each call": write(items.map(({ id }) => failed(id))),
    "errors for the excess calls": write(items.map((item, i) => (i < served ? item : failed(item.id)))),
    "an array with one error": write([failed(null)]),
    "a truncated array": write(items.slice(0, served)),
    "one error object": JSON.stringify(failed(null)),
    "plain text": message,
  }
  return {
    http: { status, body: bodies[form], headers: retryAfter === undefined ? {} : { "retry-after": retryAfter } },
  }
}

/**
 * A node that refuses batches of more than `max` calls.
 * Response: A failed call is resent alone. If that works, batches shrink, if necessary to one call. A larger one is
 * tried occasionally.
 */
export const batchLimit = (max: number, style: RefusalStyle): NodeFault => ({
  name: "batch-limit",
  says: `answers batches of more than ${max} calls with ${style.form}`,
  respond: (calls, body) => (calls.length > max ? refuse(style, body, max) : undefined),
})

/**
 * Allows `perSecond` calls in any second. With `countsRefused`, refused calls use up the limit too.
 * Response: Another node takes over, or the rejected calls are resent at the allowed rate.
 */
export const callRateLimit = (
  perSecond: number,
  style: RefusalStyle & { readonly countsRefused?: boolean },
  now: () => number = Date.now,
): NodeFault => {
  let times: Array<number> = []
  return {
    name: "call-rate-limit",
    says: `answers more than ${perSecond} calls per second with ${style.form}`,
    respond: ({ length }, body) => {
      const time = now()
      times = times.filter((earlier) => earlier > time - 1000)
      const left = Math.max(0, perSecond - times.length)
      const served = length <= left ? length : style.form === "errors for the excess calls" ? left : 0
      times.push(...Array<number>(style.countsRefused === true ? length : served).fill(time))
      return served === length ? undefined : refuse({ message: "rate limit exceeded", ...style }, body, served)
    },
  }
}

/** The number of blocks whose logs a call asks for by range; 0 for other calls. */
export const blocksOf = ({ method, params: [filter] }: RpcCall): number =>
  method === "eth_getLogs" && filter.fromBlock !== undefined ? Number(filter.toBlock) - Number(filter.fromBlock) + 1 : 0

/**
 * Fails requests with a long range, without saying that the range is the reason.
 * Response: After three failures or one timeout, the range is halved until it works. A longer one is tried occasionally.
 */
export const failsLongRanges = (max: number, style: RefusalStyle): NodeFault => ({
  name: "fails-long-ranges",
  says: `answers ranges of more than ${max} blocks with ${style.form}`,
  respond: (calls, body) => {
    const first = calls.findIndex((call) => blocksOf(call) > max)
    return first === -1 ? undefined : refuse(style, body, first)
  },
})

/**
 * A node that refuses to send a response of more than `maxBytes` bytes.
 * Response: A failed call is resent alone. If that works, batches shrink, if necessary to one call. A larger one is
 * tried occasionally.
 */
export const failsLargeResponses = (maxBytes: number, style: RefusalStyle): NodeFault => ({
  name: "fails-large-responses",
  says: `replaces responses of more than ${maxBytes} bytes by ${style.form}`,
  respond: (_, body) => (body.length > maxBytes ? refuse(style, body, 0) : undefined),
})

/**
 * Names its limit and also suggests a range, as Alchemy's free plan does.
 * Response: Later requests respect it.
 */
export const namedRangeLimit = (max: number): NodeFault => ({
  name: "named-range-limit",
  says: `names a limit of ${max} blocks and suggests a range`,
  answer: (call, _, given) => {
    if (blocksOf(call) <= max) return given()
    const from = Number(call.params[0].fromBlock)
    const range = `[0x${from.toString(16)}, 0x${(from + max - 1).toString(16)}]`
    const message = `Under the Free tier plan, you can make eth_getLogs requests with up to a ${max} block range. Based on your parameters, this block range should work: ${range}`
    return { error: { code: -32600, message } }
  },
})
