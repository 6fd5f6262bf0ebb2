/*
 * Keeps an action whose names were joined late from running an event under both. The start ends the second deliveries that
 * it finds (`joined-names.ts`), but one can also turn up later: when the lease of a killed worker expires, when a match gets
 * its confirmations, or when a transaction commits that has emitted the event before the start.
 */
import { Effect } from "effect"
import { deliveryKey } from "../model/keys.ts"
import { type RecordedCall, readCalls } from "../store/calls.ts"
import type { StoreFailed } from "../store/error.ts"
import {
  BOTH_NAMES_HAVE_CALLED,
  GOT_UNDER_OTHER_NAME,
  parkedDuplicateNotes,
  readTwinsOf,
} from "../store/second-deliveries.ts"
import type { Job } from "./job.ts"
import type { JobResult } from "./result.ts"
import type { Running } from "./running.ts"

const CANCELLED_UNDER_OTHER_NAME =
  "the same event's delivery under the action's other name was cancelled; cancel this one too, or retry it if the event should run"

const OTHER_NAME_IS_RUNNING = "the same event's delivery under the action's other name is running"

/** Whether one of a delivery's calls may have taken effect. */
export const mayHaveTakenEffect = (calls: ReadonlyArray<RecordedCall> = []): boolean =>
  calls.some(({ state }) => state === "intent" || state === "done")

/**
 * The result of a delivery that must not run now, because of the same event's delivery under another name (its twin). If
 * neither has begun, the older one runs. A delivery is parked only once, so that an operator's retry runs it.
 */
export const checkSecondDelivery = Effect.fnUntraced(function* (
  { store, claimed, calls }: Job,
  { registry, written, namesJoinedLate }: Running,
): Effect.fn.Return<JobResult | undefined, StoreFailed> {
  if (namesJoinedLate.size === 0) return undefined
  const names = registry.namesOf(claimed.action)
  // A retraction can be owed under both names.
  if (claimed.kind === "retracted" || !names.some((name) => namesJoinedLate.has(name))) return undefined

  const twins = yield* store.read("list deliveries", (session) => readTwinsOf(session, claimed, names))
  if (twins.length === 0) return undefined
  const note = { delivery: deliveryKey(store.name, claimed) }
  const wasParkedBefore = yield* store.read("read delivery records", (session) =>
    parkedDuplicateNotes.has(session, note),
  )
  if (wasParkedBefore) return undefined

  const twinKeys = twins.map((twin) => deliveryKey(store.name, twin))
  const twinCalls = yield* written.read("read calls", (session) => readCalls(session, twinKeys))
  const hasCalled = mayHaveTakenEffect(calls)
  const reason = hasCalled ? BOTH_NAMES_HAVE_CALLED : GOT_UNDER_OTHER_NAME
  for (const twin of twins) {
    const hasTwinCalled = mayHaveTakenEffect(twinCalls.get(deliveryKey(store.name, twin)))
    if (twin.isDuplicate && !hasTwinCalled) continue
    if (twin.state === "cancelled") return { kind: "duplicate", reason: CANCELLED_UNDER_OTHER_NAME }
    if (hasTwinCalled || twin.state === "succeeded") return { kind: "duplicate", reason }
    const isTwinOlder = twin.pk < claimed.pk
    if (isTwinOlder && !hasCalled) return { kind: "duplicate", reason }
    // If both were claimed at once, the twin is about to be parked.
    if (twin.state === "running") return { kind: "postponed", reason: OTHER_NAME_IS_RUNNING }
  }
  return undefined
})
