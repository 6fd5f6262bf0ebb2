/*
 * An exchange on an EVM chain, whose releases differ in their actions and monitors. Run by itself, it starts the release in
 * its arguments with a bank that never answers.
 */
import { randomUUID } from "node:crypto"
import { Console, Effect, Schema } from "effect"
import { getAddress } from "viem"
import { Action, Blockwatcher, EventStore, layerPostgres, Match, Provider } from "../../../../../core/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { addressOf, TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { Credit, entities, prepare } from "../../program.ts"
import { type Release as ScriptedRelease, Withdrawal } from "../release.ts"

/** The numbers in which the addresses end. Their hex digits include letters, so that a checksum mixes the case. */
export const TOKENS = { usdc: 0xabcdef_abcdef, dai: 0xfedcba_fedcba }
export const CUSTOMER = 0xbeefed_cafe

export type Token = keyof typeof TOKENS

export interface Release extends Pick<ScriptedRelease, "service" | "retired" | "formerly" | "prune" | "settings"> {
  /** The monitors of each ledger's action. */
  readonly ledgers?: Readonly<Record<string, ReadonlyArray<Token>>>
  /** The actions on withdrawals, each with the orders that it sends to the bank, such as "payout" and "fee". */
  readonly payers?: Readonly<Record<string, ReadonlyArray<string>>>
  /** The actions that have the bank forward each deposit of USDC, each with the confirmations that it waits for. */
  readonly forwarders?: Readonly<Record<string, number>>
  /** Whether its monitors name a network that does not exist, so that its start fails. */
  readonly hasTypo?: boolean
  /** Whether it only runs the actions, and leaves the network and the monitors to another process. */
  readonly isWorker?: boolean
}

export interface Surroundings {
  readonly databaseUrl: string
  readonly nodeUrl: string
  /** Carries out an order such as "payout 3". */
  readonly bank: (order: string) => Promise<void>
}

const checksummed = (number: number) => getAddress(addressOf(number))

const monitorOf = (token: Token, network: string) => ({
  id: token,
  network,
  selector: {
    kind: "event",
    address: checksummed(TOKENS[token]),
    event: TRANSFER,
    args: { to: checksummed(CUSTOMER) },
    include: ["payment"],
  },
  sinks: ["actions"],
})

const Deposit = Schema.Struct({ payment: Schema.Struct({ amount: Schema.String }) })

export const layerOf = ({ databaseUrl, nodeUrl, bank }: Surroundings, release: Release) => {
  const { ledgers = {}, payers = {}, forwarders = {}, formerly = {}, hasTypo, isWorker, ...options } = release
  const send = Provider.operation({
    name: "send",
    repeat: "keyed",
    rejectsRepeats: false,
    input: Schema.String,
    output: Schema.Null,
    refusal: Schema.Struct({ declined: Schema.String }),
    call: (order) => bank(order).then(() => null),
  })
  // A row has no key that could hide a repeat.
  const rowOf = (amount: string) => ({ id: randomUUID(), amount })
  const credits = Object.entries(ledgers).map(([name, monitors]) =>
    Action.whileStanding({
      name,
      formerly: formerly[name],
      on: monitors.map((token) => Match.of(token, Deposit)),
      apply: async ({ em, event }) => void em.create(Credit, rowOf(event.payload.payment.amount)),
      revert: async ({ em, event }) => void em.create(Credit, rowOf(`-${event.payload.payment.amount}`)),
    }),
  )
  const payouts = Object.entries(payers).map(([name, orders]) =>
    Action.async({
      name,
      formerly: formerly[name],
      on: Withdrawal,
      calls: { send },
      run: async ({ calls, event }) => {
        for (const order of orders) await calls.send(`${order} ${event.payload}`)
      },
    }),
  )
  const forwards = Object.entries(forwarders).map(([name, confirmations]) =>
    Action.async({
      name,
      formerly: formerly[name],
      on: Match.of("usdc", Deposit),
      confirmations,
      calls: { send },
      run: async ({ calls, event }) => void (await calls.send(`forward ${event.payload.payment.amount}`)),
    }),
  )
  const tokens = new Set(Object.values(ledgers).flat())
  if (forwards.length > 0) tokens.add("usdc")
  const config = {
    chain_id: 31337,
    url: nodeUrl,
    start: 1,
    confirmations: 0,
    abi_services: false,
    poll_interval_ms: 20,
  }
  const resources = {
    networks: [{ id: "eth", module: evmRpc.name, config }],
    monitors: Array.from(tokens, (token) => monitorOf(token, hasTypo ? "eht" : "eth")),
  }
  return Blockwatcher.layer({
    ...options,
    storage: layerPostgres({ url: databaseUrl }),
    eventStore: EventStore.layerRuntime({ entities, prepare }),
    plugins: [evmRpc],
    actions: [...credits, ...payouts, ...forwards],
    ...(isWorker ? {} : { resources }),
  })
}

if (import.meta.main) {
  const { release, ...urls } = JSON.parse(process.argv[2]!)
  const bank = (order: string) => new Promise<void>(() => console.log(`the bank has got ${order}`))
  const running = Effect.andThen(Console.log("has started"), Effect.never)
  await Effect.runPromise(Effect.provide(running, layerOf({ ...urls, bank }, release)))
}
