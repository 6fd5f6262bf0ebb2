/* One test as a user would write it, of right and wrong ledgers on each chain. It imports only what an installation has. */
import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { defineEntity, p } from "@mikro-orm/core"
import { Action, EventStore, EventType, functionSink, Provider, Schema, type TypedMonitor } from "blockwatcher"
import bitcoinRpc, { bitcoinOutput } from "blockwatcher/plugins/bitcoin-rpc"
import evmRpc, { evmNativeTransfer } from "blockwatcher/plugins/evm-rpc"
import solanaRpc, { solanaNativeBalance } from "blockwatcher/plugins/solana-rpc"
import { startTest } from "blockwatcher/testing"

const monitor = { id: "deposits", network: "main" }
const urls = ["env:A_NODE_THAT_IS_NOT_SET"]

const CHAINS = [
  {
    plugin: evmRpc,
    config: { urls, chain_id: 1, confirmations: 2 },
    on: evmNativeTransfer({ ...monitor, depth: "any", to: "0x1111111111111111111111111111111111111111" }),
  },
  {
    plugin: bitcoinRpc,
    config: { urls, chain: "bitcoin", confirmations: 2 },
    on: bitcoinOutput({ ...monitor, to: "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4" }),
  },
  {
    plugin: solanaRpc,
    config: { urls },
    on: solanaNativeBalance({ ...monitor, address: "So11111111111111111111111111111111111111112", direction: "in" }),
  },
]

/** Each ledger, with the failure of its test. */
const LEDGERS = {
  "a right action": null,
  "a right function sink": null,
  "a write outside the transaction": "10 is credited",
  "a missing revert": "5 is left",
  "a random argument of a call": "different arguments",
  "a credit for each delivery of a function sink": "10 is credited",
}

type Deposits = TypedMonitor<{ readonly value: bigint }>

const Deposit = defineEntity({ name: "Deposit", properties: { id: p.text().primary(), amount: p.text() } })
const Credited = EventType.make({ name: "credited", version: 1, schema: Schema.String })
const book = Provider.post({ name: "bank.book", url: "http://127.0.0.1:1/book", repeat: "keyed", input: Schema.String })

/** @param outside the amounts that are credited outside the database */
const programOf = (ledger: keyof typeof LEDGERS, on: Deposits, outside: Map<string, bigint>) => {
  const sink = functionSink({
    id: "ledger",
    on,
    deliver: async (event) => {
      if (event.type === "match")
        outside.set(ledger === "a right function sink" ? event.id : randomUUID(), event.event.value)
      if (event.type === "retracted") outside.delete(event.match_id)
    },
  })
  const credit = Action.whileStanding({
    on,
    apply: ({ em, emit, event: { matchId, payload } }) => {
      if (ledger === "a write outside the transaction") outside.set(randomUUID(), payload.value)
      else em.create(Deposit, { id: matchId, amount: `${payload.value}` })
      emit(Credited, matchId)
    },
    revert: async ({ em, event }) => {
      if (ledger !== "a missing revert") em.remove(await em.findOneOrFail(Deposit, event.matchId))
    },
  })
  const report = Action.async({
    name: "report",
    on: Credited,
    calls: { book },
    run: ({ calls, event }) => calls.book(ledger === "a random argument of a call" ? randomUUID() : event.payload),
  })
  return ledger.endsWith("function sink") ? { sinks: [sink], actions: [] } : { sinks: [], actions: [credit, report] }
}

const testLedger = async ({ plugin, config, on }: (typeof CHAINS)[number], ledger: keyof typeof LEDGERS) => {
  const outside = new Map<string, bigint>()
  const { actions, sinks } = programOf(ledger, on, outside)
  const options = {
    plugins: [plugin],
    actions,
    eventStore: EventStore.layerRuntime({ entities: [Deposit], prepare: (orm) => orm.schema.update({ safe: true }) }),
    resources: { networks: [{ id: "main", module: plugin.name, config }], sinks },
  }
  await using app = await startTest(options, {
    crash: ["before-commit", "after-call"],
    providers: { "bank.book": () => null },
  })
  const assertBalance = async (expected: bigint, state: string) => {
    const stored = (await app.orm.em.fork().findAll(Deposit)).map(({ amount }) => BigInt(amount))
    const balance = [...stored, ...outside.values()].reduce((sum, amount) => sum + amount, 0n)
    assert.equal(balance, expected, `${balance} is ${state}`)
  }

  await app.chain.emit(on as Deposits, { value: 5n })
  if ("confirmations" in config) await assertBalance(0n, "unconfirmed")
  await app.chain.mine(2)
  await assertBalance(5n, "credited")
  await app.chain.reorganise(3)
  await assertBalance(0n, "left")
}

export const LEDGER_TESTS = CHAINS.flatMap((chain) =>
  Object.entries(LEDGERS).map(([ledger, failure]) => ({
    title: `${ledger} on ${chain.plugin.name}`,
    failure,
    run: () => testLedger(chain, ledger as keyof typeof LEDGERS),
  })),
)
