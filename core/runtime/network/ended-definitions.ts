/*
 * Sets aside the payments that were mined, but unread, when their monitor was edited or deleted.
 *
 * An edit applies at once, because it may be the emergency stop for an exploited token. So the former definition is kept,
 * and reads the blocks up to the chain's head at the change, each after the networks of the chain have read it. The
 * commit leaves out what a current monitor has delivered, and sets the rest aside.
 *
 * For example, a network has read up to block 88 while the head is 100, and Alice has paid DAI in block 95. DAI leaves the
 * monitor. Once the network has read block 95, the former definition finds her payment, and it becomes a dead letter.
 *
 * Invariant: progress is stored after the matches, so a crash repeats a step and skips nothing.
 */
import { Clock, Effect, Latch, Result, Struct } from "effect"
import { paymentIdOf } from "../../model/sink-event.ts"
import { backoff } from "../../base/backoff.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { compileMonitor } from "../../definitions/compile/monitor.ts"
import { paymentLedgersOf, recipientListsOf } from "../../definitions/warnings/ledgers.ts"
import { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { interestOf } from "../../flow/pipeline/interest-versions.ts"
import { matchEvents } from "../../flow/pipeline/matcher.ts"
import { problemsText } from "../../model/problem.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import type { PaymentDoubt } from "../../model/set-aside.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import type { SourceBatch } from "../../plugin/contract/source.ts"
import { Plugins } from "../../plugin/registry.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import { HEAD_WAIT_MS } from "../../storage/operations/lists.ts"
import { ENDED_STEP, type EndedDefinition, finishedAt } from "../../storage/operations/set-aside/ended-definitions.ts"
import type { NewMatch } from "../../storage/storage.ts"
import { askHead, timeOfBlock, wasMinedBefore } from "./head-at-change.ts"
import { lastWhole } from "./lag/reports.ts"
import type { RunningSource } from "./network-condition.ts"
import { eventAnchorsOf, readPastBlocks } from "./past-blocks/read.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** Reads fail while the chain reorganises, so only this many failures in a row are reported. */
const SILENT_FAILURES = 3
const MAX_BACKOFF_MS = 10_000

/** How often a definition looks again while it waits for other reads of its blocks, as by another network. */
const OTHERS_POLL = "1 second"

/** Reads committed blocks with a definition, and gives `take` the payments that it finds in each batch. */
const findPayments = Effect.fnUntraced(function* <E, R>(
  running: RunningSource,
  { definition, revision }: Pick<EndedDefinition, "definition" | "revision">,
  range: PrimaryRange,
  take: (matches: ReadonlyArray<NewMatch>, batch: SourceBatch) => Effect.Effect<unknown, E, R>,
) {
  const { network, catalog } = yield* SupervisedNetwork
  const plugin = pluginOfNetwork(yield* Plugins, catalog.networks.get(network)!.definition)
  if (plugin?.resumable === false) return
  const lists = new MonitorLists(catalog.lists, network)
  const active = plugin && compileMonitor(plugin, definition, lists, revision)
  if (active === undefined || Result.isFailure(active))
    return yield* new SourceUnavailable({ reason: active ? problemsText(active.failure) : "its plugin is not loaded" })
  // It would be read as empty, and so hide the payments.
  const deleted = lists.uses.find(({ list }) => !catalog.lists.all.has(list))
  if (deleted !== undefined) return yield* new SourceUnavailable({ reason: `list "${deleted.list}" is deleted` })

  const monitors = new Map([[definition.id, active.success.compiled]])
  const interests = { version: running.interests().version, interests: [interestOf(active.success)] }
  yield* readPastBlocks(
    running,
    range,
    interests,
    Effect.fnUntraced(function* (batch) {
      const reason = batch.pending?.get(definition.id) ?? batch.skipped?.[0]?.reason
      if (reason !== undefined) return yield* new SourceUnavailable({ reason })
      const { matches } = matchEvents(network, monitors, () => [], batch.events, null)
      yield* take(
        matches.filter(({ payload, doubt }) => paymentIdOf(payload) !== undefined && !doubt?.hasMovedOn),
        batch,
      )
    }),
  )
})

/** Reads committed blocks with an ended definition, and commits its payments with a doubt. */
const readBlocks = Effect.fnUntraced(function* (running: RunningSource, ended: EndedDefinition, range: PrimaryRange) {
  const supervised = yield* SupervisedNetwork
  const entry = supervised.catalog.monitors.get(ended.definition.id)
  const current = entry?.stored.definition.network === supervised.network ? entry : undefined
  const currentLedgers = current === undefined ? [] : paymentLedgersOf(supervised, current)
  const ledgers = currentLedgers.length > 0 ? currentLedgers : ended.ledgers
  const doubt: PaymentDoubt = {
    code: "no_longer_selected",
    isHit: false,
    recipientLists: ended.recipientLists,
    isOfEndedDefinition: true,
  }

  // No definition has read the blocks of a disabled monitor. What it still selects is left to the backfill that its fault names.
  const stillSelected = new Set<string | undefined>()
  if (!ended.definition.enabled && currentLedgers.length > 0) {
    const { definition, matchRevision: revision } = current!.stored
    yield* findPayments(running, { definition, revision }, range, (matches) =>
      Effect.sync(() => matches.forEach(({ payload }) => stillSelected.add(paymentIdOf(payload)))),
    )
  }

  yield* findPayments(running, ended, range, (found, batch) => {
    const anchors = eventAnchorsOf(batch)
    const hashes = new Map(anchors.map(({ primary, hash }) => [primary, hash]))
    const matches = found
      .filter(({ payload }) => !stillSelected.has(paymentIdOf(payload)))
      .map((match) => ({
        ...Struct.omit(match, ["failure"]),
        sinks: ledgers,
        doubt: { ...doubt, isMoved: match.doubt?.isMoved ?? false },
        hash: hashes.get(match.cursor.primary) ?? null,
      }))
    return matches.length === 0 ? Effect.void : running.pipeline.commitLate({ anchors, matches })
  })
})

/** The last primary that all other networks of the chain with payment monitors have read, apart from paused ones. */
const readBySiblings = Effect.gen(function* () {
  const { network, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  let last = Infinity
  for (const id of catalog.siblingsOf(network)) {
    if (!catalog.totals.get(id)?.payments.size) continue
    const progress = yield* storage.pipeline(id)
    if (progress?.paused !== true) last = Math.min(last, progress?.committed ? lastWhole(progress.committed) : -1)
  }
  return last
})

/**
 * Finds the lists of recipients on the chain that no running monitor uses any more. Otherwise a rewind or backfill would give
 * the earlier payments of an address that has left one to its new list.
 */
const findFormerLists = Effect.gen(function* () {
  const { network, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const former = new Map<string, number>()
  const note = (lists: ReadonlyArray<string>, last: number) => {
    for (const list of lists) former.set(list, Math.max(last, former.get(list) ?? -1))
  }
  for (const id of [network, ...catalog.siblingsOf(network)]) {
    // A head can still rise until the block after it has proven to be later.
    for (const { recipientLists, next, head } of yield* storage.allEndedDefinitions(id))
      note(recipientLists, head !== null && next >= finishedAt(head) ? head : Infinity)
    for (const monitor of catalog.totals.get(id)?.disabledPayments ?? []) note(recipientListsOf(monitor), Infinity)
  }
  for (const running of catalog.lists.recipientsOn(network).keys()) former.delete(running)
  catalog.lists.formerRecipients.set(network, former)
})

/** Takes an ended definition one step further, up to the primary `committed`. Returns whether it has done anything. */
const advance = Effect.fnUntraced(function* (
  running: RunningSource,
  ended: EndedDefinition & { head: number },
  committed: number,
) {
  const { owner, storage } = yield* OwnedNetwork
  const { number, next, head, changedAt } = ended
  if (next > committed) return false
  const endOfStep = next + ENDED_STEP - 1
  if (next <= head) {
    const to = Math.min(head, committed, endOfStep)
    yield* readBlocks(running, ended, { from: next, to })
    yield* storage.advanceEndedDefinition(owner, { number, next: to + 1, head })
  } else if (wasMinedBefore(yield* timeOfBlock(running, next, committed), changedAt)) {
    // The node was behind when it told its head, or the network was more than one step behind when the monitor was disabled.
    const later = Math.min(endOfStep, Math.max(committed, running.reports.head))
    yield* storage.advanceEndedDefinition(owner, { number, next, head: later })
  } else yield* storage.advanceEndedDefinition(owner, { number, next: finishedAt(head), head })
  return true
})

/** Reads for the ended definitions of a network during one run of its source. */
export const makeEndedReader = Effect.fnUntraced(function* (running: RunningSource) {
  const { network, owner, storage } = yield* OwnedNetwork
  const { catalog, condition } = yield* SupervisedNetwork
  const emitted = Latch.makeUnsafe(false)
  const startedAt = yield* Clock.currentTimeMillis
  let hasEmitted = false
  if (catalog.lists.all.size > 0) yield* findFormerLists

  /** Finds the heads first, because the caller of the change waits for them. */
  const withHeads = Effect.gen(function* () {
    const all = yield* storage.endedDefinitions(network)
    const headless = all.filter(({ head }) => head === null)
    const isReading = hasEmitted || (yield* Clock.currentTimeMillis) - startedAt >= HEAD_WAIT_MS
    const asked = headless.length === 0 ? -1 : yield* askHead(running, isReading)
    for (const ended of headless) yield* storage.advanceEndedDefinition(owner, { ...ended, head: asked })
    if (headless.length > 0) catalog.lists.headsFound.notify()
    return all.map((ended) => ({ ...ended, head: ended.head ?? asked }))
  })

  /** Takes one step for each definition. One that fails does not hold up the others. */
  const round = Effect.gen(function* () {
    const all = yield* withHeads
    if (catalog.lists.all.size > 0) yield* findFormerLists
    if (all.length === 0) return { waitsFor: Effect.never, problems: [] }
    yield* running.pipeline.allCommitted
    const readHere = lastWhole(running.pipeline.committed()!)
    // The current monitors may still have to read some blocks again for a value that was just added to a list.
    const reopened = Array.from(catalog.lists.marksOf(network).open.values(), ({ next }) => next - 1)
    const readByAll = reopened.reduce((a, b) => Math.min(a, b), Math.min(readHere, yield* readBySiblings))
    let hasMore = false
    const problems: Array<string> = []
    for (const ended of all) {
      const advanced = yield* Effect.catchTag(
        advance(running, ended, readByAll),
        ["SourceUnavailable", "SourceRefused"],
        (error) => {
          const blocks = `the blocks ${ended.next} to ${ended.head}`
          problems.push(
            `${blocks} cannot be read with the former definition of monitor ${ended.definition.id}: ${error.reason}`,
          )
          return Effect.succeed(false)
        },
      )
      hasMore ||= advanced
    }
    const nextBlocks = readByAll < readHere ? Effect.sleep(OTHERS_POLL) : emitted.await
    return { waitsFor: hasMore ? Effect.yieldNow : nextBlocks, problems }
  })

  const run = Effect.gen(function* () {
    const setTrouble = yield* makeTrouble({ network })
    for (let failures = 0; ;) {
      const refreshed = condition.refreshed.next
      emitted.closeUnsafe()
      // A node that does not tell its head has a fault of its own.
      const result = yield* Effect.catchTag(round, ["SourceUnavailable", "SourceRefused"], () => Effect.succeed(null))
      failures = result?.problems.length === 0 ? 0 : failures + 1
      if (result !== null) setTrouble(failures < SILENT_FAILURES ? null : "edit_unread", result.problems.join("; "))
      const pause = failures === 0 ? result!.waitsFor : Effect.sleep(backoff(200, MAX_BACKOFF_MS, failures))
      yield* Effect.raceFirst(pause, refreshed)
    }
  }).pipe(Effect.scoped)

  return {
    /** Call it after a batch is emitted. */
    onEmitted: (): void => {
      hasEmitted = true
      emitted.openUnsafe()
    },
    /** It never ends. */
    run,
  }
})
