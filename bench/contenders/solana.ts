import { hash } from "node:crypto"
import { createRequire } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { contend, type Measured, startClock } from "../contender.ts"
import { CHAIN_ID, TOKEN } from "../generated-chain.ts"
import type { LiveTimes } from "../live-head.ts"
import { addressOf, DEPOSITS, GENESIS, WATCHED } from "../solana-node.ts"

/** Catches up on Solana with the code of a checkout: first alone, and then while a neighbouring network raises alarms. */
export interface SolanaTask {
  readonly checkout: string
  readonly database: string
  readonly url: string
  readonly neighbourUrl: string
  readonly blocks: number
}

export interface SolanaRun extends Measured {
  /** A hash of the ids and events of the deposits, up to the last measured block. */
  readonly digest: string
  /** The time from each of the neighbour's blocks to its webhook, in ms. Null if it never arrived. */
  readonly alarms: ReadonlyArray<number | null>
}

const WARM_UP = 32

const resourcesOf = ({ url, neighbourUrl }: SolanaTask) => ({
  lists: [{ id: "deposits", values: Array.from({ length: WATCHED }, (_, i) => addressOf(`watched ${i}`)) }],
  networks: [
    { id: "solana", module: "solana-rpc", config: { chain: GENESIS, url, start: 1 } },
    {
      id: "neighbour",
      module: "evm-rpc",
      config: {
        chain_id: CHAIN_ID,
        url: neighbourUrl,
        ws_url: neighbourUrl.replace("http:", "ws:"),
        confirmations: 0,
        start: "latest",
      },
    },
  ],
  monitors: [
    ...[
      { kind: "token_balance", owner: { list: "deposits" }, direction: "in" },
      { kind: "native_balance", address: { list: "deposits" }, direction: "in" },
    ].map((selector) => ({ id: selector.kind, network: "solana", selector, sinks: ["ledger"] })),
    {
      id: "alarm",
      network: "neighbour",
      selector: {
        kind: "event",
        address: [TOKEN],
        event: "event Transfer(address indexed from, address indexed to, uint256 value)",
      },
      sinks: ["hook"],
    },
  ],
})

await contend(async (task: SolanaTask): Promise<SolanaRun> => {
  const { resolve } = createRequire(join(task.checkout, "package.json"))
  const load = (name: string) => import(pathToFileURL(resolve(name)).href)
  const { Context, Effect, Layer, Logger, Stream }: typeof import("effect") = await load("effect")
  const { Blockwatcher, Feed, layerSqlite }: typeof import("../../core/index.ts") = await load("./core/index.ts")
  const solanaRpc: typeof import("../../plugins/sources/solana-rpc/index.ts") = await load(
    "./plugins/sources/solana-rpc/index.ts",
  )
  const evmRpc: typeof import("../../plugins/sources/evm-rpc/index.ts") = await load(
    "./plugins/sources/evm-rpc/index.ts",
  )
  const webhook: typeof import("../../plugins/sinks/webhook/index.ts") = await load("./plugins/sinks/webhook/index.ts")
  const deposits: Array<string> = []
  const layer = Blockwatcher.layer({
    storage: layerSqlite({ path: task.database }),
    plugins: [solanaRpc.default, evmRpc.default, webhook.default],
    resources: {
      ...resourcesOf(task),
      sinks: [
        {
          id: "ledger",
          deliver: (_: unknown, { body }: { readonly body: string }) => Effect.sync(() => void deposits.push(body)),
        },
        { id: "hook", module: "webhook", config: { url: `${task.neighbourUrl}/hook` } },
      ],
    },
  })
  return Effect.gen(function* () {
    const feed = Context.get(yield* Layer.build(layer), Feed)
    const reached = (slot: number) =>
      Stream.runDrain(Stream.takeUntil(feed.checkpoints("solana"), ({ cursor }) => cursor.primary >= slot))
    const last = WARM_UP + task.blocks
    yield* reached(WARM_UP)
    const clock = startClock()
    yield* reached(last)
    const measured = clock(0)
    const matches = deposits.map((body) => JSON.parse(body)).filter(({ event }) => event.block.number <= last)
    if (matches.length !== last * DEPOSITS) throw new Error(`${matches.length} deposits were delivered`)
    const { delivered } = yield* Effect.promise(
      async () => (await (await fetch(`${task.neighbourUrl}/mine?listeners=1`)).json()) as LiveTimes,
    )
    return {
      ...measured,
      digest: hash("sha256", JSON.stringify(matches.map(({ id, event }) => [id, event]))),
      alarms: delivered,
    }
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)
})
