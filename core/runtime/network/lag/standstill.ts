/*
 * The one judge of a head that stands still. A source times nothing for it, and says only what is usual on its chain.
 *
 * It judges at each poll, because without polls the head also stands still. It looks up facts only for an overdue block,
 * so a chain that moves costs no requests.
 */
import { Clock, Effect } from "effect"
import type { PastBlocks, Rhythm, SourcePoll } from "../../../plugin/contract/run.ts"
import type { Source } from "../../../plugin/contract/source.ts"
import { makeTrouble } from "../../../plugin/trouble.ts"
import { LASTS_MS } from "./head-age.ts"
import { askIsLocal } from "./look-up.ts"

/**
 * When a block is overdue: after `blocks` block times and `leastMs`, or after `unknownMs` until the block time is
 * measured. With blocks of 12 s that is 2 minutes, and with blocks of 2 s it is 1 minute.
 */
const OVERDUE = { blocks: 10, leastMs: 60_000, unknownMs: 300_000 }

/**
 * When a confirmation is overdue: after `gaps` times the longest recent gap between heads, and `leastMs`. Without gaps
 * it is `unknownMs`, which is more than two missed slots of 12 s.
 */
const UNCONFIRMED = { gaps: 5, leastMs: 15_000, unknownMs: 40_000, onDemandMs: 5000 }

/** A chain with fewer blocks than this counts as young: it may have too little past to show its rhythm. */
const YOUNG_BLOCKS = 10_000

/** The greatest age that is believed of the first head of a run. Test chains have arbitrary times. */
const CREDIBLE_AGE_MS = 600_000

/** How far a block's time may be from its arrival before that time counts as made up. */
const CLOCK_TOLERANCE_MS = 30_000

const KEPT = { heads: 64, gaps: 7 }

const ADD_NODE = "check that the nodes have peers, or add one to urls"
const MINE = "on a local chain, mine more blocks or set confirmations to 0"

/** The poll that found the newest head, and what was looked up since. Times are in ms. */
interface Arrival {
  readonly poll: SourcePoll
  readonly seenAt: number
  readonly madeAt: number
  isLocal?: boolean | null
  isOnDemand?: boolean
  past?: PastBlocks | null
  staleness?: string | null
}

const madeAtOf = ({ time, rhythm }: SourcePoll, now: number): number =>
  rhythm !== undefined && time != null && time < now && now - time <= CREDIBLE_AGE_MS ? time : now

const seconds = (ms: number): string => (ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 1000)} s`)

const silenceText = ({ poll: { latest, rhythm }, madeAt, past }: Arrival, measuredMs?: number | null): string => {
  const blockMs = past?.regularMs ?? measuredMs
  const usual = blockMs == null ? "" : `, while one usually comes every ${seconds(blockMs)}`
  const newest = `the newest is ${latest}${rhythm === undefined ? "" : `, at ${rhythm.node}`}`
  return `no node has had a new block since ${new Date(madeAt).toISOString()}${usual}; ${newest}; ${ADD_NODE}`
}

/** Judges one run until the scope closes. It sets `chain_silent` or `head_old`, and gives `show` the network's error. */
export const watchStandstill = Effect.fnUntraced(function* (
  source: Pick<Source<unknown>, "isLocal">,
  show: (error: string | null) => void,
) {
  const clock = yield* Clock.Clock
  const setTrouble = yield* makeTrouble()
  yield* Effect.addFinalizer(() => Effect.sync(() => show(null)))
  let newest: Arrival | null = null
  let heads: ReadonlyArray<number> = []
  let gaps: ReadonlyArray<number> = []
  let lastHead = -1
  let shown: string | null = null

  /**
   * Notes a poll, and returns the arrival of the newest head. A head is new if it is above the last poll's and was not
   * seen before. So stuck nodes that take turns do not reset the clock, and after a node has claimed too high a head,
   * the real blocks below it still count.
   */
  const note = (poll: SourcePoll, now: number): Arrival => {
    const isNews = poll.latest > lastHead && !heads.includes(poll.latest)
    lastHead = poll.latest
    // The first head was not seen to arrive, so it begins no gap.
    if (isNews && heads.length > 1) gaps = [...gaps, now - newest!.seenAt].slice(-KEPT.gaps)
    if (!heads.includes(lastHead)) heads = [...heads, lastHead].slice(-KEPT.heads)
    if (newest === null || isNews) newest = { poll, seenAt: now, madeAt: newest === null ? madeAtOf(poll, now) : now }
    return newest
  }

  const hasHalted = Effect.fnUntraced(function* (head: Arrival, rhythm: Rhythm | undefined, now: number) {
    const ageMs = now - head.madeAt
    const isLate = ageMs >= head.poll.standstillMs!
    if (rhythm === undefined) return isLate
    const { blockMs } = rhythm
    const overdueMs = blockMs === null ? OVERDUE.unknownMs : Math.max(OVERDUE.leastMs, OVERDUE.blocks * blockMs)
    const isOverdue = now - head.seenAt >= overdueMs
    if (!isLate && !isOverdue) return false
    // A local chain may be idle for any time, unless its blocks have come on a timer.
    const mayIdle = (head.isLocal ??= yield* askIsLocal(source))
    if (mayIdle && Math.abs(head.madeAt - (head.poll.time ?? 0)) > CLOCK_TOLERANCE_MS) return false
    // Blocks on demand can look regular, as when Hardhat puts a second between the transactions of a script.
    if (mayIdle && (head.isOnDemand ??= yield* rhythm.isOnDemand)) return false
    if (!mayIdle && isOverdue && rhythm.isNeverIdle) return true
    const past = (head.past ??= yield* rhythm.past)
    return past?.regularMs != null || (!mayIdle && isOverdue && ageMs >= (past?.pauseMs ?? OVERDUE.unknownMs))
  })

  /**
   * Returns advice for the operator if blocks wait too long for confirmations on a chain that may be idle, and
   * otherwise null. Other chains count as halted, after a longer time.
   */
  const adviceIfStuck = Effect.fnUntraced(function* (head: Arrival, rhythm: Rhythm, now: number) {
    const stillMs = now - head.seenAt
    if (stillMs < UNCONFIRMED.onDemandMs) return null
    if ((head.isOnDemand ??= yield* rhythm.isOnDemand)) return MINE
    const usualMs = gaps.length === 0 ? UNCONFIRMED.unknownMs : UNCONFIRMED.gaps * Math.max(...gaps)
    if (stillMs < Math.max(UNCONFIRMED.leastMs, usualMs)) return null
    if ((head.isLocal ??= yield* askIsLocal(source))) return MINE
    return head.poll.latest < YOUNG_BLOCKS ? ADD_NODE : null
  })

  return {
    /** Judges the chain after a poll. `waitingFor` says why the source does not read blocks that exist. */
    polled: Effect.fnUntraced(function* (poll: SourcePoll, waitingFor: string | null) {
      const { standstillMs, rhythm } = poll
      if (standstillMs === undefined) return
      const now = clock.currentTimeMillisUnsafe()
      const head = note(poll, now)
      // `HeadAge` judges only blocks that arrive, and a node may stay at its first head for all of its sync.
      if (heads.length === 1 && rhythm?.isNeverIdle && now - head.seenAt >= LASTS_MS && head.staleness === undefined)
        head.staleness = yield* poll.staleness ?? Effect.succeed(null)
      const isHalted = yield* hasHalted(head, rhythm, now)
      const advice = rhythm === undefined || waitingFor === null ? null : yield* adviceIfStuck(head, rhythm, now)
      const stuck = advice && `the chain stands still at block ${head.poll.latest}: ${waitingFor}; ${advice}`
      const error = head.staleness ?? stuck ?? (isHalted ? silenceText(head, rhythm?.blockMs) : null)
      setTrouble(head.staleness ? "head_old" : isHalted ? "chain_silent" : null)
      if (error === shown) return
      show((shown = error))
      if (error !== null) yield* Effect.logWarning(error)
      else if (head.seenAt === now) yield* Effect.logInfo(`new blocks are arriving again; the newest is ${poll.latest}`)
    }),
    dueAt: (): number => {
      const at = newest === null ? Infinity : newest.madeAt + newest.poll.standstillMs!
      return at > clock.currentTimeMillisUnsafe() ? at : Infinity
    },
  }
})
