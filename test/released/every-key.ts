import { parseAbi } from "viem"
import { FACTORY, POOL_CREATED, RECIPIENT, SENDER, SWAP, TOKEN, TOTAL_ASSETS, TRANSFER } from "./chain.ts"
import { confirmationSeeds } from "./confirmations/every-key.ts"
import { governedSeeds } from "./governed/every-key.ts"
import { onCallSeeds } from "./on-call/every-key.ts"
import { plannedSeeds } from "./planned/every-key.ts"
import { isSince, type Release } from "./releases.ts"
import { triageSeeds } from "./triage/every-key.ts"
import { watchSeeds } from "./watches/every-key.ts"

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

const list = { list: "addresses" }
const assets = { address: "$key", function: "function assetsOf(address owner) view returns (uint256)", args: ["$key"] }
const reads = {
  call: { address: TOKEN, function: TOTAL_ASSETS },
  coin: { balance: SENDER },
  slot: { storage: TOKEN, slot: "0x1", type: "address" },
}
const transfers = { kind: "event", address: TOKEN, event: TRANSFER }
const include = ["transaction", "token"]

const laterSelectors = [
  { ...transfers, address: list, args: { to: list }, include, reads: { left: { balance: "$args.from" } } },
  { kind: "event", event: SWAP, address: { factory: { ...factory, address: list, args: { pool: list } } } },
  { kind: "call", address: list, function: FUNCTION, depth: "any", delegate: true, include, reads },
  { kind: "transaction", from: list, to: list, include },
  { kind: "native_transfer", depth: "any", from: SENDER, to: list, min_value: 1, include },
  { kind: "native_transfer", depth: "transaction" },
  { kind: "state", every: "1d", reads },
  ...[list, { factory }, [{ key: TOKEN, column: SENDER }]].map((each) => ({
    kind: "state",
    every: 5,
    each,
    reads: { assets },
  })),
]

const laterGates = [
  { type: "sum", of: "args.value", above: "100", window: "1h", by: "args.from" },
  { type: "edge", resolves: "args.value > 2", by: "args.from" },
  { type: "absence", window: "60s", by: "args.from", keys: list },
  { type: "absence", window: "60s", opens: "args.value == 1" },
]

const fields = Object.fromEntries(
  ["int", "double", "bool", "string", "bytes", "address", "list"].map((type) => [`a_${type}`, type]),
)

/** Seed files with the keys and formats that b9a265bb added. */
const laterSeeds = (url: string) => ({
  "lists/addresses.json": { id: "addresses", values: [SENDER] },
  "lists/lines.txt": `# a comment\n${SENDER}\n\n`,
  "lists/cells.csv": `address,\n"${SENDER}",\n`,
  "networks/later.json": [
    {
      id: "moved",
      module: "evm-rpc",
      config: { ...nodes, start: { primary: 1, secondary: 0, hash: `0x${"1".repeat(64)}` } },
    },
    {
      id: "web",
      module: "http-json",
      config: { url, headers: { "x-key": "env:URL" }, every: "1m", items: "", id: "data.id", next: "links.next" },
    },
  ],
  "monitors/later.json": [
    ...laterSelectors.map((selector) => ({ selector })),
    ...laterGates.map((gate) => ({ selector: transfers, predicate: "args.to in list('lines')", gate })),
    { network: "web", selector: { fields: { ...fields, owners: { type: "address", path: "owners.*.address" } } } },
  ].map((monitor, i) => Object.assign({ id: `later-${i}`, network: "networks-1", sinks: [] }, monitor)),
  "monitors/documents.yaml": `
id: first
network: networks-1
sinks: []
selector: { <<: &kind { kind: transaction }, to: ${RECIPIENT}, min_value: 32000000000000000000 }
---
{ id: second, network: networks-1, sinks: [], selector: { kind: block } }`,
  "sinks/comments.jsonc": `{ "id": "comments", /* a comment */ "module": "log", "config": {}, }`,
  "sinks/later.json": {
    id: "later",
    module: "webhook",
    config: { url, body_secrets: { key: "env:URL" }, body_template: "{{ secrets.key | tojson }}" },
    resets: true,
  },
})

/** Seed files, by path, that use every key of a release's resources, plugin configs and selectors. */
export const seedsWithEveryKey = (release: Release, url: string): Record<string, unknown> => ({
  ...Object.fromEntries(
    Object.entries(definitions(url)).flatMap(([kind, all]) =>
      all.map((definition, i) => [`${kind}/${i}.json`, { id: `${kind}-${i}`, ...definition }]),
    ),
  ),
  ...(isSince(release, "b9a265bb") && laterSeeds(url)),
  ...(isSince(release, "c8cbbf5") && onCallSeeds(url)),
  ...(isSince(release, "0.4.0") && triageSeeds(url)),
  ...(isSince(release, "0.5.0") && watchSeeds),
  ...(isSince(release, "0.6.0") && { ...confirmationSeeds, ...governedSeeds(url) }),
  ...(isSince(release, "0.7.0") && plannedSeeds(url)),
})
