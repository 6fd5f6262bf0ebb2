// Says when a method that keeps failing with a rate limit or an outage is checked for being refused for good.
// Only methods whose data can be read in another way are checked. For the others, waiting is all that can be done.
import type { Call, RefusalCheckOf } from "../../../shared/json-rpc/transport.ts"
import { says } from "./error-patterns.ts"

/** Unlike `eth_chainId`, this call is not free on any plan, so it fails when a quota is spent. */
const HEADER: Call = { method: "eth_getBlockByNumber", params: ["latest", false] }

/** Receipts replace refused logs. A node that is too busy for them as well has only run out of quota. */
const RECEIPTS: Call = { method: "eth_getBlockReceipts", params: ["latest"] }

/** One search for logs can keep failing while the node serves others, so the method is tried with the cheapest filter. */
const NEWEST_LOGS: Call = {
  method: "eth_getLogs",
  params: [{ address: `0x${"b1".repeat(20)}`, fromBlock: "latest", toBlock: "latest" }],
}

const AT_ONCE = { afterMs: 0, afterFailures: 1 }
const SOON = { afterMs: 20_000, afterFailures: 5 }
/** Longer than a rate limit that is counted by the minute. */
const LATE = { afterMs: 120_000, afterFailures: 5 }

const TRACES = /^(?:debug_trace|trace_)/

export const refusalCheckOf: RefusalCheckOf = (method, failure, wasServed) => {
  const usual = wasServed ? LATE : SOON
  if (method === "eth_getLogs") {
    const ifKnownWords = wasServed ? SOON : AT_ONCE
    return { ...(says(failure, "noLogs") ? ifKnownWords : usual), simplest: NEWEST_LOGS, witnesses: [HEADER, RECEIPTS] }
  }
  if (method === "eth_getBlockReceipts") return { ...usual, witnesses: [HEADER] }
  // Blocks that no node traces are skipped, so a tracer that has worked, or is merely down, is waited for.
  const mayLackTracer = TRACES.test(method) && !wasServed && failure.kind === "quota"
  return mayLackTracer ? { ...LATE, witnesses: [HEADER] } : null
}
