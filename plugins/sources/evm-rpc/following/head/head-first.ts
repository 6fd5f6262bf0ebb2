/*
 * Decides when a network with `head_first` gives up catching up, and goes on at the head.
 *
 * An attempt begins with a poll that finds unread blocks, and ends when they are read. Once it is overdue, its read is
 * interrupted, and the next poll skips blocks. The first gap ends where gap-end.ts says, and so does the next if the nodes have
 * dropped more blocks meanwhile. If the network is too slow to catch up from there, the next gap ends with the newest confirmed block.
 *
 * Invariants:
 * - Without `head_first`, no attempt begins, so nothing is skipped.
 * - A read is never interrupted while it emits.
 * - All times are those of `DatabaseWaits.now`. While the database or the pipeline hangs, the head could not be judged either.
 *
 * Only the last block of a gap gets an anchor. A fork at or below it therefore rolls back to before the gap, where the
 * stored samples are those that events have shown.
 */
import { Effect, Exit, Option, Semaphore } from "effect"
import { endOf, type SourceBatch, type SourceRefused, type SourceRun } from "../../../../../core/plugin/index.ts"
import { type Config, NEAR_BLOCKS } from "../../config.ts"
import type { ReadBatch } from "../../reading/batches.ts"
import { blockTimeOf } from "../../reading/block-times.ts"
import type { Reading } from "../../reading/chain.ts"
import type { Range } from "../../reading/range-reads.ts"
import { type Routing, trustsLogs } from "../../routing/routing.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { Header } from "../../wire/header.ts"
import type { DatabaseWaits } from "./database-waits.ts"

/** How long an attempt to catch up may take. A longer one would delay the alarms of new blocks. */
const PATIENCE_MS = 30_000

/** How often a read is checked for being overdue. */
const CHECK_MS = 1000

/**
 * When an attempt to catch up after a pause is hopeless: if it has at least `blocks` to read, and has read less than `part`
 * of them after `afterMs`. Giving up then leaves time to compare the state. For example, a night on Arbitrum leaves 115,000
 * blocks, and a network that has not read 2,300 of them after 6 s gives up.
 *
 * Without a pause, the blocks are those of one poll. On a fast chain they are many too, but they are read in one batch,
 * which shows no progress until it ends.
 */
const HOPELESS = [
  { blocks: NEAR_BLOCKS, afterMs: 12_000, part: 1 / 5 },
  { blocks: 10_000, afterMs: 6000, part: 1 / 50 },
]

/** An attempt is given up at once when the nodes have refused its old blocks this often in a row. */
const REFUSALS = 2

/**
 * A pause between reads after which the attempt to catch up begins anew. Retries come sooner, so the nodes were down or
 * the process was asleep.
 */
const PAUSE_MS = 20_000

interface Attempt extends Range {
  /** When the attempt began. */
  readonly since: number
  /**
   * Whether the attempt has begun anew after a pause. It does so only once, so that a node that keeps asking for long
   * pauses cannot keep the network from the head.
   */
  readonly isRepeated: boolean
  /** Whether its blocks have piled up during a pause, or during an attempt that was given up. */
  readonly followsPause: boolean
  /** How many reads in a row have failed because no node serves their blocks. */
  refusals: number
  /** The newest confirmed block after the head's last jump during the attempt, or else `to`. */
  jumpedTo: number
}

/** Whether a read failed because the nodes answer, but do not serve blocks that lie far below the head. */
const lacksOldBlocks = (failure: RpcFailure, next: number, head: number): boolean =>
  head - next >= NEAR_BLOCKS && (failure.kind === "missing" || failure.kind === "refused")

const isOverdue = ({ from, to, since, followsPause, refusals }: Attempt, next: number, now: number): boolean => {
  const isHopeless =
    followsPause &&
    HOPELESS.some(
      ({ blocks, afterMs, part }) => to - from >= blocks && now - since >= afterMs && next - from < part * (to - from),
    )
  return next <= to && (refusals >= REFUSALS || isHopeless || now - since >= PATIENCE_MS)
}

export class HeadFirst {
  readonly #isOn: boolean
  readonly #database: DatabaseWaits
  readonly #next: () => number
  #attempt: Attempt | null = null
  /** When the last read ended, or should have. */
  #readAt = 0
  /** The newest confirmed block of the last poll. */
  #target = 0
  #emitting = Semaphore.makeUnsafe(1)
  /** The block by which the gaps should end; null if nothing was skipped since the network last reached the head. */
  #gapsEndBy: number | null = null

  /** `next` gives the first block that is not emitted. */
  constructor({ head_first = false }: Config, database: DatabaseWaits, next: () => number) {
    this.#isOn = head_first
    this.#database = database
    this.#next = next
  }

  /** Takes the newest confirmed block of a poll. Returns whether the blocks up to it are to be skipped. */
  readonly polled = Effect.fnUntraced(function* (this: HeadFirst, target: number) {
    const now = yield* this.#database.now
    const from = this.#next()
    const last = this.#attempt
    const isOpen = last !== null && from <= last.to
    const hasPaused = now - this.#readAt > PAUSE_MS
    const followsPause = hasPaused || this.#gapsEndBy !== null
    if (!this.#isOn || from > target) this.#attempt = null
    else if (!isOpen || (!last.isRepeated && hasPaused))
      this.#attempt = { from, to: target, since: now, isRepeated: isOpen, followsPause, refusals: 0, jumpedTo: target }
    else if (target - this.#target >= NEAR_BLOCKS) last.jumpedTo = target
    this.#target = target
    return this.#attempt !== null && isOverdue(this.#attempt, from, now)
  })

  /** Gives up the overdue attempt. Returns the blocks that it has left, or null if the gap must reach the head. */
  giveUp(): Range | null {
    const { to, jumpedTo, refusals } = this.#attempt!
    const isTooSlowAgain = this.#gapsEndBy !== null && refusals === 0
    this.#gapsEndBy ??= refusals === 0 ? to : jumpedTo
    return isTooSlowAgain || this.#next() > this.#gapsEndBy ? null : { from: this.#next(), to: this.#gapsEndBy }
  }

  /** Notes that a gap was emitted. The blocks after it get an attempt of their own. */
  skipped(): void {
    this.#attempt = null
  }

  /** Notes that the follower has nothing more to read before its next poll. */
  rest(): void {
    this.#attempt = null
    this.#gapsEndBy = null
  }

  /**
   * Runs a read that belongs to the attempt to catch up. If the attempt becomes overdue, it interrupts the read and
   * runs `orElse`.
   */
  limit<A extends object>(read: Reading<A>, orElse: Effect.Effect<A>): Reading<A> {
    const attempt = this.#attempt
    if (attempt === null) return read
    const overdue = Effect.gen({ self: this }, function* () {
      while (!isOverdue(attempt, this.#next(), yield* this.#database.now)) yield* Effect.sleep(CHECK_MS)
      yield* this.#emitting.take(1)
      return null
    })
    const counted = Effect.onExit(read, (exit) =>
      Effect.sync(() => {
        const isRefused = Option.exists(
          Exit.findErrorOption(exit),
          (failure) => failure._tag === "RpcFailure" && lacksOldBlocks(failure, this.#next(), this.#target),
        )
        attempt.refusals = isRefused ? attempt.refusals + 1 : 0
      }),
    )
    return Effect.ensuring(
      Effect.flatMap(Effect.raceFirst(counted, overdue), (result) =>
        result === null ? orElse : Effect.succeed(result),
      ),
      Effect.map(this.#database.now, (now) => {
        this.#readAt = Math.min(now, attempt.since + PATIENCE_MS)
        this.#emitting = Semaphore.makeUnsafe(1)
      }),
    )
  }

  /** Runs `emit` so that `limit` cannot interrupt it. */
  emitting<A, E>(emit: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.#attempt === null ? emit() : this.#emitting.withPermit(Effect.suspend(emit))
  }
}

/** The batch that passes the blocks `from` to `end` without reading them. */
export const gapBatch = (routing: Routing, from: number, end: Header): ReadBatch => {
  const time = blockTimeOf(end)
  const batch: SourceBatch = {
    events: [],
    upTo: endOf(end.number),
    times: [time],
    resume: [{ primary: end.number, hash: end.hash }],
    interests: routing.version,
    pending: routing.pending,
    gap: { from, to: end.number, time: time.time },
  }
  return { batch, selected: [], logs: [], by: null, routing, span: null }
}

/**
 * Warns that `head_first` or `trust_logs` may leave gaps in a ledger of a monitor's matches. `keepers` names what may
 * keep such a ledger; without any, there is no warning.
 */
export const ledgerWarnings = (
  config: Config,
  hasPayments: boolean,
  keepers: string | null = null,
  isDerived = false,
): ReadonlyArray<string> => {
  const skips = config.head_first === true
  // The audit finds the logs that a node omits.
  const trusts = trustsLogs(config, { hasPayments }) && config.audit !== "receipts"
  if (keepers === null || !(skips || trusts)) return []
  const keys = [...(skips ? ["head_first"] : []), ...(trusts ? ["trust_logs"] : [])].join(" and ")
  const otherwise = isDerived
    ? "route them elsewhere"
    : "move the monitor to another network. A monitor of deposits must include payment first, or one can count twice"
  return [
    `its network has ${keys}, so ${keepers} may miss matches${skips ? ", or get them out of order" : ""}. If a ledger depends on them, remove ${keys}, or ${otherwise}`,
  ]
}

/** Adds the remedy to the failure of a network that is stuck, because its nodes answer but do not serve its old blocks. */
export const withAdvice = (
  failure: RpcFailure | SourceRefused,
  { next, head }: { readonly next: number; readonly head: number },
  { head_first }: Config,
  { mayKeepLedger }: SourceRun<unknown>,
): RpcFailure | SourceRefused => {
  if (failure._tag !== "RpcFailure" || head_first === true || !lacksOldBlocks(failure, next, head)) return failure
  const skipping = mayKeepLedger?.() === false ? ", or set head_first: true to go on at the head without it" : ""
  const advice = `the network waits for block ${next}: add a node that serves it to urls${skipping}`
  return new RpcFailure({ ...failure, reason: `${failure.reason}; ${advice}` })
}
