import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readPool } from "../../../../../plugins/sources/evm-mempool/pending.ts"
import type { Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { readTransaction } from "../../../../../plugins/sources/evm-rpc/wire/transactions.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { onObjects } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { noLogs } from "../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { SENDER } from "../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import type { TransactionSpec } from "../../../../../server/devnet/simulated/pool.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { jsonOf, makeSource, quick, scan, watching } from "../driver.ts"
import { live } from "../live.ts"

const HASH = `0x${"ab".repeat(32)}`
const [SHOP, OTHER, DEPOSIT] = [addressOf(7), addressOf(8), addressOf(9)]

const all: Selector = { kind: "transaction" }
const payments: Selector = { kind: "native_transfer", to: [SHOP, OTHER], depth: "transaction" }
const logs: Selector = { kind: "event", event: TRANSFER }

/** A block whose first transaction has these fields in its body and receipt. The second pays 5 wei and has a log. */
const blockWith = Effect.fnUntraced(function* (body: object, receipt = {}, spec: Partial<TransactionSpec> = {}) {
  const transactions = [
    { to: addressOf(1), hash: HASH, ...spec },
    { to: OTHER, value: 5 },
  ]
  const node = yield* simulatedNode(
    new SimulatedChain().mine(1, [{ ...transfer(1, 2, 3, 4), transaction: 1 }], transactions),
  )
  node.misbehave({
    name: "other-type",
    says: "has a transaction of another type",
    answer: onObjects((one) => {
      if (one["hash"] === HASH) return { ...one, to: null, ...body }
      return one["transactionHash"] === HASH && "logs" in one ? { ...one, ...receipt } : one
    }),
  })
  const source = yield* makeSource({ ...quick, url: node.url })
  const read = Effect.fnUntraced(function* (selector: Selector) {
    const batches = yield* scan(source, 1, 1, watching(selector))
    return {
      events: batches.flatMap(({ events }) => events.map((event) => jsonOf(selector, event))),
      skipped: batches.flatMap(({ skipped = [] }) => skipped.map(({ interest, from }) => `${interest} ${from}`)),
    }
  })
  const page = source.transaction!(HASH, { selectors: [], nameOf: () => undefined })
  return { node, read, page: page as Effect.Effect<any, unknown> }
})

const pay = (value: number) => ({ to: SHOP, value: `0x${value}`, data: "0x" })
const phased = { type: "0x79", calls: [[pay(1), pay(2)], [pay(3)]] }
const partly = { type: "0x79", status: "0x0", phaseStatuses: ["0x1", "0x0"] }
const valuesOf = ({ events }: { readonly events: ReadonlyArray<any> }) => events.map(({ value }) => Number(value))

describe("a transaction whose calls come in phases (EIP-8130)", () => {
  live(
    "has a match for each call",
    Effect.gen(function* () {
      const { read } = yield* blockWith(phased, { type: "0x79", phaseStatuses: ["0x1", "0x1"] })
      const found = yield* read(payments)
      assert.deepStrictEqual([valuesOf(found), found.skipped], [[1, 2, 3, 5], []])
    }),
  )

  live(
    "keeps the payments of the phases before the one that reverted",
    Effect.gen(function* () {
      const { read, page } = yield* blockWith(phased, partly)
      assert.deepStrictEqual(valuesOf(yield* read(payments)), [1, 2, 5])
      const { events } = yield* read(all)
      assert.deepStrictEqual(
        events.map(({ status }) => status),
        ["success", "success", "reverted", "success"],
      )
      assert.match((yield* page).notes.join(), /earlier phases/)
    }),
  )

  live(
    "is reported if it reverted and its receipt does not say in which phase",
    Effect.gen(function* () {
      const found = yield* (yield* blockWith(phased, { status: "0x0" })).read(payments)
      assert.deepStrictEqual([valuesOf(found), found.skipped], [[5], ["watch 1"]])
    }),
  )

  live(
    "is reported if a contract's payment may belong to a phase that reverted",
    Effect.gen(function* () {
      const { read } = yield* blockWith(phased, partly, { calls: [{ to: DEPOSIT, value: 4 }] })
      const found = yield* read({ kind: "native_transfer", to: [DEPOSIT], depth: "any" })
      assert.deepStrictEqual(found, { events: [], skipped: ["watch 1"] })
    }),
  )

  live(
    "creates no contract if it has no calls",
    Effect.gen(function* () {
      const { events } = yield* (yield* blockWith({ type: "0x79", calls: [] })).read(all)
      assert.strictEqual(events[0].to.toLowerCase(), SENDER)
    }),
  )
})

describe("a transaction of an unknown type", () => {
  const shapes = {
    "its receiver is a list": { to: [SHOP] },
    "its value is an object": { to: SHOP, value: { amount: "0x1" } },
    "its input is a list": { to: SHOP, input: ["0x"] },
    "its calls are bytes": { calls: ["0x1234"] },
    "its calls name their receivers otherwise": { calls: [{ target: SHOP, amount: "0x1" }] },
    "its calls have another name": { frames: [{ target: SHOP, value: "0x1" }] },
  }
  for (const [shape, body] of Object.entries(shapes))
    live(
      `is reported, and hides nothing else, if ${shape}`,
      Effect.gen(function* () {
        const { read, page } = yield* blockWith({ type: "0x55", ...body })
        for (const selector of [all, payments]) {
          const found = yield* read(selector)
          assert.deepStrictEqual([valuesOf(found), found.skipped], [[5], ["watch 1"]])
        }
        const { calls, notes } = yield* page
        assert.isEmpty(calls)
        assert.match(notes.join(), /type/)
      }),
    )

  live(
    "hides no log of its block if its receipt has no list of logs",
    Effect.gen(function* () {
      const { node, read } = yield* blockWith({ type: "0x55" }, { type: "0x55", logs: undefined })
      node.misbehave(noLogs())
      assert.lengthOf((yield* read(logs)).events, 1)
    }),
  )

  live(
    "is reported if it is alone in its block and the node gives no trace of it",
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain().mine(1, [], [{ to: addressOf(1), hash: HASH }]))
      node.misbehave({
        name: "untraced-type",
        says: "has a transaction of another type, which it does not trace",
        answer: onObjects((one) => (one["hash"] === HASH ? { ...one, type: "0x55", to: [SHOP] } : one)),
      })
      node.fault = (method) => (/^(debug_traceBlock|trace_block)/.test(method) ? { result: [] } : undefined)
      const source = yield* makeSource({ ...quick, url: node.url })
      const batches = yield* scan(source, 1, 1, watching({ ...payments, depth: "any" }))
      assert.include(
        batches.flatMap(({ skipped = [] }) => skipped.map(({ from }) => from)),
        1,
      )
    }),
  )

  it("hides no other pending transaction", () => {
    const ofSender = { 0: { hash: HASH, type: "0x55", to: [SHOP] }, 1: { hash: HASH, type: "0x2", to: SHOP } }
    assert.deepStrictEqual(
      readPool({ pending: { [SENDER]: ofSender } }).map(({ calls }) => calls.map(({ to }) => to)),
      [[], [SHOP]],
    )
  })

  it("differs from one of Ethereum's types, in which such a field is the node's fault", () => {
    assert.throws(() => readTransaction({ hash: HASH, type: "0x2", to: [SHOP] }, 0), /receiver/)
  })
})
