/*
 * Finds where the chain's head was at each change of a list, for the rules of flow/lists/mined-blocks.ts.
 *
 * A change must not depend on a node, so it is stored with only its time. It then gets a lowest and a highest possible head,
 * and the blocks between them are in doubt. Until then, all blocks are.
 *
 * 1. The network's owner asks for the head as soon as it learns of the change, and before it emits another batch.
 * 2. The caller waits for that, for up to `HEAD_WAIT_MS`. A head that is found in time is both bounds. A later one, as after
 *    a pause or an outage, is only the highest.
 * 3. Before the block after the highest head is emitted, its time is compared with that of the change. If it is older, the
 *    node was behind, and the highest head becomes the node's current one. It also rises to the head that another network
 *    of the chain has found in time.
 *
 * For example, an address is removed at 12:00:05, and the node answers with block 100. Block 101 turns out to be from
 * 11:58:12, and the node is at block 104 by then. The blocks 101 to 104 are in doubt, and block 105 is compared next.
 *
 * Invariant: the highest head is never below what the source has emitted, so it changes no batch that is already matched.
 */
import { Clock, Effect, Semaphore } from "effect"
import { backoff } from "../../../base/backoff.ts"
import type { NetworkMarks } from "../../../flow/lists/network-marks.ts"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import type { Cursor } from "../../../model/cursor.ts"
import { HEAD_WAIT_MS, type ListHeads } from "../../../storage/operations/lists.ts"
import { askHead, timeOfBlock, wasMinedBefore } from "../head-at-change.ts"
import { lastWhole } from "../lag/reports.ts"
import type { RunningSource } from "../network-condition.ts"
import { SupervisedNetwork } from "../supervised-network.ts"

const MAX_BACKOFF_MS = 10_000

/** Gives heads to the changes of lists during one run of a source. */
export const makeHeadFinder = Effect.fnUntraced(function* (
  running: RunningSource,
  marks: NetworkMarks,
  resume: Cursor,
) {
  const { network, owner, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const lock = Semaphore.makeUnsafe(1)
  let emitted = resume.primary
  let isReading = false
  let hasCaughtUp = false
  /** The changes whose highest head the network has not passed, so that step 3 is still due. */
  const unproven = new Map(marks.headsFrom(emitted).map((heads) => [heads.seq, heads]))

  const store = Effect.fnUntraced(function* (heads: ReadonlyArray<ListHeads>) {
    if (heads.length === 0) return
    yield* storage.putListHeads(owner, heads)
    marks.setHeads(heads)
    for (const one of heads) unproven.set(one.seq, one)
    catalog.lists.headsFound.notify()
  })

  const findHeads = Effect.gen(function* () {
    const changes = [...marks.headless.values()]
    if (changes.length === 0) return
    const head = yield* askHead(running, isReading)
    // Callers stop waiting when the oldest change has waited in vain.
    const waitingSince = changes.find(({ isLate }) => !isLate)?.changedAt ?? 0
    const now = yield* Clock.currentTimeMillis
    const isInTime = now - waitingSince < HEAD_WAIT_MS
    const maxHead = Math.max(head, emitted)
    yield* store(
      changes.map(({ seq, changedAt, isLate }) => ({
        seq,
        // After an outage, the node must be current at its answer, or it may lack blocks from just before the change.
        changedAt: isInTime ? changedAt : now,
        minHead: isInTime && !isLate ? head : -1,
        maxHead,
      })),
    )
  }).pipe(
    Effect.catchTag(["SourceUnavailable", "SourceRefused"], ({ reason }) =>
      Effect.logDebug(`the head at a change of a list is still unknown: ${reason}`),
    ),
  )

  /** Raises the highest heads to the blocks that the nodes of the chain's other networks had at these changes. */
  const raiseToSiblings = Effect.fnUntraced(function* (changes: ReadonlyArray<ListHeads>) {
    const siblings = changes.length === 0 ? [] : catalog.siblingsOf(network)
    if (siblings.length === 0) return
    const seqs = changes.map(({ seq }) => seq).toSorted((a, b) => a - b)
    for (const { seq, minHead } of yield* storage.listMarks(siblings, seqs[0]! - 1, seqs.at(-1)!)) {
      const own = unproven.get(seq)
      if (own !== undefined && minHead !== null && minHead > own.maxHead) yield* store([{ ...own, maxHead: minHead }])
    }
  })

  /** Step 3, for a batch that ends in this primary. */
  const proveHeads = Effect.fnUntraced(function* (upTo: number) {
    const isPassed = ({ maxHead }: ListHeads) => maxHead < upTo
    yield* raiseToSiblings(unproven.values().filter(isPassed).toArray())
    const passed = unproven.values().filter(isPassed)
    for (const [maxHead, changes] of Map.groupBy(passed, (heads) => heads.maxHead)) {
      const time = yield* timeOfBlock(running, maxHead + 1, upTo)
      for (const { seq } of changes) unproven.delete(seq)
      const behind = changes.filter(({ changedAt }) => wasMinedBefore(time, changedAt))
      yield* store(behind.map((heads) => ({ ...heads, maxHead: Math.max(upTo, running.reports.head) })))
    }
  })

  /** Records, once, that the network has read all confirmed blocks. Until then, no head at a change is exact. */
  const noteReadUpTo = Effect.fnUntraced(function* (primary: number) {
    if (hasCaughtUp || running.reports.head === -1 || primary < running.reports.confirmed) return
    yield* storage.noteCaughtUp(owner)
    hasCaughtUp = true
  })

  const findBefore = Effect.fnUntraced(
    function* ({ primary }: Cursor) {
      yield* findHeads
      yield* proveHeads(primary)
      emitted = Math.max(emitted, primary)
    },
    (find) => lock.withPermit(find),
  )

  return {
    /** Call it before a batch is emitted. */
    beforeEmit: Effect.fnUntraced(function* (upTo: Cursor) {
      isReading = true
      if (marks.headless.size + unproven.size > 0) yield* findBefore(upTo)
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
