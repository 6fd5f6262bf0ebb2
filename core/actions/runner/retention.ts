import { Clock, Effect } from "effect"
import { isRescanDue, keptEventsPauseMs, type Pass } from "../../storage/operations/sweep.ts"
import { deliveryKey } from "../model/keys.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import {
  BEFORE_ALL_EVENTS,
  type EventPlace,
  forget,
  readKept,
  readOldEvents,
  readSucceeded,
  removeEvents,
  type Settled,
} from "../store/sweep.ts"

/** How many deliveries or events one step of a sweep reads, which keeps the step to a few ms. */
const STEP = 200

/** How many deliveries a sweep remembers to look at again. The records of further ones may stay. */
const MAX_PASSED = 100_000

/**
 * Removes the events whose deliveries all succeeded or were cancelled more than `retentionMs` ago. The records of a
 * succeeded delivery are removed after half that time, because they can only be found through its event, and networks
 * prune the events of matches.
 */
export const makeSweep = (store: Store, written: Store, retentionMs: number): Effect.Effect<void, StoreFailed> => {
  if (store.testId !== undefined) return Effect.void
  let seen = 0
  /** The deliveries of matches that still needed their records when the scan passed them. */
  const passed: Array<Settled> = []

  const forgetRecords = (over: ReadonlyArray<Settled>) => {
    if (over.length === 0) return Effect.void
    const keys = over.map((one) => deliveryKey(store.name, one))
    const subjects = over.map(({ matchId }, i) => matchId ?? keys[i]!)
    return written.write("remove delivery records", (session) => forget(session, keys, subjects))
  }

  const forgetSucceeded: Effect.Effect<void, StoreFailed> = Effect.gen(function* () {
    const before = (yield* Clock.currentTimeMillis) - retentionMs / 2
    const { over, kept, last, more } = yield* store.read("read succeeded deliveries", (session) =>
      readSucceeded(session, seen, before, STEP),
    )
    yield* forgetRecords(over)
    seen = last
    if (passed.length < MAX_PASSED) passed.push(...kept.filter(({ matchId }) => matchId !== null))
    if (more) yield* Effect.andThen(Effect.yieldNow, forgetSucceeded)
  })

  const forgetPassed = Effect.gen(function* () {
    const some = passed.slice(0, STEP)
    if (some.length === 0) return
    const before = (yield* Clock.currentTimeMillis) - retentionMs / 2
    const pks = some.map(({ pk }) => pk)
    const kept = yield* store.read("read kept deliveries", (session) => readKept(session, pks, before))
    yield* forgetRecords(some.filter(({ pk }) => !kept.has(pk)))
    passed.push(...passed.splice(0, STEP).filter(({ pk }) => kept.has(pk)))
  })

  let unfinishedPass: (Pass & { place: EventPlace }) | undefined
  const removeOld: Effect.Effect<void, StoreFailed> = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    const pass = (unfinishedPass ??= { place: BEFORE_ALL_EVENTS, kept: 0, startedAt: now })
    const { seqs, over, scanned, last } = yield* store.read("read old events", (session) =>
      readOldEvents(session, pass.place, now - retentionMs, STEP),
    )
    yield* forgetRecords(over)
    if (seqs.length > 0) yield* store.write("remove events", (session) => removeEvents(session, seqs))
    pass.place = last
    pass.kept += scanned - seqs.length
    if (scanned === STEP) yield* Effect.andThen(Effect.yieldNow, removeOld)
    else if (isRescanDue(pass, STEP, now, keptEventsPauseMs(retentionMs))) unfinishedPass = undefined
  })

  return Effect.all([forgetPassed, forgetSucceeded, removeOld], { discard: true })
}
