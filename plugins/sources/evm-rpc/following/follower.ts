/*
 * Follows an EVM chain for one run. Each `step` polls the head, looks for a reorg and emits the next blocks.
 *
 * The follower rolls nothing back. It returns `Invalidated`, and the runtime starts a new run after the rollback.
 */
import { Effect } from "effect"
import { NEAR_BLOCKS } from "../config.ts"
import type { Reading } from "../reading/chain.ts"
import type { Routing } from "../routing/routing.ts"
import { type Emitter, makeEmitter } from "./emitter.ts"
import { withAdvice } from "./head/head-first.ts"
import type { Poll } from "./head/poller.ts"
import { type Stride, strideOf } from "./head/stride.ts"
import { makeParts, type RunParts } from "./parts.ts"
import { makePollCheck } from "./poll-check.ts"
import { makeReadingSteps } from "./reading-steps.ts"
import { advanced, idle, type Step } from "./step.ts"

export const makeFollower = (given: RunParts) => {
  const next = (): number => emitter.next()
  const parts = makeParts(given, next, (id) => emitter.record(id))
  const { chain, config, run, ahead, filters, poller, confirmations, depths, firstSeen, waitReports, headFirst } = parts
  const { known, agreement, forks, past, currentRouting, sampler, deferrals, audit, auditPosition } = parts
  const emitter: Emitter = makeEmitter(parts)
  const polls = makePollCheck(parts, next)
  const { deep, near, skipping, abandonRead, isDeep } = makeReadingSteps(parts, emitter, polls)
  let isVerified = false
  /** Whether every confirmed block was read, and the node has them all. */
  let isCaughtUp = false

  /** Polls the head once and reads the next confirmed blocks, if there are any. */
  const step: Reading<Step> = Effect.gen(function* () {
    isCaughtUp = false
    if (!isVerified || agreement.isDue) {
      const invalidated = yield* isVerified ? forks.check : verifying
      if (invalidated !== null) return invalidated
    }
    const poll = yield* poller.poll(next(), yield* currentRouting)
    const ended = yield* polls.check(poll)
    if (ended !== null) return ended
    yield* trackMonitors
    if (!past.isKnown && emitter.isAtStart()) return yield* scanFactories(poll, null)
    if (yield* headFirst.polled(poll.target)) return yield* skipping(poll)
    if (next() > poll.target && ahead.isEmpty) {
      yield* emitter.emitForNewWatches()
      yield* emitter.emitForAwaited()
    }
    const routing = yield* currentRouting
    filters.track(routing, poll.latest.number)
    const progress = { next: next(), readsEarly: firstSeen.wants(routing), hasCaughtUp: isDeep() && ahead.isEmpty }
    const stride = strideOf(config, poll, routing, progress)
    const read = stride.deepEnd !== null ? deep(stride.deepEnd) : next() > stride.to ? waiting : near(poll, stride.to)
    const taken = yield* runRead(read, poll, routing, stride)
    return past.isKnown || taken._tag === "Invalidated" ? taken : yield* scanFactories(poll, taken)
  })

  /** Begins a run: compares the stored hashes with the chain, and hands the audit what earlier runs have left. */
  const verifying = Effect.gen(function* () {
    const invalidated = yield* forks.verify
    if (invalidated !== null) return invalidated
    // The audit needs the hash of the last emitted block, which `verify` learns.
    const anchors = known.newestFirst
    if (audit !== null && anchors.length > 0) yield* audit.resume(auditPosition, anchors)
    isVerified = true
    return null
  })

  /** Takes the place of a read while no confirmed block is due. */
  const waiting = Effect.sync(() => ({ ...idle, error: confirmations.error }))

  /** Takes up changed monitors, and stores what the deferrals and the audit have done meanwhile. */
  const trackMonitors = Effect.gen(function* () {
    sampler.track(yield* currentRouting)
    past.followScanned(emitter.cursor())
    yield* deferrals.track
    // Not while catching up: the ranges that were read ahead may have an older version of the interests.
    if ((deferrals.hasChanges || audit?.hasProgress) && !isDeep()) yield* emitter.emitRecords([])
  })

  /** Runs a read beside the early reads, for as long as `head_first` allows. Then reports the depth and what is awaited. */
  const runRead = Effect.fnUntraced(function* (read: Reading<Step>, poll: Poll, routing: Routing, stride: Stride) {
    const { latest, by, target } = poll
    const { deepEnd, isPrompt } = stride
    const prove = polls.prove(poll)
    const maySkip = config.head_first === true && target - next() >= NEAR_BLOCKS
    const blocks = { latest, next: next(), target, isPrompt, maySkip }
    const taken = yield* firstSeen.around(blocks, routing, read).pipe(
      Effect.tapError((failure) => (failure._tag === "RpcFailure" && failure.kind === "missing" ? prove : Effect.void)),
      Effect.mapError((failure) => withAdvice(failure, { next: next(), head: latest.number }, config, run)),
      (read) => headFirst.limit(read, Effect.as(abandonRead(), advanced)),
    )
    if (taken._tag === "Idle") headFirst.rest()
    if (taken._tag !== "Invalidated") yield* depths.report(poll, next() - 1, deepEnd === null && next() > blocks.next)
    isCaughtUp = next() > target && next() <= latest.number + 1 && past.isKnown
    const lowerHead = yield* waitReports.check(by, latest, next(), target)
    return taken._tag === "Idle" ? { ...taken, error: lowerHead ?? taken.error } : taken
  })

  /** Scans a piece of the past for the earlier children of factories, after `taken`, or in place of a read if that is null. */
  const scanFactories = Effect.fnUntraced(function* ({ latest }: Poll, taken: Step | null) {
    const hasRead = yield* emitter.emitFactoryPast(latest, taken === null)
    if (taken === null) return { _tag: hasRead ? "Advanced" : "Idle", error: past.error } satisfies Step
    return hasRead && taken._tag === "Idle" ? { ...taken, _tag: "Advanced" as const } : taken
  })

  /** Waits until the next poll or vote is due. A new block waits for each raced fiber to end, so there are few. */
  const wait = (): Effect.Effect<void> => {
    const poll = poller.wait(isCaughtUp, run.pollDueAt?.() ?? Infinity)
    return chain.nodes.list.length === 1 ? poll : Effect.raceFirst(poll, agreement.due)
  }

  return { step, wait, head: polls.highest, confirmations, agreement, deferrals, audit }
}
