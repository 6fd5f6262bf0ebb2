import { Clock, Effect } from "effect"
import type { Throttle } from "../model/policy.ts"
import type { Match } from "../model/sink-event.ts"
import { Permanent } from "../plugin/error.ts"
import type { Sink } from "../plugin/sink.ts"
import { type DeliveryRow, type Outcome, Storage } from "../storage/storage.ts"
import type { AttemptPolicy } from "./attempt-policy.ts"
import { deliverWithRetry, type DeliveryResult, reasonOf } from "./attempts.ts"
import type { Draining } from "./draining.ts"
import { type NetworkFault, OwnedNetwork } from "./owned-network.ts"
import { reopenedBy } from "./reopened.ts"
import { Resenders } from "./senders.ts"
import type { DeliveryServices } from "./services.ts"
import type { Settlement, Settler } from "./settler.ts"
import type { SinkHandle, SinkRuntime } from "./sink-handle.ts"
import { secondsOf } from "../ownership/status.ts"
import { throttleApplies, type Reservation, throttledReason, ThrottleWindow } from "./throttle.ts"
import { halvesOf, isRetraction, nameOf, offersOf, partOf, spansOf, toSent, type Unit, withoutLeft } from "./unit.ts"
import { untilStored } from "../ownership/until-stored.ts"

export interface UnitRunnerOptions {
  readonly sink: string
  /** Whether the sink has a durable buffer. Changing that requires a new worker. */
  readonly isDurable: boolean
  readonly settler: Settler
  readonly draining: Draining
  readonly policy: AttemptPolicy
  /** A reason, other than a pause, to turn rows into dead letters without an attempt. */
  readonly refusal?: (handle: SinkHandle) => string | null
}

/** Delivers units through the sink's current runtime. */
export interface UnitRunner {
  /** Marks units as offered, which must be stored before they are sent. */
  readonly offer: (units: ReadonlyArray<Unit>) => Effect.Effect<void, NetworkFault>
  /**
   * Delivers units one by one and passes their outcomes to the settler. If the sink changes, the current attempt is
   * interrupted and repeated. Returns false if it gave up because of a drain.
   *
   * @param more whether other units are waiting after these
   */
  readonly run: (units: ReadonlyArray<Unit>, more: () => boolean) => Effect.Effect<boolean, NetworkFault>
  /** Why units currently become dead letters without an attempt, if they do. */
  readonly refusal: () => string | null
  /** Describes what delays the deliveries; null if nothing does. */
  readonly delayReason: (now: number) => string | null
  /** When the last unit had its outcome, in ms; 0 before the first. */
  readonly lastOutcomeAt: () => number
}

/** An attempt that takes this long is reported as the cause of a wait. */
const SLOW_MS = 2_000

/** The units being delivered. Those before `next` have an outcome. */
interface Run {
  units: Array<Unit>
  next: number
  /** The outcomes of the unit at `next`, while the settler has no room for them. */
  ended: ReadonlyArray<Settlement> | null
  readonly more: () => boolean
}

/** The units before `end` may be sent now, under this reservation. */
interface Admission {
  readonly end: number
  readonly throttle: Throttle | null
  readonly reservation: Reservation
}

type Dead = DeliveryResult & { readonly _tag: "Dead" }

/** The result of a delivery that gets no attempt because earlier ones showed that the sink is down. */
const SINK_DOWN: Dead = { _tag: "Dead", attempts: 0, reason: "transient: sink down", rejected: false, failure: null }

/** Attempts that earlier runs made at a unit. */
const earlierOf = ({ items }: Unit): number => items.reduce((most, { row }) => Math.max(most, row.attempts), 0)

export const makeUnitRunner = Effect.fnUntraced(function* (
  options: UnitRunnerOptions,
): Effect.fn.Return<UnitRunner, never, DeliveryServices> {
  const { sink, isDurable, settler, draining, policy } = options
  const storage = yield* Storage
  const { owner, lease, metrics, status, sinkHandle, onGone } = yield* OwnedNetwork
  const resender = (yield* Resenders).of(sink)
  const handle = sinkHandle(sink)
  const clock = yield* Clock.Clock
  const window = new ThrottleWindow()
  /** Deliveries in flight. `since` is the start of the current attempt in ms, or null while there is none. */
  const inFlight = new Set<{ since: number | null; readonly timeoutMs: number }>()
  let lastOutcomeAt = 0
  /** The refusal that was logged last, so that it is logged only once. */
  let refusing: string | null = null
  /** A retraction has failed, and the resender does not know of it until that is written. */
  let hasUnwrittenFailure = false

  const annotate = ({ items }: Unit) => {
    const { monitor, matchId } = items[0]!.row
    return Effect.annotateLogs(items.length === 1 ? { sink, monitor, match: matchId } : { sink, firstMatch: matchId })
  }

  /** Rows in a durable buffer do not block the network, except those minted before the buffer became durable. */
  const showError = (reason: string | null, { items }: Unit) => {
    const holdsUp = !isDurable || items.some(({ slot }) => slot !== null)
    if (reason === null || !holdsUp) status.sinks.delete(sink)
    else status.sinks.set(sink, reason)
  }

  const offer = Effect.fnUntraced(function* (units: ReadonlyArray<Unit>) {
    for (const piece of offersOf(units)) {
      yield* storage.settle(owner, { outcomes: [], ...piece }).pipe(untilStored(status))
    }
    for (const unit of units) unit.write = "nothing"
  })

  /** Resends failed retractions before an attempt to deliver matches; null if there are none. */
  const resendBefore = (unit: Unit, runtime: SinkRuntime, isLast: boolean) => {
    if (isRetraction(unit) || (resender.isClear() && !hasUnwrittenFailure)) return null
    return Effect.gen(function* () {
      if (hasUnwrittenFailure) yield* settler.written
      hasUnwrittenFailure = false
      const matches = unit.items.map(({ row }) => row)
      return yield* resender.before(matches, runtime, isLast)
    })
  }

  const attempts = (
    unit: Unit,
    runtime: SinkRuntime,
    reopens: Match | undefined,
  ): Effect.Effect<DeliveryResult, NetworkFault> =>
    Effect.suspend(() => {
      const allowed = policy.next(runtime)
      if (allowed === null) return Effect.succeed(SINK_DOWN)
      const retry = isDurable ? { ...allowed, maxAttempts: Number.POSITIVE_INFINITY } : allowed
      const { event, delivery } = toSent(unit)
      const { timeoutMs } = runtime.sink
      const earlier = earlierOf(unit)
      const own: { since: number | null; readonly timeoutMs: number } = { since: null, timeoutMs }
      inFlight.add(own)
      let made = 0
      const watched: Sink = {
        timeoutMs,
        deliver: (event, delivery) => {
          own.since = clock.currentTimeMillisUnsafe()
          made++
          return runtime.sink.deliver(event, delivery)
        },
      }
      const onRetry = (reason: string, attempt: number) => {
        own.since = null
        showError(reason, unit)
        metrics.count("failedAttempts", 1, { sink })
        const count = isDurable ? `attempt ${attempt}` : `attempt ${attempt} of ${retry.maxAttempts}`
        return Effect.logWarning(`${nameOf(unit)} failed (${count}): ${reason}`).pipe(annotate(unit))
      }
      const trace = { network: owner.network, sink, parents: () => spansOf(unit) }
      const before = (isLast: boolean) => resendBefore(unit, runtime, isLast)
      const terms = { trace, retry, earlier, lease, draining, before, onRetry, secret: runtime.secret }
      return Effect.onExit(
        deliverWithRetry(watched, event, reopens ? { ...delivery, reopens } : delivery, terms),
        (exit) => {
          inFlight.delete(own)
          // No result counts the attempts of an interrupted delivery. One that a drain or a pause cuts off is left out.
          const isCutOff = own.since !== null && (draining.isBegun || handle.paused !== null)
          if (exit._tag === "Failure") unit.attempts += isCutOff ? made - 1 : made
          return Effect.void
        },
      )
    })

  const refusal = (): string | null => {
    const { paused } = handle
    if (paused !== null && !isDurable) return `permanent: sink paused: ${paused}`
    return options.refusal?.(handle) ?? null
  }

  const delayReason = (now: number): string | null => {
    const all = [...inFlight]
    const longest = now - Math.min(now, ...all.flatMap(({ since }) => since ?? []))
    if (longest >= SLOW_MS) return `an attempt has taken ${secondsOf(longest)} s so far`
    const waiting = all.filter(({ since }) => since === null)
    if (waiting.some(({ timeoutMs }) => !lease.covers(timeoutMs))) {
      return "no attempt can start until the lease is renewed"
    }
    return waiting.length > 0 ? "an attempt failed and will be retried after a backoff" : null
  }

  /**
   * Enqueues a unit's outcomes and advances in one step. A change of the sink between the two would leave a row without
   * an outcome, or complete its slot twice. If a change interrupts the wait for room, `run.ended` keeps the outcomes.
   */
  const enqueueOutcomes = (run: Run): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (run.ended === null) return Effect.void
      if (!settler.trySettle(run.ended)) return Effect.andThen(settler.room, enqueueOutcomes(run))
      run.ended = null
      run.next++
      lastOutcomeAt = clock.currentTimeMillisUnsafe()
      return Effect.void
    })

  const finish = (run: Run, unit: Unit, outcomeOf: (row: DeliveryRow) => Outcome): Effect.Effect<void> => {
    run.ended = unit.items.map((item) => ({ item, outcome: outcomeOf(item.row) }))
    return enqueueOutcomes(run)
  }

  /** Turns units into dead letters without an attempt. */
  const refuse = Effect.fnUntraced(function* (run: Run, end: number, reason: string) {
    const units = run.units.slice(run.next, end)
    for (const unit of units) {
      yield* finish(run, unit, ({ seq, attempts }) => ({
        seq,
        state: "dead",
        attempts: attempts + unit.attempts,
        reason,
      }))
    }
    if (refusing === reason) return
    refusing = reason
    yield* Effect.logWarning(`deliveries become dead letters without an attempt: ${reason}`).pipe(
      Effect.annotateLogs({ sink }),
    )
  })

  /** Returns false if a drain begins before the wait ends. */
  const waitUnlessDraining = (until: Effect.Effect<void>) =>
    Effect.raceFirst(Effect.as(until, true), Effect.as(draining.begun, false)).pipe(
      Effect.map((continues) => continues && !draining.isBegun),
    )

  /** Admits as many units as the throttle allows; null if none. */
  const admit = Effect.fnUntraced(function* (run: Run, throttle: Throttle | null): Effect.fn.Return<Admission | null> {
    const { units, next } = run
    if (throttle === null) return { end: units.length, throttle, reservation: window.none }
    const now = yield* Clock.currentTimeMillis
    const left = window.left(throttle, now)
    let end = next
    let matches = 0
    for (; end < units.length; end++) {
      if (!throttleApplies(units[end]!)) continue
      if (matches === left) break
      matches++
    }
    if (end === next) return null
    return { end, throttle, reservation: matches === 0 ? window.none : window.reserve(throttle, matches, now) }
  })

  /**
   * Throttled matches wait in a durable buffer, and otherwise become dead letters. Returns false if a drain ends the
   * wait.
   */
  const holdBack = Effect.fnUntraced(function* (run: Run, throttle: Throttle, changed: Effect.Effect<void>) {
    if (isDurable) {
      const change = Effect.raceFirst(changed, window.changed)
      const wait = window.waitMs(throttle, yield* Clock.currentTimeMillis)
      return yield* waitUnlessDraining(Number.isFinite(wait) ? Effect.raceFirst(Effect.sleep(wait), change) : change)
    }
    let end = run.next
    while (end < run.units.length && throttleApplies(run.units[end]!)) end++
    metrics.count("throttled", end - run.next, { sink })
    yield* refuse(run, end, throttledReason(throttle))
    return true
  })

  /** Turns the matches that a sink blames for a digest into dead letters, and leaves the rest as the next unit. */
  const dropBlamed = Effect.fnUntraced(function* (run: Run, unit: Unit, { failure, attempts: failed }: Dead) {
    if (failure?._tag !== "Permanent" || failure.matches === undefined) return false
    const reasons = new Map(failure.matches.map(({ id, reason }) => [id, reasonOf(new Permanent({ reason }))]))
    const { bad, rest } = Object.groupBy(unit.items, ({ row }) => (reasons.has(row.matchId) ? "bad" : "rest"))
    if (bad === undefined) return false
    const blamed = partOf(unit, bad, failed)
    run.units.splice(run.next, 1, blamed, ...(rest === undefined ? [] : [partOf(unit, rest, failed)]))
    showError(null, unit)
    yield* finish(run, blamed, ({ seq, attempts, matchId }) => ({
      seq,
      state: "dead",
      attempts: attempts + blamed.attempts,
      reason: reasons.get(matchId)!,
    }))
    yield* logDeadLetter(blamed, earlierOf(blamed) + blamed.attempts, reasons.get(bad[0]!.row.matchId)!)
    // Otherwise a restart could find the rows of two digests interleaved, and cut the new one at the end of a page.
    yield* settler.written
    return true
  })

  const deliverUpTo = Effect.fnUntraced(function* (
    run: Run,
    admission: Admission,
    runtime: SinkRuntime,
  ): Effect.fn.Return<"continue" | "given up", NetworkFault> {
    const { end, throttle, reservation } = admission
    while (run.next < end) {
      const unit = withoutLeft(run.units[run.next]!, draining)
      if (unit === null) {
        run.next++
        continue
      }
      run.units[run.next] = unit
      const { row: first } = unit.items[0]!
      const mayReopen = first.kind === "retracted" && first.payload !== ""
      const reopens = mayReopen ? yield* reopenedBy(storage, first).pipe(untilStored(status)) : undefined
      const result = yield* attempts(unit, runtime, reopens)
      policy.ended(result)
      if (result._tag === "GivenUp") {
        unit.attempts += result.attempts
        return "given up"
      }
      if (result._tag === "Delivered" && !isRetraction(unit)) {
        resender.matchDelivered()
        if (throttle !== null && throttleApplies(unit))
          window.spend(throttle, reservation, yield* Clock.currentTimeMillis)
      }
      const dead = result._tag === "Dead" ? result : null
      if (dead !== null && !dead.rejected && isRetraction(unit)) hasUnwrittenFailure = true
      const gone = dead?.failure?._tag === "Permanent" && dead.failure.gone === true ? dead.failure : null
      if (gone !== null && isDurable) {
        // The unit stays in the buffer until the sink is resumed.
        unit.attempts += result.attempts
        yield* onGone(sink, gone.reason)
        return "continue"
      }
      if (dead?.failure?._tag === "TooLarge" && unit.items.length > 1) {
        run.units.splice(run.next, 1, ...halvesOf(unit, dead.attempts))
        return "continue"
      }
      if (dead !== null && (yield* dropBlamed(run, unit, dead))) return "continue"
      // If this delivery used up its retries, the later rows are waiting for a failing sink.
      const waits = dead !== null && !dead.rejected && (run.next + 1 < run.units.length || run.more())
      showError(waits ? dead.reason : null, unit)
      const attempted = unit.attempts + result.attempts
      yield* finish(run, unit, (row) => ({
        seq: row.seq,
        state: dead === null ? "delivered" : "dead",
        attempts: row.attempts + attempted,
        reason: dead === null ? null : dead.reason,
      }))
      if (dead === null) {
        if (unit.items.length > 1) metrics.count("digests", 1, { sink })
        continue
      }
      if (dead !== SINK_DOWN) yield* logDeadLetter(unit, earlierOf(unit) + attempted, dead.reason)
      if (gone !== null) {
        yield* onGone(sink, gone.reason)
        return "continue"
      }
    }
    return "continue"
  })

  /** Stores the attempt counts of undelivered units, so that frequent drains do not give them extra attempts. */
  const keepCounts = ({ units, next }: Run) => {
    for (const { items, attempts } of units.slice(next)) {
      if (attempts === 0) continue
      settler.keepAttempts(items.map(({ row }) => ({ seq: row.seq, attempts: row.attempts + attempts })))
    }
  }

  const logDeadLetter = (unit: Unit, attempted: number, reason: string) =>
    Effect.logError(`${nameOf(unit)} is dead after ${attempted} attempts, kept as a dead letter: ${reason}`).pipe(
      annotate(unit),
    )

  /** Removes the units that the drain skips. */
  const dropSkipped = (run: Run) => {
    if (!draining.isBegun) return
    run.units = run.units.slice(run.next).flatMap((unit) => withoutLeft(unit, draining) ?? [])
    run.next = 0
  }

  const runToEnd = Effect.fnUntraced(function* (run: Run): Effect.fn.Return<boolean, NetworkFault> {
    while (true) {
      yield* enqueueOutcomes(run)
      dropSkipped(run)
      if (run.next === run.units.length) return true
      const { runtime, changed, paused } = handle
      const next = run.units[run.next]!
      const refused = refusal()
      if (refused !== null) {
        showError(null, next)
        yield* refuse(run, run.units.length, refused)
        continue
      }
      if (runtime === null || paused !== null) {
        showError(
          paused === null
            ? (handle.error ?? "it is being built")
            : `it is paused: ${paused}; call resumeSink to resume it`,
          next,
        )
        const continues = yield* waitUnlessDraining(changed)
        showError(null, next)
        if (continues) continue
        return false
      }
      const admission = yield* admit(run, runtime.throttle)
      if (admission === null) {
        if (yield* holdBack(run, runtime.throttle!, changed)) continue
        return false
      }
      refusing = null
      yield* offer(run.units.slice(run.next, admission.end))
      if (handle.runtime !== runtime || handle.paused !== paused) {
        // The sink changed during the write. Nothing may be sent through the old runtime.
        window.giveBack(admission.reservation)
        continue
      }
      const end = yield* Effect.raceFirst(deliverUpTo(run, admission, runtime), Effect.as(changed, "continue" as const))
      // Failed and unsent deliveries do not count towards the throttle.
      window.giveBack(admission.reservation)
      if (end === "given up") return false
    }
  })

  const run: UnitRunner["run"] = (units, more) =>
    Effect.suspend(() => {
      const run: Run = { units: [...units], next: 0, ended: null, more }
      return Effect.onExit(runToEnd(run), () => Effect.sync(() => keepCounts(run)))
    })

  return { offer, run, refusal, delayReason, lastOutcomeAt: () => lastOutcomeAt }
})
