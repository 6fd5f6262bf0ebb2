/*
 * A team's program, whose settings say which actions a process has. It runs on 0.10.0 and later.
 * Actions only add entries, so that nothing hides repeated work. It imports no other file, because tests copy it into a release.
 */
import { createServer } from "node:http"
import { defineEntity, type EntityManager, p } from "@mikro-orm/core"
import { Action, Blockwatcher, EventStore, EventType, layerPostgres, Provider, Schema } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { GraphqlServer } from "blockwatcher/server"

/** What distinguishes the processes of the program. */
export interface Lineup {
  readonly actions: ReadonlyArray<keyof typeof ACTIONS>
  /** Whether the monitors include `payment`. With `overlapping`, a further one reports each payment again. Default: `on`. */
  readonly payments?: "off" | "on" | "overlapping"
  /** The `batch` of each action that calls no provider. 0.10.0 does not know it. */
  readonly batch?: number
  /** With `none`, the process only stores deliveries. With `endless`, its batches make their changes and never end. */
  readonly runs?: "none" | "endless"
  /** How long a delivery may wait for a process that has its action. Default: the runtime's ten minutes. */
  readonly unknownActionTimeoutMs?: number
  /** Options of the runtime that 0.10.0 does not know. */
  readonly declared?: { readonly service?: string; readonly retired?: ReadonlyArray<string> }
}

/** What the variable `SETTINGS` holds as JSON. */
export interface Settings extends Lineup {
  readonly urls: Readonly<Record<"runtime" | "store" | "bank", string>>
  readonly port: number
  readonly token: string
  readonly confirmations: number
  /** Moves the clock to a fixed date, so that recorded rows never outlive their retention. */
  readonly clockOffsetMs: number
}

const settings: Settings = JSON.parse(process.env["SETTINGS"]!)
const { urls, confirmations, batch, runs, unknownActionTimeoutMs, payments = "on" } = settings
let { clockOffsetMs } = settings

const realNow = Date.now
Date.now = () => realNow() + clockOffsetMs

const Entry = defineEntity({
  name: "Entry",
  properties: { id: p.integer().primary(), ledger: p.text(), item: p.integer(), change: p.integer() },
})

const Amount = Schema.Struct({ value: Schema.Int })
const EVENTS = {
  withdrawal: EventType.make({ name: "withdrawal", version: 1, schema: Amount }),
  signup: EventType.make({ name: "signup", version: 1, schema: Amount }),
}
export type EventName = keyof typeof EVENTS

const tokens = evmEvent({
  id: "tokens",
  network: "eth",
  address: settings.token,
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  ...(payments !== "off" && { include: ["payment"] }),
})
const monitors = payments === "overlapping" ? [tokens, { ...tokens, id: "tokens-again" }] : [tokens]

const retry = { maxAttempts: 1_000, initialBackoffMs: 200, maxBackoffMs: 1_000 }

type Names = { readonly name: string; readonly formerly?: ReadonlyArray<string> }

const paying = (names: Names) =>
  Action.async({
    ...names,
    on: EVENTS.withdrawal,
    retry,
    calls: {
      payOut: Provider.post({
        name: "bank.payout",
        url: urls.bank,
        repeat: "keyed",
        keyLastsMs: 30 * 86_400_000,
        input: Amount,
      }),
    },
    run: async ({ em, calls, event: { payload } }) => {
      await calls.payOut(payload)
      em.create(Entry, { ledger: "paid", item: payload.value, change: 1 })
    },
  })

/** Makes a function that adds an entry for its event, or for each of its batch. It prints the size of a batch. */
const entering =
  (ledger: string, change: number, itemOf: (payload: any) => number) =>
  async ({ em, event, events = [event] }: { readonly em: EntityManager; event?: any; events?: ReadonlyArray<any> }) => {
    for (const { payload } of events) em.create(Entry, { ledger, item: itemOf(payload), change })
    if (batch !== undefined) console.log(`${ledger} ${change * events.length}`)
    if (runs === "endless") await new Promise(() => {})
  }

const batching = batch === undefined ? {} : { batch }

const noting = (names: Names, on: EventName, ledger: string) =>
  Action.async({ ...names, ...batching, on: EVENTS[on], run: entering(ledger, 1, ({ value }) => value) })

const booking = (names: Names, on: typeof monitors, ledger: string) =>
  Action.whileStanding({
    ...names,
    ...batching,
    on,
    confirmations,
    retry,
    apply: entering(ledger, 1, ({ args }) => Number(args.value)),
    revert: entering(ledger, -1, ({ args }) => Number(args.value)),
  })

const ACTIONS = {
  pay: () => paying({ name: "pay" }),
  payout: () => paying({ name: "payout", formerly: ["pay"] }),
  mail: () => noting({ name: "mail" }, "withdrawal", "mailed"),
  greet: () => noting({ name: "greet" }, "signup", "greeted"),
  credit: () => booking({ name: "credit" }, monitors, "credited"),
  book: () => booking({ name: "book", formerly: ["credit"] }, monitors, "credited"),
  tally: () => booking({ name: "tally" }, [tokens], "tallied"),
  audit: () => Action.async({ name: "audit", on: [EVENTS.signup, tokens], confirmations, run: async () => {} }),
}

const node = { chain_id: 31_337, urls: ["env:NODE_URL"], start: 1, confirmations: 0, poll_interval_ms: 200 }
const runtime = await Blockwatcher.start({
  storage: layerPostgres({ url: urls.runtime }),
  eventStore: EventStore.postgres(urls.store, [Entry]),
  plugins: [evmRpc],
  actions: settings.actions.map((name) => ACTIONS[name]()),
  ...settings.declared,
  resources: { networks: [{ id: "eth", module: "evm-rpc", config: node }] },
  settings: {
    drainTimeoutMs: 1_000,
    ...(runs === "none" && { actionConcurrency: 0 }),
    ...(unknownActionTimeoutMs !== undefined && { unknownActionTimeoutMs }),
  },
})

/** `/withdrawal/100` emits that event, with its value as its key. `/skip/60000` moves the clock by a minute. */
const route = async (path: string) => {
  const [, name, value] = path.split("/")
  if (name === "skip") clockOffsetMs += Number(value)
  else await runtime.actions.emit(EVENTS[name as EventName], { value: Number(value) }, { key: value! })
}

createServer((request, response) =>
  route(request.url!).then(
    () => response.end(),
    (error) => response.writeHead(500).end(String(error)),
  ),
).listen(settings.port, "127.0.0.1")

const { url } = await GraphqlServer.start(runtime, { host: "127.0.0.1", port: 0, token: null })
process.once("SIGTERM", () => runtime.stop().then(() => process.exit()))
console.log(`serving ${url}`)
