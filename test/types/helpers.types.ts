/* Never run: `npm run types` checks it. Programs build monitors and operations in helpers and constants. */
import { Action, Blockwatcher, EventType, layerSqlite, type PayloadOf, Provider } from "blockwatcher"
import { bitcoinOutput } from "blockwatcher/plugins/bitcoin-rpc"
import { evmEvent, evmNativeTransfer } from "blockwatcher/plugins/evm-rpc"
import { Context, Effect, type Layer, Schema } from "effect"
import { expectTypeOf } from "vitest"

const event = "event Transfer(address indexed from, address indexed to, uint256 value)"

const transfersOn = <const Network extends string>(network: Network, address?: string) =>
  evmEvent({ id: `transfers-${network}` as const, network, address, event })

export const coinsOn = <const Network extends "eth" | "base">(network: Network) => [
  evmNativeTransfer({ id: network, network, depth: "any" }),
  bitcoinOutput({ id: network, network }),
]

export const misspelt = <const Network extends string>(network: Network) =>
  // @ts-expect-error The key is `address`.
  evmEvent({ id: "transfers", network, adress: "0x", event })

// @ts-expect-error A network's id is text.
export const ofNumber = evmEvent({ id: "transfers", network: 1, event })

export const monitors = () => {
  const transfers = transfersOn("eth")
  expectTypeOf<PayloadOf<typeof transfers>["args"]["value"]>().toEqualTypeOf<bigint>()
  expectTypeOf(transfers.id).toEqualTypeOf<"transfers-eth">()
}

const Requested = EventType.make({ name: "requested", version: 1, schema: Schema.String })
const shared = {
  name: "pay",
  repeat: "keyed",
  input: Schema.String,
  output: Schema.String,
  refusal: Schema.Never,
} as const

const pay = Provider.operation({ ...shared, call: async (account) => account })
const payWithoutInput = Provider.operation({ ...shared, call: async () => "paid" })
const payAny = Provider.operation({ ...shared, call: async (account) => JSON.parse(account) })
const payFetched = Provider.operation({
  ...shared,
  call: (account) => fetch(account).then((response) => response.json()) as any,
})

class Bank extends Context.Service<Bank, string>()("Bank") {}
const payAtBank = Provider.operation({ ...shared, call: () => Bank.use(Effect.succeed) })

const storage = layerSqlite({ path: ":memory:" })

export const operations = () => {
  const calls = { pay, payWithoutInput, payAny, payFetched }
  const awaited = Action.async({ name: "a", on: Requested, calls, run: async (run) => void (await run.calls.pay("")) })
  const effectful = Action.make({ name: "b", on: Requested, calls, run: (run) => Effect.asVoid(run.calls.payAny("")) })
  const inline = Action.async({
    name: "inline",
    on: Requested,
    calls: { pay: Provider.operation({ ...shared, call: async (account) => account }) },
    run: async () => {},
  })
  const layer = Blockwatcher.layer({ storage, actions: [awaited, effectful, inline] })
  expectTypeOf<Layer.Services<typeof layer>>().toBeNever()

  const withBank = Action.async({ name: "c", on: Requested, calls: { payAtBank, pay }, run: async () => {} })
  const needsBank = Blockwatcher.layer({ storage, actions: [withBank] })
  expectTypeOf<Layer.Services<typeof needsBank>>().toEqualTypeOf<Bank>()
}
