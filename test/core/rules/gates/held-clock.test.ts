import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../core/model/cursor.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { makeStepper } from "./stepper.ts"

/** A block for each second up to 20, without events. */
const setUp = Effect.gen(function* () {
  const stepper = yield* makeStepper("net", [{ gate: { type: "absence", window: "10s" } }])
  const { chain, interests, committed, send } = stepper
  for (let at = 1; at <= 20; at++) chain.add(at)
  return {
    ...stepper,
    /** Reads up to the head with this progress of a deferral in block 2, and returns the blocks of all alerts. */
    readWith: Effect.fnUntraced(function* (progress: { readonly next: number | null; readonly holdsClock?: boolean }) {
      const deferred = [{ interest: "net-0", from: 2, ...progress }]
      yield* send(({ emit }) => emit({ ...chain.batch(committed(), chain.head, interests.current), deferred }))
      return (yield* stepper.matches).map(({ cursor }) => cursor.primary)
    }),
  }
})

const inMemory = Effect.provide(layerSqlite({ path: ":memory:" }))

describe("the clock of an absence", () => {
  it.live("waits for a deferral that holds it, and then fires in the block where it was due", () =>
    Effect.gen(function* () {
      const { readWith } = yield* setUp
      assert.isEmpty(yield* readWith({ next: 2, holdsClock: true }))
      assert.deepStrictEqual(yield* readWith({ next: null, holdsClock: true }), [11])
    }).pipe(inMemory),
  )

  it.live("does not wait for other deferrals", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* (yield* setUp).readWith({ next: 2 }), [11])
    }).pipe(inMemory),
  )

  it.live("is not due at the end of a deferral if a rollback has stopped it", () =>
    Effect.gen(function* () {
      const { chain, interests, send, read, reorganise, readWith } = yield* setUp
      // A batch without times starts no clock, so that begins after the fork.
      yield* send(({ emit }) => emit({ ...chain.batch(endOf(0), 18, interests.current), times: [] }))
      yield* read()
      yield* reorganise(15)
      assert.isEmpty(yield* readWith({ next: null, holdsClock: true }))
    }).pipe(inMemory),
  )
})
