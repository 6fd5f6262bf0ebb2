import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { endOf, nextOf } from "../../../../core/model/cursor.ts"
import { choices, seed } from "../../../support/seed.ts"
import { type FoldGate, naiveFold } from "./naive-fold.ts"
import { makeStepper } from "./stepper.ts"

/** Each as it is written, and with what the naive fold needs in addition. */
const GATES = [
  [{ type: "edge", by: "key", repeat: "1m" }, { repeatMs: 60_000 }],
  [{ type: "edge", by: "key", repeat: "200s" }, { repeatMs: 200_000 }],
  [{ type: "edge", by: "key", repeat: "1m", repeatWhen: "value >= 6" }, { repeatMs: 60_000 }],
  [{ type: "sum", of: "value", above: "11", window: "3m", by: "key" }, {}],
  [{ type: "max_once", window: "2m", by: "key" }, { windowMs: 120_000 }],
  [{ type: "absence", window: "1m", repeat: "90s" }, { repeatMs: 90_000 }],
  [{ type: "absence", window: "2m", by: "key" }, {}],
  [{ type: "absence", window: "1m", by: "key", opens: "value % 3 == 0" }, {}],
] as const

const recordOf = (primary: number) => ({ key: "deferred", value: `${primary}`, cursor: { primary, secondary: 0 } })

/**
 * Plays one random history in which a source defers blocks, as `evm-rpc` does: each gets a record, is emitted late and in
 * order, and is forgotten by a later batch. The process dies after any transaction.
 */
export const playDeferrals = Effect.fnUntraced(function* (history: number) {
  const { between, chance } = choices(history * 104_729)
  const monitors = GATES.map(([gate]) => ({ predicate: "value >= 3", gate }))
  const { chain, definitions, interests, committed, send, ...stepper } = yield* makeStepper(`d${history}`, monitors)
  let waiting: Array<number> = []
  let finished: Array<number> = []
  /** The deferral before each, if that was still waiting. */
  const before = new Map<number, number | undefined>()

  const defer = (primary: number) => {
    before.set(primary, waiting.at(-1))
    waiting.push(primary)
  }
  const resume = Effect.map(stepper.storedRecords, (records) => {
    ;[waiting, finished] = [[], []]
    for (const primary of records.map(({ cursor }) => cursor.primary).toSorted((a, b) => a - b)) defer(primary)
  })
  const commits = (mayDie: boolean) => (mayDie && chance(0.2) ? between(0, 3) : Infinity)

  const read = Effect.fnUntraced(function* (to: number, mayDie: boolean) {
    const whole = chain.batch(committed(), to, interests.current)
    // A block that is partly stored was on time.
    const first = committed().primary + 1
    const from = waiting.length > 0 ? first : between(first, to + 3)
    const held = new Set(whole.events.map(({ cursor }) => cursor.primary).filter((primary) => primary >= from))
    held.forEach(defer)
    const [next = null, forgotten] = [waiting[0], finished.splice(0)]
    const oldest = forgotten[0] ?? next
    const batch = {
      ...whole,
      events: whole.events.filter(({ cursor }) => !held.has(cursor.primary)),
      records: Array.from(held, recordOf),
      forget: forgotten.map(recordOf),
      deferred:
        oldest === null ? [] : definitions.map(({ id }) => ({ interest: id, from: oldest, next, holdsClock: true })),
    }
    if (!(yield* send(({ emit }) => emit(batch), commits(mayDie)))) yield* resume
  })

  const emitLate = Effect.fnUntraced(function* (mayDie: boolean) {
    const next = waiting[0]!
    for (const { id } of definitions) {
      const batch = chain.batch(endOf(next - 1), next, interests.current, (_, monitor) => monitor === id)
      const deferral = { interest: id, from: before.get(next) ?? next, next, holdsClock: true }
      if (!(yield* send(({ late }) => late({ ...batch, deferral }), commits(mayDie && chance(0.3)))))
        return yield* resume
    }
    finished.push(waiting.shift()!)
  })

  for (let step = 0; step < 16; step++) {
    const action = between(0, 9)
    if (action < 5) {
      for (let n = between(0, 6); n > 0; n--) {
        const readings = Array.from({ length: between(0, 2) * between(0, 1) }, (_, at) => ({
          key: `k${between(1, 3)}`,
          value: between(0, 9),
          at,
        }))
        chain.add(chain.blocks.at(-1)!.time / 1000 + between(0, 4) * 20, readings)
      }
      yield* read(chain.head, true)
    } else if (action < 9) for (let n = between(1, 4); n > 0 && waiting.length > 0; n--) yield* emitLate(true)
    else {
      const kept = Math.max(0, nextOf(committed()) - 1 - between(0, 4))
      // Deferrals before the fork are emitted while the source has not noticed it yet.
      for (const { time } of chain.blocks.splice(kept + 1)) chain.add(time / 1000)
      while (waiting[0]! <= kept && chance(0.8)) yield* emitLate(false)
      yield* stepper.reorganise(kept)
      yield* resume
    }
  }
  yield* read(chain.head, false)
  while (waiting.length > 0) yield* emitLate(false)
  yield* read(chain.head, false)

  const blocksFor = (gate: object) =>
    chain.blocks.map(({ primary, time, readings }) => ({
      number: primary,
      time,
      events: readings.map(({ key, value }) => ({
        key: "by" in gate ? key : "",
        opens: "opens" in gate && value % 3 === 0,
        holds: value >= 3,
        repeatWhen: value >= 6,
        amount: BigInt(value),
      })),
    }))
  const all = yield* stepper.matches
  for (const [i, [gate, workedOut]] of GATES.entries()) {
    assert.sameMembers(
      all
        .filter(({ monitor }) => monitor === definitions[i]!.id)
        .map(({ cursor, event, alert, sum }) =>
          [cursor.primary, alert ? alert.key : event["key"], alert?.status, alert?.reminder, alert?.update, sum].join(),
        ),
      naiveFold({ ...gate, ...workedOut } as FoldGate, blocksFor(gate), new Map("by" in gate ? [] : [["", 0]])).map(
        ({ block, key, status, reminder, update, sum }) => [block, key, status, reminder, update, sum].join(),
      ),
      `seed ${seed}, history ${history} of ${JSON.stringify(gate)}`,
    )
  }
}, Effect.scoped)
