import { POOLS, RECIPIENT, SWAP, TOKEN, TOTAL_ASSETS, TRANSFER } from "../chain.ts"

export const [FIRST_POOL, SECOND_POOL] = [...POOLS.values()]

/** Their assets differ by 2, so exactly one of them is low in every block. */
export const VAULTS = [`0x${"2".repeat(40)}`, `0x${"4".repeat(40)}`] as const

export const CONFIRMATIONS = 2

const chain = (node: string, confirmations: number) => ({
  module: "evm-rpc",
  config: { chain_id: 31_337, urls: [`env:${node}`], confirmations, start: 3, poll_interval_ms: 100 },
})
const service = (config: object) => ({ module: "http-json", config: { every: "200ms", ...config } })

const transfers = { kind: "event", address: TOKEN, event: TRANSFER }
const assetsOf = (address: string) => ({ assets: { address, function: TOTAL_ASSETS } })
const withReads = { ...transfers, reads: assetsOf("$address") }
const samples = (reads: object) => ({ kind: "state", every: 1, reads })
const vaults = { ...samples(assetsOf("$key")), each: { list: "vaults" } }
const isLow = "reads.assets % 4 < 2"
const isChanged = "size(changed) > 0"

/** Each monitor has a sink of the same id, because only the order within a monitor is fixed. */
const monitor = (id: string, network: string, selector: object, rest: object = {}) => ({
  id,
  network,
  selector,
  sinks: [id],
  ...rest,
})

const sinkOf = ({ id }: { readonly id: string }) => ({ id, module: "webhook", config: { url_secret: `env:${id}` } })

const monitors = [
  monitor("listed", "state", { kind: "event", address: { list: "pools" }, event: SWAP }),
  monitor("amounts", "state", transfers, { predicate: "args.value in list('amounts')" }),
  monitor("sum", "state", transfers, {
    gate: { type: "sum", of: "args.value", above: "16", window: "1h", by: "args.to" },
  }),
  monitor("edge", "state", vaults, { predicate: isLow, gate: { type: "edge", by: "key" } }),
  monitor("absence", "state", transfers, {
    predicate: "args.value in [3, 6, 10]",
    gate: { type: "absence", window: "1s" },
  }),
  monitor("opened", "state", transfers, {
    predicate: "args.value == 12",
    gate: { type: "absence", window: "3s", by: "args.from", opens: "args.value == 7" },
  }),
  monitor(
    "samples",
    "state",
    samples({ ...assetsOf(TOKEN), coin: { balance: RECIPIENT }, slot: { storage: TOKEN, slot: 1, type: "uint256" } }),
  ),
  monitor("reads", "state", withReads),
  monitor("payments", "state", { kind: "native_transfer", depth: "any", to: RECIPIENT }),
  monitor("deferred_reads", "stuck", withReads),
  monitor("deferred_samples", "stuck", samples(assetsOf(TOKEN))),
  monitor("orders", "web-orders", {
    fields: {
      amount: "int",
      rate: "double",
      note: "string",
      signatures: "list",
      owners: { type: "address", path: "signatures.*.owner" },
    },
  }),
  monitor("price", "web-price", { fields: { price: { type: "double", path: "coin.usd" } } }, { predicate: isChanged }),
  monitor(
    "low_price",
    "web-price",
    { fields: { price: { type: "double", path: "coin.usd" } } },
    {
      predicate: "fields.price < 1.0",
      gate: { type: "edge" },
    },
  ),
  monitor("supply", "web-price", { fields: { supply: "string" } }, { predicate: isChanged }),
]

/** The definitions that the recorded databases hold since b9a265bb. */
export const resources = {
  networks: [
    { id: "state", ...chain("STATE_NODE", CONFIRMATIONS) },
    { id: "stuck", ...chain("STUCK_NODE", 0) },
    { id: "web-orders", ...service({ url: "env:ORDERS", items: "results", id: "id", next: "next" }) },
    { id: "web-price", ...service({ url: "env:PRICE" }) },
  ],
  lists: [
    { id: "pools", values: [FIRST_POOL!] },
    { id: "amounts", values: ["4", "9", "0x0b"] },
    { id: "vaults", values: VAULTS },
  ],
  monitors,
  sinks: monitors.map(sinkOf),
}

const withoutKey = monitor("edge_without_key", "state", vaults, {
  predicate: isLow,
  gate: { type: "edge" },
  enabled: false,
})

/** Further definitions in the databases before 0.13.0, which refuses to store them. */
export const mistakes = {
  // The checksum is wrong.
  lists: [{ id: "unused", values: ["0x70997970C51812dc3A010C7d01b50e0d17dc79C9", "any text"] }],
  monitors: [withoutKey],
  sinks: [sinkOf(withoutKey)],
}
