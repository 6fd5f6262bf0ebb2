/*
 * Releases the deliveries that have waited for the confirmations of their sink or action. It runs in the processor's fiber,
 * between commits.
 *
 * Invariants:
 * - A commit stores every delivery for such a recipient as unconfirmed. Only this file releases one.
 * - A depth counts only for the blocks that were committed when the source reported it, because the source has compared only
 *   those with the chain. A rollback closes the pipeline, and so forgets the depth.
 * - If the confirmations of a recipient or of its network are unknown, its deliveries stay unconfirmed.
 * - After the confirmations of a sink are removed, its new deliveries do not overtake those that still wait.
 * - The network's own confirmations hold for every recipient, also in blocks that were read before they were raised. If a
 *   wait of 12 moves from a sink to the network at head 105, a match of block 100 still waits for block 112.
 * - A payment that no monitor selects any more is set aside instead. So an edit that is undone in time does nothing.
 * - A number of blocks that stands in for the network's tag confirms nothing for a ledger. Such blocks have passed no wait,
 *   so their late matches are held back too, also after a restart.
 */
import { Effect } from "effect"
import { type ChainDepth, type Confirmations, newestConfirmed } from "../../model/confirmations.ts"
import { type Cursor, nextOf } from "../../model/cursor.ts"
import { covers } from "../../model/wait-order.ts"
import { actionOf } from "../../storage/events.ts"
import { outboxSinkOf } from "../../storage/operations/outbox.ts"
import type { UnconfirmedPayment } from "../../storage/operations/set-aside/unconfirmed.ts"
import type { WorkItem } from "../delivery/work-item.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import { NetworkMonitors } from "./monitors.ts"
import { readPassedWait, storePassedWait } from "./passed-wait.ts"

/** Deliveries that one transaction releases, which keeps it to a few ms. */
const PAGE = 500

/** The newest primary that has the network's own confirmations, and the wait with which the source was built. */
export interface NetworkDepth {
  readonly wait: Confirmations
  readonly confirmed: number
  /** Whether `confirmed` is a guess, because no node has the tag that the network waits for. */
  readonly isAssumed: boolean
}

/** Whether a recipient's deliveries can wait. Those of a deleted sink cannot, so that they become dead letters. */
const canWait = ({ hasSink }: NetworkMonitors["Service"], recipient: string): boolean =>
  actionOf(recipient) !== null || hasSink(recipient)

/** Whether a recipient has confirmations on this network. */
export const hasWait = (monitors: NetworkMonitors["Service"], recipient: string): boolean =>
  canWait(monitors, recipient) && monitors.confirmationsOf(recipient) !== 0

const warnOfRemoval = (recipient: string, primary: number) =>
  Effect.logWarning(
    `the matches that waited from block ${primary} on are released at once, because their recipient no longer has ` +
      "confirmations; if that is a mistake, put them back, and check what it has credited",
  ).pipe(Effect.annotateLogs({ sink: recipient }))

export const makeConfirmer = Effect.fnUntraced(function* (
  dispatch: (items: ReadonlyArray<WorkItem>) => Effect.Effect<void>,
) {
  const { network, owner, storage, status } = yield* OwnedNetwork
  const monitors = yield* NetworkMonitors
  const { confirmationsOf, networkWait, ledgers, payments } = monitors
  /** The source's last report, and the last whole primary that was committed then. */
  let known: { readonly depth: ChainDepth; readonly ofNetwork: NetworkDepth; readonly committed: number } | null = null
  /** The recipients that may have unconfirmed deliveries. */
  let waiting = new Set<string>()
  let isDue = true
  /** The wait of the network that every block read so far has passed. */
  let passedWait: Confirmations = 0
  /** Whether the last poll has only assumed which blocks have the network's tag. */
  let isAssumed = false

  const isLedger = (recipient: string): boolean =>
    ledgers !== undefined && ledgers.mayKeep(recipient) && ledgers.getsPayments(recipient)

  /** Whether a recipient needs the real tag. Its payments may be of a monitor that was disabled or deleted since. */
  const needsTag = (recipient: string) =>
    ledgers?.mayKeep(recipient) === true && !ledgers.getsPayments(recipient)
      ? storage.hasUnconfirmedPayment(network, recipient)
      : Effect.succeed(isLedger(recipient))

  /** Whether the network may have read blocks that its current wait does not confirm yet. */
  const isAhead = (): boolean => !covers(passedWait, networkWait() ?? 0)

  /** The newest primary whose deliveries the network's own confirmations allow. */
  const limitOfNetwork = (): number => {
    // A source that still runs without its plugin has the wait with which it was built.
    const wait = networkWait() ?? known?.ofNetwork.wait ?? null
    if (wait === 0) return Number.MAX_SAFE_INTEGER
    return known?.ofNetwork.wait === wait ? Math.min(known.committed, known.ofNetwork.confirmed) : -Infinity
  }

  /** The newest primary whose deliveries a recipient's own confirmations allow. */
  const limitOf = (recipient: string): number => {
    const confirmations = confirmationsOf(recipient, known?.depth)
    if (confirmations === 0) return Number.MAX_SAFE_INTEGER
    if (confirmations === null || known === null) return -Infinity
    return Math.min(known.committed, newestConfirmed(known.depth, confirmations) ?? -Infinity)
  }

  /** Sets aside the payments up to a primary that an edit has stopped selecting while they waited for a ledger. */
  const setAsideUnselected = Effect.fnUntraced(function* (recipient: string, upTo: number) {
    if (payments?.mayKeep(recipient) !== true) return
    for (let after: UnconfirmedPayment | undefined; ;) {
      const page: ReadonlyArray<UnconfirmedPayment> = yield* storage.unconfirmedPayments(network, {
        recipient,
        upTo,
        after,
        limit: PAGE,
      })
      const unselected = yield* payments.unselectedAmong(page)
      if (unselected.length > 0) yield* storage.setAsideUnconfirmed(owner, unselected, payments)
      if (page.length < PAGE) return
      after = page.at(-1)
      yield* Effect.yieldNow
    }
  })

  const release = Effect.gen(function* () {
    isDue = false
    const warned = new Set<string>()
    /** The primary up to which each recipient's payments are judged. */
    const judged = new Map<string, number>()
    while (true) {
      status.unconfirmed = yield* storage.oldestUnconfirmed(network)
      waiting = new Set(status.unconfirmed.map(({ recipient }) => recipient))
      let hasReleased = false
      for (const { recipient, primary } of status.unconfirmed) {
        const upTo = Math.min(limitOf(recipient), limitOfNetwork())
        if (primary > upTo) continue
        if (known?.ofNetwork.isAssumed === true && networkWait() !== 0 && (yield* needsTag(recipient))) continue
        if (confirmationsOf(recipient) === 0 && networkWait() === 0 && !warned.has(recipient)) {
          warned.add(recipient)
          yield* warnOfRemoval(recipient, primary)
        }
        if (upTo > (judged.get(recipient) ?? -1)) yield* setAsideUnselected(recipient, upTo)
        judged.set(recipient, upTo)
        const rows = yield* storage.releaseConfirmed(owner, { recipient, upTo, limit: PAGE })
        yield* dispatch(rows.map((row) => ({ row, slot: null, span: null })))
        hasReleased = true
      }
      if (!hasReleased) return
      yield* Effect.yieldNow
    }
  })

  const mustWait = (recipient: string, waitsForNetwork: boolean): boolean => {
    if (waiting.has(recipient)) return true
    const isHeld = waitsForNetwork && canWait(monitors, recipient)
    if (!isHeld && !hasWait(monitors, recipient)) return false
    // No monitor may reach this sink any more, as with an alert's resolution. Only `release` then makes its wait known.
    isDue = true
    waiting.add(recipient)
    return true
  }

  return {
    /** Reads what earlier runs have stored. It must end before the first commit. */
    load: Effect.map(readPassedWait, (stored) => {
      passedWait = stored
    }),
    /** Whether `notePoll` must see a poll. It does not ask the database. */
    needsPoll: (poll: NetworkDepth): boolean =>
      poll.isAssumed !== isAssumed || (poll.isAssumed ? 0 : poll.wait) !== passedWait,
    /** Whether a commit must store the deliveries for a recipient as unconfirmed. */
    mustWait: (recipient: string): boolean => mustWait(recipient, isAhead() && (!isAssumed || isLedger(recipient))),
    /** Like `mustWait`, for what no block has caused, such as an alert's end after an edit. That needs no node's answer. */
    mustAlertWait: (recipient: string): boolean => mustWait(recipient, false),
    /**
     * Updates the passed wait from a poll of the source, when the batches of earlier runs are committed. It stores that wait
     * before the batches that follow from the poll, or blocks read with a lowered wait could pass for confirmed after a crash.
     */
    notePoll: Effect.fnUntraced(function* (poll: NetworkDepth, committed: Cursor) {
      const { wait, confirmed } = poll
      const passed = !poll.isAssumed && (covers(passedWait, wait) || confirmed >= committed.primary) ? wait : 0
      if (passed !== passedWait) yield* storePassedWait(passed)
      passedWait = passed
      isAssumed = poll.isAssumed
    }),
    /** Takes a report of the source, after all batches before it are committed. */
    noteDepth: (depth: ChainDepth, ofNetwork: NetworkDepth, committed: Cursor): void => {
      known = { depth, ofNetwork, committed: nextOf(committed) - 1 }
      isDue = true
    },
    /**
     * Notes that deliveries may be confirmed without a new block, as after a late commit or the edit of a sink. Returns
     * whether `release` has only now become due.
     */
    noteChange: (): boolean => {
      if (isDue) return false
      isDue = known !== null || waiting.size > 0 || outboxSinkOf(storage) !== undefined
      return isDue
    },
    /** Whether `release` may have work. It does not ask the database. */
    isDue: (): boolean => isDue,
    /** Releases all deliveries that are confirmed, and passes them to their workers. */
    release,
  }
})

export type Confirmer = Effect.Success<ReturnType<typeof makeConfirmer>>
