/*
 * If an action moves to another service under a new name, both names get each event until `formerly` joins them. The start
 * then leaves one delivery of each event, before it runs any. `second-delivery.ts` catches those that turn up later.
 */
import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { firstFew } from "../../base/text.ts"
import { MAYBE_DUPLICATE } from "../../storage/events.ts"
import { deliveryKey } from "../model/keys.ts"
import type { Subscriptions } from "../model/subscriptions.ts"
import { shownId } from "./job.ts"
import { releaseAbandoned } from "./recovery.ts"
import { mayHaveTakenEffect } from "./second-delivery.ts"
import { readCalls } from "../store/calls.ts"
import { RUNTIME } from "../store/name.ts"
import {
  dropSecondUnconfirmed,
  endAsDuplicates,
  joinedLateNotes,
  parkedDuplicateNotes,
  readTwinPairs,
  type Twin,
  type TwinPair,
} from "../store/second-deliveries.ts"
import type { Store } from "../store/store.ts"
import type { ChangeListener, ProcessParts } from "../subscribers/parts.ts"

/** The most deliveries that one transaction changes. */
const STEP = 200

/** How many parked deliveries the warning names. */
const NAMED = 10

type Parts = ProcessParts & ChangeListener

/**
 * What becomes of an unfinished delivery. If neither it nor its twin has begun, the older one stays, so that processes which
 * start together make the same choice.
 */
const fateOf = ({ delivery, twin }: TwinPair, hasCalled: (delivery: Twin) => boolean) => {
  const hasTwinBegun = twin.state === "succeeded" || twin.state === "running" || hasCalled(twin)
  if (!hasCalled(delivery)) return hasTwinBegun || twin.pk < delivery.pk ? "cancelled" : "kept"
  return hasTwinBegun && delivery.state !== "parked" ? "parked" : "kept"
}

/** Ends the second deliveries among these pairs, and returns them with their new states. */
const endPage = Effect.fnUntraced(function* (
  store: Store,
  pairs: ReadonlyArray<TwinPair>,
  { written, changed }: Parts,
) {
  const keys = pairs.flatMap(({ delivery, twin }) => [deliveryKey(store.name, delivery), deliveryKey(store.name, twin)])
  const calls = yield* written.read("read calls", (session) => readCalls(session, keys))
  const hasCalled = (delivery: Twin) => mayHaveTakenEffect(calls.get(deliveryKey(store.name, delivery)))
  const now = yield* Clock.currentTimeMillis
  const ended: Array<Twin> = []
  for (const [state, group] of Map.groupBy(pairs, (pair) => fateOf(pair, hasCalled))) {
    if (state === "kept") continue
    const deliveries = new Map(group.map(({ delivery }) => [delivery.pk, delivery]))
    const pks = yield* store.write("end duplicates", async (session) => {
      const changedPks = await endAsDuplicates(session, [...deliveries.keys()], state, now)
      if (state === "parked") {
        const notes = Array.from(changedPks, (pk) => ({ delivery: deliveryKey(store.name, deliveries.get(pk)!) }))
        await parkedDuplicateNotes.add(session, notes)
      }
      return changedPks
    })
    for (const pk of pks) ended.push({ ...deliveries.get(pk)!, state })
  }
  for (const claimed of ended) yield* changed({ store, claimed }, claimed.state, MAYBE_DUPLICATE.code)
  return ended
})

const endSecondsOf = Effect.fnUntraced(function* (
  store: Store,
  action: string,
  names: ReadonlyArray<string>,
  parts: Parts,
) {
  // A match that is confirmed meanwhile becomes a delivery, so these go first.
  if (store.name === RUNTIME)
    yield* store.write("drop unconfirmed matches", (session) => dropSecondUnconfirmed(session, names))
  const ended: Array<Twin> = []
  let after = 0
  while (true) {
    const pairs = yield* store.read("list deliveries", (session) => readTwinPairs(session, names, after, STEP))
    if (pairs.length === 0) break
    ended.push(...(yield* endPage(store, pairs, parts)))
    after = pairs.at(-1)!.delivery.pk
  }
  const { cancelled = [], parked = [] } = Object.groupBy(ended, ({ state }) => state)
  if (cancelled.length > 0) {
    const deliveries = counted(cancelled.length, "delivery", "deliveries")
    yield* Effect.logInfo(`action ${action} has ${deliveries} cancelled, which it got under another name too`)
  }
  if (parked.length === 0) return
  const ids = parked.map(({ pk }) => shownId(store.name, pk))
  yield* Effect.logWarning(
    `action ${action} may have called a provider under two of its names for the same event; ` +
      `ask the provider how often it has paid these parked deliveries: ${firstFew(ids, NAMED)}; ` +
      "if no delivery of an event has succeeded, retry one of them by its id (the one that was paid, if any), and cancel the rest",
  )
})

/**
 * Ends the second deliveries in one store. Every start looks for them, because the one that joined the names may have been
 * killed. An `Action.whileStanding` needs none of this, because it applies a match once under all its names.
 */
export const endSecondDeliveries = Effect.fnUntraced(function* (
  store: Store,
  { namesOf }: Subscriptions,
  parts: Parts,
) {
  const renamed = parts.registry.declared.filter(({ name, standing }) => !standing && namesOf(name).length > 1)
  if (renamed.length === 0) return
  yield* releaseAbandoned(store)
  for (const { name } of renamed) yield* endSecondsOf(store, name, namesOf(name), parts)
})

/** Reads the names that `formerly` has joined late. A program without a renamed action needs no query. */
export const readNamesJoinedLate = Effect.fnUntraced(function* (runtime: Store, { registry }: ProcessParts) {
  const hasRenamed = registry.declared.some(({ name }) => registry.namesOf(name).length > 1)
  const notes = hasRenamed ? yield* runtime.read("read joined names", joinedLateNotes.read) : []
  return new Set(notes.map(({ name }) => name))
})
