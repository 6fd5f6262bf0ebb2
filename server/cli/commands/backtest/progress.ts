import { Clock, Console, Effect } from "effect"
import { backgroundJob } from "../../../../core/plugin/for-server.ts"
import type { BacktestProgress } from "../../../../core/history/backtest/for-server.ts"
import { counted, formatCount } from "../../../../core/base/for-server.ts"
import { oneLine } from "../../terminal/table.ts"
import type { PositionNoun } from "../../../../core/model/for-server.ts"

type Progress = Pick<BacktestProgress, "scanned" | "total" | "matches" | "waitingFor"> & {
  readonly noun?: PositionNoun
}

const CLEAR_LINE = "\r\u001B[K"

const REDRAW_MS = 100

/** How long a scan runs before its remaining time is estimated. An earlier estimate would jump about. */
const ESTIMATE_AFTER_MS = 1000

const STALL_MS = 10_000

const STALLED = "waiting: the node is slow, or the network needs its requests_per_second"

const durationText = (ms: number): string => {
  const seconds = Math.ceil(ms / 1000)
  if (seconds < 90) return `${seconds} s`
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`
}

/**
 * The line that shows a scan's progress.
 * @param before the blocks that were scanned when the time began
 */
const progressText = (
  { scanned, total, matches, waitingFor, noun = "block" }: Progress,
  elapsedMs: number,
  before = 0,
): string => {
  const share = `${Math.floor((100 * scanned) / total)}%`
  if (waitingFor !== null) return `${share}, waiting: ${oneLine(waitingFor)}`
  const isKnown = scanned > before && elapsedMs >= ESTIMATE_AFTER_MS
  const left = isKnown ? `, ${durationText((elapsedMs * (total - scanned)) / (scanned - before))} left` : ""
  return `${share}, ${formatCount(scanned)} of ${counted(total, noun)}, ${counted(matches, "match", "matches")}${left}`
}

/**
 * Shows progress on standard error until the scope closes: in one line on a terminal, and elsewhere only why the
 * scan waits. `hide` makes room for other output.
 */
export const makeProgressLine = Effect.gen(function* () {
  const { stderr } = process
  let began: { readonly at: number; readonly scanned: number } | undefined
  let drawnAt = -Infinity
  let isShown = false
  let waitingFor: string | null = null
  const draw = (text: string) => {
    stderr.write(CLEAR_LINE + text.slice(0, (stderr.columns || 80) - 1))
    isShown = text !== ""
  }
  const hide = Effect.sync(() => void (isShown && draw("")))
  yield* Effect.addFinalizer(() => hide)
  if (stderr.isTTY) draw("finding the blocks")

  /** When the last progress came. Null after a stall was reported. */
  let heardAt: number | null = yield* Clock.currentTimeMillis
  const reportStall = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    if (heardAt === null || waitingFor !== null || now - heardAt < STALL_MS) return
    // A reader such as a pager holds it up on purpose.
    if (process.stdout.writableLength > 0) return
    heardAt = null
    if (stderr.isTTY) draw(STALLED)
    else yield* Console.error(`blockwatcher: ${STALLED}`)
  })
  yield* Effect.forkScoped(backgroundJob("report a stalled backtest", reportStall, { before: "1 second" }))

  const show = Effect.fnUntraced(function* (progress: Progress) {
    const now = yield* Clock.currentTimeMillis
    began ??= { at: now, scanned: progress.scanned }
    heardAt = now
    const isChanged = (progress.waitingFor === null) !== (waitingFor === null)
    ;({ waitingFor } = progress)
    if (!stderr.isTTY) {
      if (isChanged && waitingFor !== null) yield* Console.error(`blockwatcher: ${progressText(progress, 0)}`)
    } else if (isChanged || now - drawnAt >= REDRAW_MS) {
      drawnAt = now
      draw(progressText(progress, now - began.at, began.scanned))
    }
  })
  return { show, hide }
})
