/* Never run: `npm run types` checks it. */
import { Action, Blockwatcher, Feed, functionSink, layerSqlite } from "blockwatcher"
import type { Absence, JsonObject, MonitorDefinition, NetworkDefinition, PayloadOf, SinkDefinition } from "blockwatcher"
import { bitcoinDeposits, bitcoinOutput, type Payment } from "blockwatcher/plugins/bitcoin-rpc"
import { mempoolCall } from "blockwatcher/plugins/evm-mempool"
import { evmCall, evmDeposits, evmEvent, evmNativeTransfer, evmState } from "blockwatcher/plugins/evm-rpc"
import type { EvmRpcConfig, EvmRpcSelector } from "blockwatcher/plugins/evm-rpc"
import { httpJsonFields } from "blockwatcher/plugins/http-json"
import { solanaDeposits, solanaTokenBalance } from "blockwatcher/plugins/solana-rpc"
import type { WebhookConfig } from "blockwatcher/plugins/webhook"
import { Context, Effect, type Layer, Stream } from "effect"
import { type Abi, erc20Abi, getAbiItem, type Hex, parseAbiItem } from "viem"
import { expectTypeOf } from "vitest"

declare const payload: <M>(monitor: M) => PayloadOf<M>
declare const text: string
declare const anyAbi: Abi

const base = { id: "m", network: "eth" }
const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
type Transfer = Readonly<{ from: Hex; to: Hex; value: bigint }>
type Unknown = { readonly [name: string]: unknown }

const deposits = evmEvent({ ...base, address: text, args: { to: { list: "customers" } }, event })
const coins = bitcoinOutput({ ...base, min_value: 1000n })

export const signatures = () => {
  expectTypeOf(payload(deposits).args).toEqualTypeOf<Transfer>()
  expectTypeOf(payload(deposits).signature).toEqualTypeOf<"Transfer(address,address,uint256)">()
  expectTypeOf(payload(evmEvent({ ...base, event: parseAbiItem(event) })).args).toEqualTypeOf<Transfer>()
  expectTypeOf(payload(evmEvent({ ...base, abi: erc20Abi, event: "Transfer" })).args).toEqualTypeOf<Transfer>()
  expectTypeOf(
    payload(evmEvent({ ...base, abi: { abi: erc20Abi }, eventName: "Transfer" })).args,
  ).toEqualTypeOf<Transfer>()
  expectTypeOf(payload(evmEvent({ ...base, abi: erc20Abi })).name).toEqualTypeOf<"Transfer" | "Approval">()
  const solidity = `
    event Transfer(
      address indexed from,
      address payable indexed to,
      uint value
    ) anonymous;`
  expectTypeOf(payload(evmEvent({ ...base, event: solidity })).args).toEqualTypeOf<Transfer>()
  expectTypeOf(
    payload(mempoolCall({ ...base, abi: erc20Abi, function: "approve" })).args.amount,
  ).toEqualTypeOf<bigint>()
}

export const unknownSignatures = () => {
  expectTypeOf(payload(evmEvent({ ...base, event: text, args: { to: 1n } })).args).toEqualTypeOf<Unknown>()
  expectTypeOf(payload(evmEvent({ ...base, abi: anyAbi, event: "Transfer" })).args).toEqualTypeOf<Unknown>()
  expectTypeOf(payload(evmEvent({ ...base, abi: JSON.parse(text), event: "Transfer" })).args).toEqualTypeOf<Unknown>()
  const imported = [{ type: "event", name: "Paid", inputs: [{ name: "n", type: "uint8" }] }]
  expectTypeOf(payload(evmEvent({ ...base, abi: imported, event: "Paid" })).args).toEqualTypeOf<Unknown>()
  expectTypeOf(payload(evmEvent({ ...base, event: "event A(uint8 a /* fee */)" })).args).toEqualTypeOf<Unknown>()
  expectTypeOf(payload(evmEvent({ ...base, event, address: JSON.parse(text) })).args).toEqualTypeOf<Transfer>()
}

export const tuplesAndArrays = () => {
  const { args } = payload(
    evmEvent({
      ...base,
      event: "event E(string indexed s, (uint48 a, int56[] b)[2] pairs, (bool, bytes) bare, uint8[][] grid, address)",
    }),
  )
  type Pair = Readonly<{ a: number; b: ReadonlyArray<bigint> }>
  expectTypeOf(args.s).toEqualTypeOf<Hex>()
  expectTypeOf(args.pairs).toEqualTypeOf<readonly [Pair, Pair]>()
  expectTypeOf(args.bare[0]).toEqualTypeOf<boolean>()
  expectTypeOf(args.grid).toEqualTypeOf<ReadonlyArray<ReadonlyArray<number>>>()
  expectTypeOf(args.arg4).toEqualTypeOf<Hex>()
  evmEvent({ ...base, event: "event E(uint8 indexed)", args: { 0: 1 } })
}

export const overloads = () => {
  const abi = ["struct Order { uint256 id; }", "function f(string x)", "function f(Order x)", "function g()"] as const
  const call = payload(evmCall({ ...base, abi, function: "f" }))
  if (call.signature === "f(string)") expectTypeOf(call.args.x).toEqualTypeOf<string>()
  else expectTypeOf(call.args.x).toEqualTypeOf<{ readonly id: bigint }>()
  const log = payload(evmEvent({ ...base, event: [event, "event Paused(bool all)"] }))
  if (log.name === "Paused") expectTypeOf(log.args.all).toEqualTypeOf<boolean>()
}

export const includeAndReads = () => {
  const found = payload(
    evmEvent({
      ...base,
      event,
      include: ["transaction", "token"],
      logs: { paid: { event } },
      reads: {
        held: { address: "$address", function: getAbiItem({ abi: erc20Abi, name: "balanceOf" }), args: ["$args.to"] },
        pool: { address: text, function: "function get(uint256) view returns (uint112 a, uint32 at)", args: [1n] },
        paused: { storage: text, slot: 0n, type: "bool" },
      },
    }),
  )
  expectTypeOf(found.token.decimals).toEqualTypeOf<number | null>()
  expectTypeOf(found.transaction!.value).toEqualTypeOf<bigint | null>()
  expectTypeOf(found.transaction!).not.toHaveProperty("gas_limit")
  expectTypeOf(payload(deposits)).not.toHaveProperty("token")
  expectTypeOf(found.logs.paid![0]!.args).toEqualTypeOf<Transfer>()
  expectTypeOf(found.reads).toEqualTypeOf<
    Readonly<{ held: bigint | null; pool: Readonly<{ a: bigint; at: number }> | null; paused: boolean | null }>
  >()
  const sample = payload(evmState({ ...base, window: "1h", reads: { gas: { balance: text } } }))
  expectTypeOf(sample.highest!.gas!.fall).toEqualTypeOf<bigint>()
  const reads = { gas: { balance: text }, other: { balance: text, optional: true } } as const
  const { peaks } = payload(evmState({ ...base, window: "1h", long_window: "24h", reads }))
  expectTypeOf(peaks!.gas[0]!.fall).toEqualTypeOf<bigint>()
  expectTypeOf(peaks!).not.toHaveProperty("other")
  const answer = payload(httpJsonFields({ ...base, fields: { n: "int", all: { type: "double", path: "a.*.b" } } }))
  expectTypeOf(answer.fields).toEqualTypeOf<Readonly<{ n: bigint | null; all: ReadonlyArray<number> | null }>>()
}

export const declaredDeposits = () => {
  const listed = { network: "main", list: "customers" }
  Action.whileStanding({
    name: "credit",
    on: [
      ...evmDeposits({ ...listed, tokens: [text], own: [] }),
      ...bitcoinDeposits(listed),
      ...solanaDeposits({ ...listed, own: [] }),
    ],
    apply: ({ event: match }) => void expectTypeOf(match.payload.payment).toEqualTypeOf<Payment>(),
    revert: ({ event: match }) => void expectTypeOf(match.payload.block.number).toEqualTypeOf<number>(),
  })
  expectTypeOf(payload(bitcoinOutput({ ...base, include: ["payment"] })).payment).toEqualTypeOf<Payment | null>()
  const [withSender] = evmDeposits({ ...listed, predicate: "true", include: ["transaction"], own: [] })
  expectTypeOf(payload(withSender).transaction!.from).toEqualTypeOf<Hex | null>()
  expectTypeOf(
    payload(solanaDeposits({ ...listed, include: ["signers"], own: [] })[0]).transaction.signers[0]!,
  ).toBeString()
  expectTypeOf(payload(bitcoinDeposits({ ...listed, include: ["op_return"] })[0]).transaction).toHaveProperty(
    "op_return",
  )
  // @ts-expect-error only Solana has signers
  evmDeposits({ ...listed, include: ["signers"], own: [] })
  // @ts-expect-error an output has no sender
  bitcoinDeposits({ ...listed, own: ["wallets"] })
}

export const gates = () => {
  const sum = evmEvent({ ...base, event, gate: { type: "sum", of: "args.value", above: 10n ** 20n, window: "1h" } })
  expectTypeOf(payload(sum).kind).toEqualTypeOf<"event">()
  const silent = bitcoinOutput({ ...base, gate: { type: "absence", window: "1h" } })
  expectTypeOf(payload(silent)).toEqualTypeOf<PayloadOf<typeof coins> | Absence<PayloadOf<typeof coins>>>()
}

export const mistakes = () => {
  // @ts-expect-error a misspelt key
  evmEvent({ ...base, event, adress: text })
  // @ts-expect-error a misspelt argument
  evmEvent({ ...base, event, args: { from: text, too: text } })
  // @ts-expect-error an argument that is not indexed
  evmEvent({ ...base, event, args: { value: 1n } })
  // @ts-expect-error an argument that only one event has
  evmEvent({ ...base, abi: erc20Abi, args: { to: text } })
  // @ts-expect-error a number for an address
  evmEvent({ ...base, event, args: { to: 1 } })
  // @ts-expect-error a misspelt event
  evmEvent({ ...base, abi: erc20Abi, event: "Transfr" })
  // @ts-expect-error a name without an ABI
  evmEvent({ ...base, event: "Transfer" })
  // @ts-expect-error no event
  evmEvent(base)
  // @ts-expect-error no network
  evmEvent({ id: "m", event })
  // @ts-expect-error a misspelt detail
  evmEvent({ ...base, event, include: ["tokens"] })
  // @ts-expect-error a misspelt key of a read
  evmEvent({ ...base, event, reads: { gas: { balance: text, blocksAgo: 1 } } })
  // @ts-expect-error a misspelt key of a gate
  evmEvent({ ...base, event, gate: { type: "edge", repaet: "1h" } })
  // @ts-expect-error a key of another gate
  evmEvent({ ...base, event, gate: { type: "max_once", window: "1h", of: "args.value" } })
  // @ts-expect-error no such severity
  evmEvent({ ...base, event, severity: "high" })
  // @ts-expect-error no depth
  evmNativeTransfer({ ...base, to: text })
  // @ts-expect-error no such direction
  solanaTokenBalance({ ...base, direction: "inn" })
  // @ts-expect-error no such type
  httpJsonFields({ ...base, fields: { price: "float" } })
  // @ts-expect-error a monitor without types
  Action.async({ name: "a", on: { ...base, selector: {} }, run: async () => {} })
  const options = { ...base, min_valeu: 1 }
  // @ts-expect-error a misspelt key in a variable
  bitcoinOutput(options)
}

export const definitions = [
  { id: "eth", module: "evm-rpc", config: { chain_id: 1n, urls: [text] } } satisfies NetworkDefinition<EvmRpcConfig>,
  { ...base, selector: { kind: "transaction", min_value: 1n } } satisfies MonitorDefinition<EvmRpcSelector>,
  { id: "hook", module: "webhook", config: { url: text }, concurrency: 2n } satisfies SinkDefinition<WebhookConfig>,
  deposits satisfies MonitorDefinition,
  // @ts-expect-error a misspelt key
  { chain_id: 1, confirmation: 1 } satisfies EvmRpcConfig,
]

class Ledger extends Context.Service<Ledger, { readonly add: (value: bigint) => void }>()("Ledger") {}

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: text }),
  actions: [
    Action.whileStanding({
      name: "credit",
      on: [deposits, coins],
      apply: ({ event: { payload } }) =>
        expectTypeOf(payload.kind === "event" ? payload.args.value : payload.value).toEqualTypeOf<bigint>(),
      revert: () => {},
    }),
  ],
  resources: {
    monitors: [deposits, { ...coins, sinks: ["hook"] }, { ...base, selector: { kind: text } }, JSON.parse(text)],
    lists: [{ id: "ids", values: [1n, "2"] }],
    sinks: [
      functionSink({
        id: "ledger",
        on: deposits,
        deliver: (item) => Ledger.useSync(({ add }) => item.type === "match" && add(item.event.args.value)),
      }),
      functionSink({
        id: "digests",
        on: [coins],
        deliver: async (item) => item.type === "digest" && expectTypeOf(item.matches[0]!.event.value).toBeBigInt(),
      }),
    ],
  },
})
expectTypeOf<Layer.Services<typeof runtime>>().toEqualTypeOf<Ledger>()

export const feed = Effect.gen(function* () {
  const { open, matches } = yield* Feed.typed
  const [item] = yield* Stream.runCollect(yield* open({ monitor: deposits, kinds: ["MatchEmitted"], after: null }))
  if (item?._tag === "MatchEmitted") expectTypeOf(item.match.event.args).toEqualTypeOf<Transfer>()
  expectTypeOf((yield* matches({ monitor: deposits })).items[0]!.match.event.args).toEqualTypeOf<Transfer>()
  expectTypeOf((yield* matches({ monitor: "m" })).items[0]!.match.event).toEqualTypeOf<JsonObject>()
})

export const wrapped = Effect.map(Feed, (inner) =>
  Feed.of({
    ...inner,
    open: (request, listener) => inner.open(request, listener),
    matches: (request) => inner.matches({ ...request, monitor: request.monitor?.trim() ?? "m" }),
    alerts: (request) => inner.alerts(request),
  }),
)

export const promises = async () => {
  const sinks = [functionSink({ id: "mine", on: deposits, deliver: async () => {} })]
  const { feed } = await Blockwatcher.start({ storage: layerSqlite({ path: text }), resources: { sinks } })
  for await (const item of await feed.open({ monitor: deposits }))
    if (item._tag === "MatchEmitted") expectTypeOf(item.match.event.args).toEqualTypeOf<Transfer>()
  expectTypeOf((await feed.alerts({ monitor: coins })).items[0]!.match.event.value).toBeBigInt()
  expectTypeOf((await feed.matches({})).items[0]!.match.event).toEqualTypeOf<JsonObject>()
}
