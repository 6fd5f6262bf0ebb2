import { FACTORY, POOL_CREATED, SENDER, SWAP, TOKEN, TRANSFER } from "./chain.ts"

const config = { chain_id: 31_337, urls: ["env:NODE"], confirmations: 0, start: 3, poll_interval_ms: 20 }
const transfers = { kind: "event", address: TOKEN, event: TRANSFER }
const pools = { factory: { address: FACTORY, event: POOL_CREATED, param: "pool", start: 1 } }
const retry = (maxAttempts: number) => ({ maxAttempts, initialBackoffMs: 10, maxBackoffMs: 50 })
const predicate = "block.number == 7"

const monitor = (id: string, selector: object, sinks: ReadonlyArray<string>, rest: object = {}) => ({
  id,
  network: "main",
  selector,
  sinks,
  ...rest,
})
const webhook = (id: string, rest: object = {}) => ({
  id,
  module: "webhook",
  config: { url_secret: `env:${id}` },
  ...rest,
})

/** The sinks of the monitor `transfers`, named after what happens to them while the database is written. */
export const TRANSFER_SINKS = ["healthy", "paused", "down", "stalled", "refusing", "flaky"]

/** The definitions in the recorded databases. */
export const resources = {
  networks: [
    { id: "main", module: "evm-rpc", config },
    { id: "side", module: "evm-rpc", config: { ...config, audit: "receipts" }, journalDepth: 500 },
  ],
  monitors: [
    monitor("transfers", transfers, TRANSFER_SINKS, { predicate: "args.value > 0" }),
    monitor("deposits", transfers, ["actions"]),
    monitor("swaps", { kind: "event", address: pools, event: SWAP }, ["swaps"]),
    monitor("threshold", transfers, ["threshold"], {
      gate: { type: "threshold", count: 4, windowMs: 60_000, by: "args.to" },
    }),
    monitor("once", transfers, ["once"], { gate: { type: "max_once", windowMs: 6_500 } }),
    monitor(
      "calls",
      { kind: "call", address: TOKEN, function: "function transfer(address to, uint256 value)" },
      ["kinds"],
      { predicate },
    ),
    monitor("transactions", { kind: "transaction", from: [SENDER] }, ["kinds"], { predicate }),
    monitor("blocks", { kind: "block" }, ["kinds"], { predicate }),
    monitor("disabled", transfers, ["unused"], { enabled: false }),
    monitor("side-transfers", transfers, ["side"], { network: "side" }),
  ],
  sinks: [
    ...["healthy", "refusing", "swaps", "threshold", "once", "kinds", "side"].map((id) => webhook(id)),
    webhook("paused", { buffer: "DURABLE" }),
    webhook("down", { buffer: "DURABLE", retry: retry(100_000) }),
    webhook("stalled", { retry: retry(100_000) }),
    webhook("flaky", { retry: retry(2) }),
    webhook("unused", { throttle: { maxDeliveries: 5 }, aggregate: { maxBatch: 7 }, concurrency: 3 }),
  ],
}
