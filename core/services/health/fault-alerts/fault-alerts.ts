/*
 * Sends faults to the destinations of routes with `faults: true`. Every process runs this job, outside of any network.
 *
 * A fault that has lasted a minute opens an alert for each of its destinations. The alert is stored, then sent, and resolved
 * when all its faults are over. If it cannot be stored, it is sent all the same.
 * A notice is stored with the change that it tells of, and sent from here too.
 */
import { Array, Clock, Effect, FiberMap, Semaphore } from "effect"
import { noticeDestinations } from "../../../definitions/consequences/notices.ts"
import { backgroundJob } from "../../../plugin/background-job.ts"
import type { SinkRuntime } from "../../../flow/sinks/sink-handle.ts"
import type { StorageError } from "../../../storage/error.ts"
import { Storage } from "../../../storage/storage.ts"
import type { AllConditions } from "../conditions.ts"
import { Engine } from "../../../runtime/engine/engine.ts"
import { troubleFault } from "../faults/fault.ts"
import { type FaultAlert, isNotice } from "./alert.ts"
import { PRODUCT, reportOf } from "./message.ts"
import { faultDestinations, recipientsAt } from "./recipients.ts"
import { type FaultRef, idOf, type RootFault, rootOf } from "./root-faults.ts"
import { makeSend } from "./send.ts"
import { type Look, lookAt } from "./sighting.ts"
import { makeStore } from "./store.ts"
import { Timeline } from "./timeline.ts"

const EVERY = "5 seconds"

/** How long the database may keep a message waiting. */
const STORAGE_WAIT = "4 seconds"

/** How long a stop waits for messages in flight, and then for the database. */
const STOP_WAIT = "1 second"

/** A destination that has failed for this long after a fault has ended is no longer told of it. */
const FORGET_AFTER_MS = 3_600_000
/**
 * A destination that has failed for this long after a notice is no longer told of it. Nothing else repeats a notice.
 */
const FORGET_NOTICE_AFTER_MS = 7 * 24 * 3_600_000

const OUTAGE = troubleFault({ cause: "database_down", detail: null, since: null }, { kind: "server", resource: null })

const withinStopWait = (effect: Effect.Effect<unknown, unknown>) =>
  effect.pipe(Effect.interruptible, Effect.timeout(STOP_WAIT), Effect.ignore)

const pairOf = (sink: string, ref: FaultRef): string => `${sink} ${idOf(ref)}`

export const sendFaults = Effect.fnUntraced(function* (conditions: Effect.Effect<AllConditions>) {
  const engine = yield* Engine
  const { catalog, sinks } = engine
  const storage = yield* Storage
  const store = yield* makeStore
  const timeline = new Timeline()
  const storing = yield* Semaphore.make(1)
  const sending = yield* FiberMap.make<string>()
  /** The count of the changes that store notices, at the last read. */
  let readAt = -1
  let hasJoined = false
  let isStorageFailing = false

  /**
   * Runs database work with a timeout, and returns whether it worked. Only an outage is a fault of its own, so the
   * first failure in a row is logged.
   */
  const tryStorage = (work: Effect.Effect<unknown, StorageError>): Effect.Effect<boolean> =>
    work.pipe(
      storing.withPermits(1),
      Effect.timeout(STORAGE_WAIT),
      Effect.tapError((error) =>
        isStorageFailing
          ? Effect.void
          : Effect.logWarning(
              "alerts about faults are not stored, so they may be sent twice; check the database",
              error,
            ),
      ),
      Effect.isSuccess,
      Effect.tap((hasWorked) => Effect.sync(() => (isStorageFailing = !hasWorked))),
    )

  const send = makeSend(store.held, engine, tryStorage(store.write))

  /**
   * The runtime of a destination, or null if this process cannot send to it now. Another process may have the secret or
   * plugin that this one lacks.
   */
  const runtimeOf = (sink: string): SinkRuntime | null => {
    const handle = catalog.isDestination(sink) ? sinks.handle(sink) : null
    return handle?.paused === null ? handle.runtime : null
  }

  const isSinkGone = (sink: string): boolean =>
    sinks.get(sink) === undefined || sinks.handle(sink).runtime?.isDestination === false

  const isRemoved = ({ kind, resource }: FaultRef): boolean => {
    if (resource === null) return false
    if (kind === "monitor") return catalog.monitors.get(resource)?.stored.definition.enabled !== true
    return kind === "network" ? !catalog.networks.has(resource) : kind === "sink" && sinks.get(resource) === undefined
  }

  const alertOf = (sink: string, roots: Array.NonEmptyReadonlyArray<RootFault>): Omit<FaultAlert, "id"> => ({
    sink,
    group: roots[0].group,
    since: roots.reduce((first, { ref }) => Math.min(first, timeline.firstSeenAt(ref)), Infinity),
    report: reportOf(roots),
    faults: roots.map(({ ref }) => ref),
    isDelivered: false,
  })

  /** Tells the other processes what this one sees, and takes over what those that have ended left open. */
  const syncWithOthers = Effect.fnUntraced(function* ({ sighting }: Look, now: number) {
    const theirs = store.others().flatMap(({ faults }) => faults)
    const sees = theirs.filter((ref) => ["present", "hidden"].includes(sighting(ref))).map(idOf)
    hasJoined = true
    yield* store.renew([...new Set(sees)], now)
    yield* store.read(now)
    yield* store.removeEnded(now, (id, since) => {
      const outage = rootOf(OUTAGE, [])
      for (const sink of recipientsAt(catalog, now)(outage)) {
        store.open({ ...alertOf(sink, [outage]), since, faults: [], end: { at: now, how: "unrecorded" } }, id)
      }
    })
    yield* store.takeOver(
      (sink) => runtimeOf(sink) !== null || isSinkGone(sink),
      ({ faults, report }) => faults.forEach((ref) => timeline.takenOver(ref, report.cause, now)),
    )
  })

  /**
   * Moves an alert whose fault is not present, and names no problem, on to the current faults with its key and
   * severity. That also covers an alert that release 0.4.0 has opened, and one about a network that has failed and now
   * catches up.
   */
  const continueAlerts = ({ roots, sighting }: Look, now: number): void => {
    const byKey = Map.groupBy(roots, ({ ref }) => ref.key)
    for (const one of store.held) {
      const { faults, report } = one.alert
      const continued = faults.flatMap((ref) => {
        if (ref.problem !== undefined || sighting(ref) === "present") return [ref]
        const heirs = byKey.get(ref.key)?.flatMap((root) => (root.severity === report.severity ? [root.ref] : [])) ?? []
        for (const heir of heirs) timeline.alerted(heir, now)
        return heirs.length > 0 ? heirs : [ref]
      })
      if (continued.some((ref, i) => ref !== faults[i])) one.alert = { ...one.alert, faults: continued }
    }
  }

  const endAlerts = ({ roots, sighting }: Look, now: number): void => {
    const elsewhere = store.seenByOthers()
    const over = timeline.look(
      roots.map(({ ref }) => ref),
      (ref) => {
        const here = sighting(ref)
        if (here === "present") return here
        return ref.kind === "monitor" && isRemoved(ref) ? "absent" : elsewhere.has(idOf(ref)) ? "hidden" : here
      },
      now,
    )
    for (const one of store.held) {
      const last = one.alert.faults.find((ref) => over.has(idOf(ref)))
      if (last === undefined) continue
      const faults = one.alert.faults.filter((ref) => !over.has(idOf(ref)))
      const end = { at: over.get(idOf(last))!, how: isRemoved(last) ? "removed" : "recovered" } as const
      one.alert = { ...one.alert, faults, ...(faults.length === 0 && { end }) }
    }
  }

  /** Returns the pairs of a sink and a fault that routes and silences want sent. */
  const openAlerts = ({ roots }: Look, now: number): ReadonlySet<string> => {
    const alerts = [...store.held.values().map(({ alert }) => alert), ...store.others()]
    const covered = new Set(alerts.flatMap(({ sink, faults }) => faults.map((ref) => pairOf(sink, ref))))
    const recipientsOf = recipientsAt(catalog, now)
    const wanted = roots.flatMap((root) => recipientsOf(root).map((sink) => ({ sink, root })))
    // Another server's alert that names no problem covers all problems of its key. 0.4.0 stored only such alerts.
    const joint = new Set(store.others().flatMap(({ sink, faults }) => faults.map((ref) => pairOf(sink, ref))))
    const isCovered = ({ sink, root: { ref } }: (typeof wanted)[number]) =>
      covered.has(pairOf(sink, ref)) || joint.has(`${sink} ${ref.key}`)
    for (const { root } of wanted.filter(isCovered)) timeline.alerted(root.ref, now)
    const lacking = wanted.filter((one) => !isCovered(one) && runtimeOf(one.sink) !== null)
    for (const group of Object.values(Array.groupBy(lacking, ({ sink, root }) => `${sink} ${root.group}`))) {
      // Younger faults of the group go along, so that monitors which fail one by one do not each send a message.
      if (!group.some(({ root }) => timeline.isDue(root.ref))) continue
      for (const { root } of group) timeline.alerted(root.ref, now)
      store.open(
        alertOf(
          group[0].sink,
          Array.map(group, ({ root }) => root),
        ),
      )
    }
    return new Set(wanted.map(({ sink, root }) => pairOf(sink, root.ref)))
  }

  /** Gives a notice whose sink is gone to the destinations that lack it. Returns false if no destination is left. */
  const passOn = (notice: FaultAlert): boolean => {
    const destinations = noticeDestinations(catalog, sinks).filter((sink) => !isSinkGone(sink))
    const { recipients = [], since, report } = notice
    // Several of its sinks may be gone.
    const isHeldFor = (sink: string) =>
      store.held
        .values()
        .some(({ alert }) => alert.sink === sink && alert.since === since && alert.report.text === report.text)
    for (const sink of destinations.filter((one) => !recipients.includes(one) && !isHeldFor(one)))
      store.open({ ...notice, sink, recipients: Array.union(recipients, destinations) })
    return destinations.length > 0
  }

  /**
   * Adapts the alerts to changes of their sinks. An incident at a receiver that its sink no longer has becomes a fault,
   * and the new receiver is told. An alert is dropped if its sink is gone, or if it ended long ago and was never
   * delivered. A notice is first passed on to the remaining destinations.
   */
  const followSinks = Effect.fnUntraced(function* (now: number) {
    for (const one of store.held) {
      const { sink, id, receivers = [], isDelivered, end } = one.alert
      const runtime = runtimeOf(sink)
      const current = isSinkGone(sink) ? [] : runtime === null ? receivers : (runtime.receivers ?? [])
      const former = Array.difference(receivers, current)
      for (const receiver of former) {
        yield* storage.addIncident({ network: "", sink, receiver }, { alertId: id, monitor: PRODUCT })
      }
      if (former.length > 0) one.alert = { ...one.alert, isDelivered: false, receivers: [] }
      const forgetAfterMs = isNotice(one.alert) ? FORGET_NOTICE_AFTER_MS : FORGET_AFTER_MS
      const isTooOld = !isDelivered && now - (end?.at ?? now) >= forgetAfterMs
      if (isTooOld || (isSinkGone(sink) && (!isNotice(one.alert) || passOn(one.alert)))) store.held.delete(one)
    }
  })

  const leave = Effect.suspend(() =>
    hasJoined ? Effect.map(tryStorage(store.leave), (hasLeft) => void (hasJoined = !hasLeft)) : Effect.void,
  )

  const step = Effect.gen(function* () {
    // Without any route for faults, alerts may still be open, and a watch or a silence may have left a notice.
    const changes = catalog.watches.changes + catalog.noticeChanges
    if (readAt !== changes && (yield* tryStorage(Effect.flatMap(Clock.currentTimeMillis, store.read)))) readAt = changes
    if (faultDestinations(catalog).length + store.held.size + store.others().length === 0) {
      timeline.clear()
      return yield* leave
    }
    const look = yield* lookAt(yield* conditions)
    const now = yield* Clock.currentTimeMillis
    const isShared = yield* tryStorage(syncWithOthers(look, now))
    if (!isShared) store.forgetProcesses()
    continueAlerts(look, now)
    endAlerts(look, now)
    const wanted = openAlerts(look, now)
    if (isShared) yield* tryStorage(Effect.andThen(followSinks(now), store.write))
    const isWanted = ({ sink, faults }: FaultAlert) => faults.some((ref) => wanted.has(pairOf(sink, ref)))
    for (const [sink, alerts] of Map.groupBy(store.held, ({ alert }) => alert.sink)) {
      const runtime = runtimeOf(sink)
      if (runtime === null) continue
      const sent = send(runtime, alerts, isWanted).pipe(
        Effect.catchDefect((defect) =>
          Effect.logError("could not send faults; trying again. Report this as a bug", defect),
        ),
        Effect.annotateLogs({ sink }),
      )
      yield* FiberMap.run(sending, sink, sent, { onlyIfMissing: true })
    }
  })

  yield* Effect.addFinalizer(() =>
    hasJoined ? Effect.andThen(withinStopWait(FiberMap.awaitEmpty(sending)), withinStopWait(leave)) : Effect.void,
  )
  return yield* backgroundJob("send faults", step, { before: EVERY })
}, Effect.scoped)
