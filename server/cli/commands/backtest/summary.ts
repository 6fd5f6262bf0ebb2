import { Effect } from "effect"
import { capitalize } from "effect/String"
import type { BacktestProgress } from "../../../../core/history/backtest/for-server.ts"
import { counted, formatCount } from "../../../../core/base/for-server.ts"
import { oneLine } from "../../terminal/table.ts"
import { Histogram, timeText } from "./histogram.ts"
import type { Item, ShownMatch, Skipped } from "./items.ts"
import type { PositionNoun } from "../../../../core/model/for-server.ts"

const NEWEST = 5

/** Blocks that were skipped for one reason. */
interface Unread {
  readonly reason: string
  readonly ranges: Array<Pick<Skipped, "from" | "to" | "count">>
}

const rangeText = ({ from, to, count }: Unread["ranges"][number]): string => {
  if (from === to) return `${from}`
  return count > to - from ? `${from} to ${to}` : `${formatCount(count)} of ${from} to ${to}`
}

/** What is told of a backtest at its end. It keeps no more than that. */
export class Summary {
  progress: BacktestProgress | null = null
  #histogram: Histogram | null = null
  readonly #newest: Array<ShownMatch> = []
  #digests = 0
  readonly #unread = new Map<string, Unread>()
  readonly #noun: PositionNoun

  constructor(noun: PositionNoun) {
    this.#noun = noun
  }

  add(item: Item): void {
    if (item._tag === "BacktestProgress") {
      this.progress = item
      this.#histogram ??= new Histogram(item, this.#noun)
    } else if (item._tag === "BacktestMatch") {
      this.#histogram?.add(item)
      if (item.emission !== null && item.emission !== this.#newest.at(-1)?.emission) this.#digests++
      if (this.#newest.push(item) > NEWEST) this.#newest.shift()
    } else this.#addSkipped(item)
  }

  #addSkipped({ from, to, count, reason }: Skipped): void {
    // Reasons may differ only in the block that they name.
    const key = reason.replaceAll(/0x[\da-f]+|\d+/gi, "")
    const { ranges } = this.#unread.getOrInsertComputed(key, () => ({ reason, ranges: [] }))
    const last = ranges.at(-1)
    if (last?.to === from - 1) ranges[ranges.length - 1] = { from: last.from, to, count: last.count + count }
    else ranges.push({ from, to, count })
  }

  get hasUnread(): boolean {
    return this.#unread.size > 0
  }

  /** The paragraphs about why the result may be wrong or incomplete. */
  get warnings(): ReadonlyArray<string> {
    const unread = [...this.#unread.values()].flatMap(({ reason, ranges }) => [
      `  ${ranges.map(rangeText).join(", ")}`,
      `    ${oneLine(reason)}`,
    ])
    const problems = (this.progress?.problems ?? []).map((problem) => `  ${oneLine(problem)}`)
    return [
      ["Problems", ...problems],
      [`${capitalize(this.#noun)}s that could not be read`, ...unread],
    ].flatMap((lines) => (lines.length > 1 ? [lines.join("\n")] : []))
  }

  /** The paragraphs about the result. Call it after the first progress. */
  readonly result = Effect.fnUntraced(function* (this: Summary, id: string) {
    const { from, to, fromTime, toTime, events, hits, matches, failures } = this.progress!
    const times = fromTime === null || toTime === null ? "" : ` (${timeText(fromTime)} to ${timeText(toTime)} UTC)`
    const messages = yield* Effect.forEach(this.#newest, ({ block, time, text }) =>
      Effect.map(
        text,
        (sentence) => `  ${time === null ? "" : `${timeText(time)}  `}${this.#noun} ${block}  ${oneLine(sentence)}`,
      ),
    )
    const totals = [
      counted(events, "event"),
      counted(hits, "hit"),
      counted(matches, "match", "matches") + (this.#digests === 0 ? "" : ` in ${counted(this.#digests, "digest")}`),
      ...(failures === 0 ? [] : [`${counted(failures, "event")} on which the monitor failed`]),
    ]
    const details = [this.#histogram!.lines, ["Newest messages", ...messages]].map((lines) => lines.join("\n"))
    return [
      `${id}: ${this.#noun}s ${from} to ${to}${times}\n${totals.join(", ")}`,
      ...(messages.length === 0 ? [] : details),
    ]
  })
}
