/* Reads the chain's side of a comparison, through the server's nodes. */
import { Clock, Effect, Schedule, Stream } from "effect"
import { counted } from "../../../../core/base/for-server.ts"
import type { BacktestRange } from "../../../../core/history/backtest/for-server.ts"
import { factsOf, isToSelf, type Match, placeOf, plainTransferOf } from "../../../../core/model/for-server.ts"
import { makeProgressLine } from "../backtest/progress.ts"
import { follow } from "../../client/ask.ts"
import { type CommandFailed, failed } from "../../client/command-failed.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import type { Evidenced } from "./fates.ts"
import type { Blocks, Unread } from "./report.ts"
import { namesAsset } from "./rows/assets.ts"
import type { Setting } from "./setting.ts"

const SCAN = operation(`subscription (
  $monitors: [ID!], $from: BigInt, $to: BigInt, $last: String, $since: DateTime, $until: DateTime,
  $lists: BacktestLists, $thorough: Boolean
) {
  backtest(
    monitors: $monitors, from: $from, to: $to, last: $last, since: $since, until: $until,
    lists: $lists, thorough: $thorough, payments: true
  ) {
    _tag: __typename
    ... on BacktestMatch { payload match { cursor { primary } } }
    ... on BacktestSkipped { from to reason }
    ... on BacktestProgress { from to scanned total matches failures problems isCut waitingFor }
  }
}`)

type Progress = Extract<ResultOf<typeof SCAN>["backtest"], { _tag: "BacktestProgress" }>

/** A match that a backtest has found. */
export interface Found extends Evidenced {
  readonly block: number
  /** The time of its block, in ms since 1970. */
  readonly time: number | undefined
  /** The token that its event names, which may stand for the coin, as wrapped SOL does. */
  readonly token: string | null
  /** Whether its event certainly names the asset that it pays. */
  readonly namesAsset: boolean
  /** Whether its sender is also its receiver. */
  readonly isToSelf: boolean
}

export interface Scan extends Blocks {
  readonly found: ReadonlyArray<Found>
  readonly unread: ReadonlyArray<Unread>
  readonly problems: ReadonlyArray<string>
}

/** How long the nodes may fail. A backtest would wait for ever, and a daily run would then never report. */
const OUTAGE_MS = 60_000

export const isWithin = ({ from, to }: Blocks, block: number | null): boolean =>
  block !== null && from <= block && block <= to

const dateOf = (ms: number | undefined) => (ms === undefined ? null : new Date(ms))

/**
 * Backtests all monitors of the ledger in one read. It begins again after a reorg, or if the server is busy.
 *
 * @param lists which members of lists count; null for today's
 * @param booked the ids of the matches and payments whose payloads are not kept, to save memory
 */
export const scan = Effect.fnUntraced(
  function* (
    { server, monitors }: Setting,
    range: BacktestRange,
    lists: "THEN" | "EVER" | null,
    thorough = false,
    booked?: ReadonlySet<string>,
  ) {
    const line = yield* makeProgressLine
    const found: Array<Found> = []
    const unread: Array<Unread> = []
    let last: Progress | undefined
    let failingSince: number | null = null
    const onProgress = Effect.fnUntraced(function* (progress: Progress) {
      last = progress
      const now = yield* Clock.currentTimeMillis
      failingSince = progress.waitingFor === null ? null : (failingSince ?? now)
      if (now - (failingSince ?? now) > OUTAGE_MS)
        return yield* failed(
          `the nodes have failed for a minute: ${progress.waitingFor}; run it again when they answer`,
        )
      yield* line.show({ ...progress, scanned: Number(progress.scanned), total: Number(progress.total) })
    })
    const variables = { ...range, since: dateOf(range.since), until: dateOf(range.until), monitors, lists, thorough }
    yield* Stream.runForEach(follow(server, SCAN, variables), ({ backtest: item }) => {
      if (item._tag === "BacktestProgress") return onProgress(item)
      if (item._tag === "BacktestSkipped") {
        unread.push({ from: Number(item.from), to: Number(item.to), reason: item.reason })
      } else {
        const match = JSON.parse(item.payload) as Match
        const token = plainTransferOf(match.event)?.asset ?? null
        found.push({
          ...factsOf(match),
          block: Number(item.match.cursor.primary),
          time: placeOf(match.event)?.time,
          token,
          namesAsset: namesAsset(match.event),
          isToSelf: isToSelf(match.event),
          ...(!booked?.has(match.id) && !booked?.has(match.payment_id ?? "") && { payload: item.payload }),
        })
      }
      return Effect.void
    })
    if (last === undefined || last.scanned !== last.total)
      return yield* failed("the server stopped before it had read all blocks; run it again")
    const from = Number(last.from)
    const to = Number(last.to)
    if (last.isCut)
      unread.push({
        from: from - 1,
        to: from - 1,
        reason: "no node served it, so earlier blocks of the period are left out",
      })
    if (last.failures > 0) unread.push({ from, to, reason: `a predicate failed on ${counted(last.failures, "event")}` })
    return { from, to, found, unread, problems: last.problems } satisfies Scan
  },
  Effect.scoped,
  Effect.retry({
    times: 5,
    while: ({ code }: CommandFailed) => code === "CONFLICT",
    schedule: Schedule.spaced("1 second"),
  }),
)
