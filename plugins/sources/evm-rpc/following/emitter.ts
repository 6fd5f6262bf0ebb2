/*
 * Hands the follower's batches to the pipeline, and knows how far the run has come.
 *
 * Only `emit` moves the cursor, after the pipeline has taken the batch, so a failed step can be repeated.
 */
import { Effect } from "effect"
import type { Cursor, Decoding, RecordId, SourceBatch, SourceRecord } from "../../../../core/plugin/index.ts"
import { compareCursors, minCursor, nextOf, startOf, within } from "../../../../core/plugin/index.ts"
import { nearBlocks } from "../config.ts"
import type { BatchDeferrals } from "../reading/batch-deferrals.ts"
import type { ReadBatch } from "../reading/batches.ts"
import type { Reading } from "../reading/chain.ts"
import type { Routing } from "../routing/routing.ts"
import type { Header } from "../wire/header.ts"
import type { FollowerParts } from "./parts.ts"

export const makeEmitter = (parts: FollowerParts) => {
  const { config, run, code, known, headFirst } = parts
  const { factories, past, currentRouting, sampler, deferrals, audit, auditPosition } = parts
  let cursor = run.resume.cursor
  /** The last version of the interests that `emitForNewWatches` has handled. */
  let versionWithoutPast = -1

  /** The first block that is not completely emitted. */
  const next = (): number => nextOf(cursor)

  /** Whether nothing was emitted yet. If so, factories are scanned first, since that interrupts no monitor. */
  const isAtStart = (): boolean => {
    const { start } = run.resume
    return start !== null && compareCursors(cursor, start) === 0
  }

  /** Emits a batch together with the waiting records of factories, deferrals and the audit. */
  const emit = (batch: SourceBatch, how: "all" | "some"): Effect.Effect<void> => {
    const { records, forget } = factories.takeRecords(how)
    const changes = deferrals.takeChanges()
    const firstRead = batch.gap === undefined ? next() : nextOf(batch.upTo)
    // A record would keep the start of a network that has read nothing from being changed.
    const progress = isAtStart() && batch.resume.length === 0 ? undefined : audit?.takeProgress(firstRead)
    const position = auditPosition.moveTo(progress?.firstOwed)
    const whole = {
      ...batch,
      records: [...records, ...changes.records, ...position.records, ...(batch.records ?? [])],
      forget: [...forget, ...changes.forget, ...position.forget],
      skipped: [...changes.skipped, ...(progress?.skipped ?? []), ...(batch.skipped ?? [])],
      deferred: changes.deferred,
      ...(changes.abandoned.size > 0 && { abandoned: changes.abandoned }),
      pending: sampler.withPending(past.explain(batch.pending)),
      // A search has ended only when all its records are stored.
      ...(how === "all" && { searching: past.searching }),
    }
    return Effect.map(run.emit(whole), () => {
      for (const anchor of batch.resume) known.put(anchor)
      cursor = batch.upTo
    })
  }

  /** Emits a batch with its samples. `headers` are those of some of its blocks, among them the last. */
  const emitRead = (read: ReadBatch, headers: ReadonlyArray<Header>, deferred: BatchDeferrals): Reading<void> => {
    const from = next()
    const after = cursor
    code.noteLogs(read.logs)
    audit?.expect(read.routing)
    const emitted = Effect.flatMap(sampler.addTo(read, after, headers, deferred), (batch) =>
      headFirst.emitting(() =>
        Effect.flatMap(
          deferrals.emit(batch, deferred, read.routing, (whole) => emit(whole, "all")),
          () => (batch.gap === undefined && audit?.add(read, from, after)) || Effect.void,
        ),
      ),
    )
    return within(read.span, emitted)
  }

  /** Emits a batch without blocks, which stores records and puts changed monitors into effect. */
  const emitRecords = Effect.fnUntraced(function* (records: ReadonlyArray<SourceRecord>) {
    const routing = yield* currentRouting
    // A poll may store a record, and that batch must not put a monitor into effect before its first sample.
    sampler.track(routing)
    const { version, pending } = routing
    yield* emit({ events: [], upTo: cursor, resume: [], interests: version, pending, records }, "all")
  })

  /** Stores a fact about the chain. Its cursor is the network's start, so that no reorg removes it. */
  const record = (id: RecordId): Effect.Effect<void> =>
    emitRecords([{ ...id, cursor: minCursor(run.resume.start ?? startOf(0), cursor) }])

  /** Puts the new monitors of watches into effect that have a past to judge, so that this does not wait for the next block. */
  const emitForNewWatches = Effect.fnUntraced(function* () {
    const routing = yield* currentRouting
    const from = next()
    if (routing.version === versionWithoutPast && !sampler.awaitsPast) return
    if (routing.interests.values().some(({ since = from }) => since < from - 1)) {
      const deferred = deferrals.forBatch({ from, to: from }, routing, true)
      const skipped = yield* sampler.deferPast(routing, from, deferred)
      const { version: interests, pending } = routing
      const batch = { events: [], upTo: cursor, resume: [], interests, pending, skipped }
      yield* deferrals.emit(batch, deferred, routing, (whole) => emit(whole, "all"))
    }
    // A monitor that begins at a block that is still unread has a past once the network is beyond that block.
    if (routing.interests.values().every(({ since = -1 }) => since < from)) versionWithoutPast = routing.version
  })

  /** Puts the monitors into effect whose backfill would otherwise wait for the next block. */
  const emitForAwaited = Effect.fnUntraced(function* () {
    const awaited = yield* run.awaited ?? Effect.succeed([])
    if (awaited.length === 0) return
    const routing = yield* currentRouting
    sampler.track(routing)
    // A monitor with the gate `absence` stays pending, because its clock must not start before its first sample.
    for (const id of awaited) if (routing.interests.get(id)?.mustBeOnTime !== true) sampler.stopPending(id)
    const pending = sampler.withPending(routing.pending)
    if (awaited.some((id) => routing.interests.has(id) && !pending.has(id))) yield* emitRecords([])
  })

  /** The factories and subjects of which a past announcement did not decode. */
  const undecodedPast = new Set<string>()

  /**
   * Tells a factory's monitors whether its past announcements decode. One that does is reported only to clear a problem,
   * because the runtime would take it for a proof, and only warn if the factory changed its event later.
   */
  const reportPastDecoding = Effect.fnUntraced(function* (decoding: Decoding, routing: Routing, head: number) {
    const { interest: factoryKey, ...found } = routing.signatures.unlessRepaired(decoding)
    const key = `${factoryKey} ${found.subject}`
    if (found.problem !== null) undecodedPast.add(key)
    if (!undecodedPast.has(key)) return
    for (const { id } of routing.factories.filter(({ factory }) => factory.key === factoryKey)) {
      const interest = routing.interests.get(id)!
      yield* run.report?.({ ...found, interest, level: "error", decodedAt: head }) ?? Effect.void
    }
  })

  /** Scans a piece of the factories' past, and emits the children in it. Returns whether it has read any blocks. */
  const emitFactoryPast = Effect.fnUntraced(function* (latest: Header, isBeforeStart: boolean) {
    const deepEnd = latest.number - nearBlocks(config)
    const before = yield* currentRouting
    const report = (decoding: Decoding) => reportPastDecoding(decoding, before, latest.number)
    const read = yield* past.read(cursor, { deepEnd, hashOf: (block) => known.hashOf(block), report })
    for (const id of before.pending.keys()) {
      const finding = { subject: "factory", level: "error", problem: past.failure } as const
      yield* run.report?.({ interest: before.interests.get(id)!, ...finding }) ?? Effect.void
    }
    if (read === null) return false
    const empty = { events: [], upTo: cursor }
    // The last batch marks the scan as complete and activates the monitor, so all children must be stored by then.
    while (factories.exceedsBatch)
      yield* emit({ ...empty, resume: [], interests: before.version, pending: before.pending }, "some")
    const { version, pending } = yield* currentRouting
    // Emitted blocks already have anchors. Blocks before the network's start have none yet.
    const resume = isBeforeStart ? read : []
    yield* emit({ ...empty, resume, interests: version, pending }, "all")
    return true
  })

  const reached = { cursor: (): Cursor => cursor, next, isAtStart }
  return { ...reached, emitRead, emitRecords, record, emitForNewWatches, emitForAwaited, emitFactoryPast }
}

export type Emitter = ReturnType<typeof makeEmitter>
