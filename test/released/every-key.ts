import { parseAbi } from "viem"
import { FACTORY, POOL_CREATED, RECIPIENT, SENDER, SWAP, TOKEN, TRANSFER } from "./chain.ts"

const FUNCTION = "function transfer(address to, uint256 value)"
const abi = parseAbi([TRANSFER, FUNCTION])
const factory = { address: [FACTORY], event: POOL_CREATED, param: "pool", args: { pool: [TOKEN] }, start: 1 }
const nodes = {
  chain_id: 31_337,
  url: "env:URL",
  urls: ["env:URL"],
  ws_url: "env:WS_URL",
  poll_interval_ms: 10,
  requests_per_second: 0.5,
}

const ofTransactions = [
  { kind: "call", address: TOKEN, function: [FUNCTION] },
  { kind: "call", address: [TOKEN], abi },
  { kind: "transaction", from: SENDER, to: [RECIPIENT], min_value: "1" },
  { kind: "transaction", creation: true },
]

const ofBlocks = [
  ...ofTransactions,
  { kind: "event", address: [TOKEN], event: TRANSFER, args: { from: SENDER, to: [RECIPIENT] } },
  { kind: "event", event: [TRANSFER, SWAP] },
  { kind: "event", abi },
  { kind: "event", address: { factory }, event: SWAP },
  { kind: "call", address: { factory }, function: FUNCTION },
  { kind: "block" },
]

const definitions = (url: string) => ({
  networks: [
    { module: "evm-mempool", config: nodes },
    { module: "evm-rpc", journal_depth: 100, config: { ...nodes, max_block_range: 5, audit: "receipts" } },
    { module: "evm-rpc", config: { ...nodes, confirmations: "safe", start: "earliest" } },
    { module: "evm-rpc", config: { ...nodes, confirmations: "finalized", start: "latest-10" } },
  ],
  monitors: [
    ...ofTransactions.map((selector) => ({ network: "networks-0", selector, sinks: [] })),
    ...ofBlocks.map((selector) => ({ network: "networks-1", selector, sinks: [] })),
    ...[
      { type: "threshold", count: 2, window_ms: 1000, by: "block.miner" },
      { type: "max_once", window_ms: 1000 },
    ].map((gate) => ({
      network: "networks-1",
      selector: { kind: "block" },
      gate,
      enabled: false,
      sinks: ["sinks-0"],
    })),
  ],
  sinks: [
    {
      module: "log",
      config: { level: "debug" },
      retry: { max_attempts: 3, initial_backoff_ms: 1, max_backoff_ms: 2 },
      throttle: { max_deliveries: 1, window_ms: 1 },
      aggregate: { window_ms: 1, max_batch: 1 },
      concurrency: 2,
      buffer: "DURABLE",
    },
    { module: "webhook", config: { url_secret: "env:URL", signing_secrets: ["env:SIGNING_SECRET"] } },
    {
      module: "webhook",
      config: { url, headers: { "x-key": "env:URL" }, timeout_ms: 1, body_template: "{{ type | tojson }}" },
    },
    { module: "script", config: { path: "script.sh", args: ["one"], timeout_ms: 1, env: { KEY: "env:URL" } } },
  ],
})

/** Seed files, by path, that use every key of the released resources, plugin configs and selectors. */
export const seedsWithEveryKey = (url: string): Record<string, object> =>
  Object.fromEntries(
    Object.entries(definitions(url)).flatMap(([kind, all]) =>
      all.map((definition, i) => [`${kind}/${i}.json`, { id: `${kind}-${i}`, ...definition }]),
    ),
  )
