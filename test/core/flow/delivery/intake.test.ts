import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Intake, type IntakeMode } from "../../../../core/flow/delivery/intake.ts"
import type { DeliveryRow } from "../../../../core/storage/storage.ts"
import { undeliveredItem, undeliveredRow } from "./items.ts"

/** A table of undelivered rows that counts how often it is read. */
class Table {
  rows: Array<DeliveryRow> = []
  reads = 0

  readonly intake = (mode: IntakeMode) =>
    new Intake<never>(
      ({ afterSeq, limit, among }) =>
        Effect.sync(() => {
          this.reads++
          return this.rows.filter(({ seq }) => seq > afterSeq && (among?.includes(seq) ?? true)).slice(0, limit)
        }),
      mode,
      (row) => ({ row, slot: null, span: null }),
      () => false,
    )
}

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i)

const take = (intake: Intake<never>, rows = 10_000) =>
  Effect.map(intake.fill(), () => intake.take(rows).map(({ items }) => items.map(({ row }) => row.seq)))

const takeAll = Effect.fnUntraced(function* (intake: Intake<never>) {
  const units: Array<ReadonlyArray<number>> = []
  while (!intake.isEmpty) units.push(...(yield* take(intake, 64)))
  return units
})

describe("what a worker takes its rows from", () => {
  it.effect("reads undelivered rows page by page, without tearing a digest, before what it is handed", () =>
    Effect.gen(function* () {
      const table = new Table()
      table.rows = [
        ...range(1, 1_250).map((seq) => undeliveredRow(seq)),
        ...range(1_251, 1_900).map((seq) => undeliveredRow(seq, { digest: "long" })),
        ...range(1_901, 1_902).map((seq) => undeliveredRow(seq, { digest: "short" })),
      ]
      const intake = table.intake("backlog")
      const back = yield* Effect.forkChild(intake.untilBacklogRead, { startImmediately: true })
      // As much as may wait in memory.
      assert.strictEqual((yield* take(intake)).length, 1_024)
      assert.isUndefined(back.pollUnsafe())
      const units = yield* takeAll(intake)
      assert.deepStrictEqual(units.slice(1_250 - 1_024), [range(1_251, 1_900), [1_901, 1_902]])
      yield* Fiber.join(back)
      assert.isTrue(intake.isEmpty)
      yield* intake.enqueue([undeliveredItem(1_903), undeliveredItem(1_904)])
      assert.deepStrictEqual(yield* take(intake), [[1_903], [1_904]])
      assert.strictEqual(table.reads, 8)
    }),
  )

  it.effect("keeps a digest whole whatever stands between its members, also where a page ends", () =>
    Effect.gen(function* () {
      const table = new Table()
      table.rows = [
        ...range(1, 253).map((seq) => undeliveredRow(seq)),
        undeliveredRow(254, { digest: "torn" }),
        undeliveredRow(255),
        undeliveredRow(256, { digest: "torn" }),
        undeliveredRow(257),
        undeliveredRow(258, { digest: "torn" }),
        ...range(259, 700).map((seq) => undeliveredRow(seq)),
      ]
      const units = yield* takeAll(table.intake("backlog"))
      assert.deepStrictEqual(units.slice(252, 256), [[253], [254, 256, 258], [255], [257]])
      assert.deepStrictEqual(
        units.flat().toSorted((a, b) => a - b),
        range(1, 700),
      )
    }),
  )

  it.effect("lets who hands over wait while more than 1,024 rows wait", () =>
    Effect.gen(function* () {
      const intake = new Table().intake("enqueued")
      const handing = yield* Effect.forkChild(intake.enqueue(range(1, 1_100).map((seq) => undeliveredItem(seq))), {
        startImmediately: true,
      })
      assert.isUndefined(handing.pollUnsafe())
      assert.strictEqual((yield* take(intake, 100)).length, 100)
      yield* Fiber.join(handing)
      assert.strictEqual((yield* takeAll(intake)).length, 1_000)
      const stuck = yield* Effect.forkChild(intake.enqueue(range(1, 1_100).map((seq) => undeliveredItem(seq))))
      intake.close()
      yield* Fiber.join(stuck)
      assert.isTrue(intake.isEmpty)
    }),
  )

  it.effect("reads on while it pulls, as often as it is woken", () =>
    Effect.gen(function* () {
      const table = new Table()
      table.rows = range(1, 3).map((seq) => undeliveredRow(seq))
      const intake = table.intake("pulled")
      yield* intake.untilBacklogRead
      assert.deepStrictEqual(yield* takeAll(intake), [[1], [2], [3]])
      assert.deepStrictEqual(yield* take(intake), [])
      const { reads } = table
      const arrival = yield* Effect.forkChild(intake.arrival, { startImmediately: true })
      assert.isUndefined(arrival.pollUnsafe())
      table.rows.push(undeliveredRow(4))
      intake.wake()
      yield* Fiber.join(arrival)
      assert.deepStrictEqual(yield* takeAll(intake), [[4]])
      assert.strictEqual(table.reads, reads + 1)
    }),
  )

  it.effect("takes rows that are owed again first, each once", () =>
    Effect.gen(function* () {
      const table = new Table()
      table.rows = range(1, 300).map((seq) => undeliveredRow(seq))
      const intake = table.intake("pulled")
      assert.deepStrictEqual(yield* take(intake, 2), [[1], [2]])
      // One from before what was read, and one that lies ahead of it.
      intake.requeue([undeliveredItem(0, { kind: "retracted" }), undeliveredItem(299, { kind: "retracted" })])
      const units = yield* takeAll(intake)
      assert.deepStrictEqual(units.slice(0, 2), [[0], [3]])
      assert.deepStrictEqual(
        units.flat().filter((seq) => seq === 299),
        [299],
      )
      intake.requeue([undeliveredItem(5, { kind: "retracted" })])
      assert.deepStrictEqual(yield* take(intake), [[5]])
    }),
  )

  it("accepts more requeued rows than a call can have arguments", () => {
    const intake = new Table().intake("enqueued")
    intake.requeue(range(1, 200_000).map((seq) => undeliveredItem(seq, { kind: "retracted" })))
    assert.strictEqual(intake.take(Infinity).length, 200_000)
  })

  it.effect("brings an urgent row forward from the database, and keeps the order of the others", () =>
    Effect.gen(function* () {
      const table = new Table()
      table.rows = range(1, 1_000).map((seq) => undeliveredRow(seq, { monitor: seq === 900 ? "urgent" : "all" }))
      const intake = table.intake("pulled")
      assert.strictEqual(yield* intake.promote((monitor) => (monitor === "urgent" ? 2 : 0)), 1)
      // The look-ahead has this row already, so it is not added again.
      intake.requeue([undeliveredItem(500)])
      assert.deepStrictEqual((yield* takeAll(intake)).flat(), [900, ...range(1, 899), ...range(901, 1_000)])
    }),
  )

  it.effect("reads nothing more once it is ended", () =>
    Effect.gen(function* () {
      const table = new Table()
      table.rows = range(1, 1_000).map((seq) => undeliveredRow(seq))
      const intake = table.intake("pulled")
      yield* take(intake, 10)
      intake.end()
      assert.strictEqual((yield* takeAll(intake)).length, 246)
      assert.strictEqual(table.reads, 1)
      yield* intake.arrival
    }),
  )
})
