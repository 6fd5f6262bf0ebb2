/*
 * Finds where the chain's head was at each change of a list, for the rules of flow/lists/mined-blocks.ts.
 *
 * A change must not depend on a node, so it is stored with only its time. Until its head is known, every block counts as
 * mined before it, so a removed value counts too long rather than too short.
 *
 * 1. The network's owner asks for the head as soon as it learns of the change, and before it emits another batch.
 * 2. The caller waits for that, for up to `HEAD_WAIT_MS`. A head that is found in time is therefore exact.
 * 3. Otherwise, as after a pause or an outage, the times of the blocks give a lowest and a highest possible head. A node
 *    that is stuck, syncing or behind may lack blocks from before the change, so the head stays unknown until it has a
 *    later one.
 *
 * For example, an address is removed at 12:00:05, while its network is paused. At 13:00 the head is block 400. Block 100 is
 * from 12:00:00 and block 101 from 12:00:12, so the address keeps the blocks up to 100.
 *
 * Networks of one chain copy some heads from each other instead (see sibling-heads.ts).
 *
 * Invariant: for a list that the network uses, the highest head is never below what the source has emitted, so it changes
 * no batch that is already matched.
 */
import { Clock, Effect, Semaphore } from "effect"
import { backoff, backoffSchedule } from "../../../base/backoff.ts"
import { paymentScopeOf } from "../../../definitions/warnings/payment-monitor.ts"
import type { Lists } from "../../../flow/lists/lists.ts"
import type { HeadlessMark, NetworkMarks } from "../../../flow/lists/network-marks.ts"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import { type BlockTime, firstRecentBlock, HEAD_AGE, withTime } from "../../../model/block-time.ts"
import type { Cursor } from "../../../model/cursor.ts"
import { SourceUnavailable } from "../../../plugin/contract/error.ts"
import { currentPrimary } from "../../../plugin/current-primary.ts"
import { Plugins } from "../../../plugin/registry.ts"
import { HEAD_WAIT_MS, type ListHeads } from "../../../storage/operations/lists.ts"
import { lastWhole, type SourceReports } from "../lag/reports.ts"
import { AHEAD_MS } from "../late-start.ts"
import type { RunningSource } from "../network-condition.ts"
import { SupervisedNetwork } from "../supervised-network.ts"
import { makeSiblingHeads } from "./sibling-heads.ts"

/** The longest that a node which hangs can hold up a batch. */
const ASK_TIMEOUT = "30 seconds"
const MAX_BACKOFF_MS = 10_000

/** How far two clocks that seem to agree may differ. */
const SKEW_MS = 1000

type Bounds = Omit<ListHeads, "seq">

/** Asks for the newest primary, because the head in the network's status is as old as its last poll. */
const askHead = Effect.fnUntraced(
  function* ({ source, reports }: RunningSource) {
    if (source.head === undefined) {
      if (reports.head === -1) return yield* new SourceUnavailable({ reason: "the source has not told its head yet" })
      return { latest: reports.head, confirmed: reports.head }
    }
    const head = yield* source.head
    // Behind a load balancer, this answer may come from a node that trails the last one.
    return { latest: Math.max(yield* currentPrimary(head), reports.head), confirmed: head.confirmed }
  },
  Effect.timeoutOrElse({ duration: ASK_TIMEOUT, orElse: () => new SourceUnavailable({ reason: "no answer" }) }),
)

/**
 * Whether the newest block reached the node long after it was mined. Its age now would not show that, since a chain may idle.
 * A time beyond `oldestMs` is made up, or else `askHead` fails.
 */
const arrivedLate = ({ poll, timedHead }: SourceReports): boolean => {
  if (poll?.clock !== "exact" || timedHead?.missedAt == null) return false
  const delayMs = timedHead.missedAt - timedHead.time
  return delayMs > HEAD_AGE.usualMs && delayMs <= HEAD_AGE.oldestMs
}

/**
 * Bounds the heads of earlier changes by the times of the blocks up to `to`. It leaves out the changes of which those times
 * tell nothing, and gives null to those that may be newer than every block of the node.
 */
const boundsByTime = Effect.fnUntraced(function* (
  { source: { blockAt }, sinceMargin }: RunningSource,
  changes: ReadonlyArray<HeadlessMark>,
  { to, latest, mayLackBlocks }: { readonly to: number; readonly latest: number; readonly mayLackBlocks: boolean },
) {
  const bounds = new Map<number, Bounds | null>()
  if (blockAt === undefined || changes.length === 0) return bounds
  const blocks = new Map<number, BlockTime>()
  const cached = Effect.fnUntraced(
    function* (primary: number) {
      if (!blocks.has(primary)) blocks.set(primary, yield* withTime(blockAt, yield* blockAt(primary), to))
      return blocks.get(primary)!
    },
    Effect.retry({ schedule: backoffSchedule(250, 2000), times: 3 }),
  )
  const newest = yield* Effect.orElseSucceed(cached(to), () => null)
  if (newest === null) {
    if (mayLackBlocks) for (const { seq } of changes) bounds.set(seq, null)
    return bounds
  }
  const { time, minedAt = time } = newest
  const ageMs = (yield* Clock.currentTimeMillis) - (time ?? 0)
  if (ageMs < -AHEAD_MS || ageMs > HEAD_AGE.credibleMs) return bounds
  for (const { seq, changedAt } of changes) {
    if (mayLackBlocks && minedAt! < Math.floor(changedAt / 1000) * 1000) bounds.set(seq, null)
  }
  const search = Effect.fnUntraced(function* ({ seq, changedAt, unreadFrom }: HeadlessMark) {
    const firstFrom = (ms: number) => firstRecentBlock(cached, ms, { from: Math.min(unreadFrom, to), to })
    // The chain's clock may lag by as much as its head is old, and it may be ahead of ours.
    const earliest = yield* firstFrom(changedAt - Math.max(0, ageMs))
    const after = yield* firstFrom(Math.ceil((changedAt + (ageMs < 0 ? AHEAD_MS : SKEW_MS)) / 1000) * 1000)
    bounds.set(seq, {
      minHead: Math.max(-1, (earliest?.primary ?? to) - 1 - sinceMargin),
      maxHead: after === null ? latest : after.primary - 1,
    })
  })
  // The node lacks no block from before these changes, so its head is high enough if the search fails, as in pruned blocks.
  const searchable = changes.filter(({ seq }) => !bounds.has(seq))
  yield* Effect.orElseSucceed(Effect.forEach(searchable, search), () => [])
  return bounds
})

/**
 * The changes that are worth a search by time: those with a value that was ever removed, or is in two lists, and the last
 * one, which may be a mistake that is undone next. The thousand addresses that are only added during a pause need none.
 */
const contested = (lists: Lists, network: string, changes: ReadonlyArray<HeadlessMark>) => {
  const seqs = new Set<number>()
  for (const [id, [first]] of Map.groupBy(changes, ({ list }) => list)) {
    const list = lists.get(id)
    const others = [...lists.recipientsOn(network)].filter((other) => other !== id).map((other) => lists.get(other))
    for (const index of list.changedAfter(first!.seq - 1)) {
      const history = list.history(index)
      if (history.length > 1 || others.some(({ values }) => values.indexOf(list.values.at(index)) !== -1))
        for (const seq of history) seqs.add(Math.abs(seq))
    }
  }
  return changes.filter(({ seq, changedAt }) => seqs.has(seq) || changedAt === changes.at(-1)!.changedAt)
}

/** Gives heads to the changes of lists during one run of a source. */
export const makeHeadFinder = Effect.fnUntraced(function* (
  running: RunningSource,
  marks: NetworkMarks,
  resume: Cursor,
) {
  const { network, owner, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const plugins = yield* Plugins
  const siblings = yield* makeSiblingHeads
  const lock = Semaphore.makeUnsafe(1)
  /** The newest change whose caller may have returned before the head was asked for. */
  let lastLate = marks.revision
  let emitted = resume.primary
  let hasCaughtUp = false

  /** Whether the source can tell the times of only its confirmed blocks. */
  const readsOnlyFinalized = () => {
    const { definition } = catalog.networks.get(network)!
    return catalog.monitorsOf(network).some((entry) => paymentScopeOf(plugins, definition, entry)?.readsOnlyFinalized)
  }

  const store = Effect.fnUntraced(function* (heads: ReadonlyArray<ListHeads>) {
    if (heads.length === 0) return
    yield* storage.putListHeads(owner, heads)
    marks.setHeads(heads)
    catalog.lists.headsFound.notify()
  })

  const findHeadsOf = Effect.fnUntraced(function* (headless: ReadonlyArray<HeadlessMark>) {
    yield* store(yield* siblings.headsOf(headless, emitted))
    const changes = headless.filter(({ seq }) => marks.headless.has(seq))
    if (changes.length === 0) return
    const [oldest] = marks.headless.values()
    const { latest, confirmed } = yield* askHead(running)
    // Callers stop waiting when the oldest change has waited in vain.
    const isInTime = (yield* Clock.currentTimeMillis) - oldest!.changedAt < HEAD_WAIT_MS
    const { reports } = running
    const mayLackBlocks = !isInTime || arrivedLate(reports) || (reports.isStuck && latest === reports.head)
    if (mayLackBlocks) lastLate = Math.max(lastLate, changes.at(-1)!.seq)
    const isExact = (seq: number) => seq > lastLate
    const late = changes.filter(({ seq }) => !isExact(seq))
    const to = late.length > 0 && readsOnlyFinalized() ? confirmed : latest
    const searched = contested(catalog.lists, network, late)
    const byTime = yield* boundsByTime(running, searched, { to, latest, mayLackBlocks })
    const found = changes.filter(({ seq }) => byTime.get(seq) !== null)
    const heads = found.map(({ seq }): ListHeads => {
      const { minHead, maxHead } = byTime.get(seq) ?? { minHead: isExact(seq) ? latest : -1, maxHead: latest }
      return { seq, minHead, maxHead: Math.max(maxHead, emitted) }
    })
    yield* store(heads)
  })

  const findHeads = Effect.gen(function* () {
    const changes = [...marks.headless.values()]
    // The network's own lists come first, so that two networks do not wait for each other.
    for (const some of [changes.filter(siblings.isOwn), changes.filter((change) => !siblings.isOwn(change))]) {
      yield* findHeadsOf(some).pipe(
        Effect.catchTag(["SourceUnavailable", "SourceRefused"], ({ reason }) =>
          Effect.logDebug(`the head at a change of a list is still unknown: ${reason}`),
        ),
      )
    }
  })

  /** Records, once, that the network has read all confirmed blocks. Changes before that record no head. */
  const noteReadUpTo = Effect.fnUntraced(function* (primary: number) {
    if (hasCaughtUp || running.reports.head === -1 || primary < running.reports.confirmed) return
    yield* storage.noteCaughtUp(owner)
    hasCaughtUp = true
  })

  const findBefore = (upTo: Cursor) =>
    lock.withPermit(Effect.map(findHeads, () => void (emitted = Math.max(emitted, upTo.primary))))

  return {
    /** Call it before a batch is emitted. */
    beforeEmit: Effect.fnUntraced(function* (upTo: Cursor) {
      if (marks.headless.size > 0) yield* findBefore(upTo)
      else emitted = Math.max(emitted, upTo.primary)
      yield* noteReadUpTo(lastWhole(upTo))
    }),
    /** Call it after a poll, which may find nothing to read. */
    afterPoll: Effect.suspend(() => noteReadUpTo(emitted)),
    /** Finds the heads of new changes, also while no batch comes. It never ends. */
    follow: Effect.gen(function* () {
      for (let failures = 0; ;) {
        if (marks.headless.size === 0) yield* marks.due.heads.await
        marks.due.heads.closeUnsafe()
        const [oldest] = marks.headless.keys()
        yield* lock.withPermit(findHeads)
        failures = oldest !== undefined && marks.headless.has(oldest) ? failures + 1 : 0
        // A new change ends the pause, because its caller waits, and the node may be back.
        if (failures > 0) yield* Effect.timeoutOption(marks.due.heads.await, backoff(200, MAX_BACKOFF_MS, failures))
      }
    }),
  }
})
