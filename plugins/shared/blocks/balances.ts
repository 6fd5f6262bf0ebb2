import { hash } from "node:crypto"
import { BigInt as BigInts, Effect } from "effect"
import type { Answers, BlockTime, Fields, Interest, SourceEvent, StoredAnswer } from "../../../core/plugin/index.ts"
import { firstBlockAfter } from "../../../core/plugin/index.ts"
import { jsonFormat } from "../stored.ts"
import {
  afterStep,
  changeOf,
  fallOf,
  History,
  lastLossOf,
  NO_HISTORY,
  withoutLosses,
  worstSince,
} from "./balance-history.ts"
import type { BalanceStep, BlockChain, ReadBlock } from "./chain.ts"

/* Turns the steps of balances into events that compare them with a window of time. */

/** What a selector of a balance asks for. */
export interface WatchedBalance {
  readonly windowMs: number
  readonly longWindowMs?: number | undefined
  /** The chain's own fields of an event, before those of its step. */
  readonly fields: Fields
}

/** A history that still matters is stored again after this many primaries, so that old copies can be pruned. */
const KEPT_PRIMARIES = 1000

const UNSTORED = -Infinity

/** The format of a stored history. The checksum is that of its monitor's id and selector. */
export const BALANCE = jsonFormat("balance {checksum}", History)

interface Progress {
  readonly history: History
  readonly storedAt: number
}

const keyOf = ({ id, selector }: Interest<unknown>) =>
  BALANCE.key({ checksum: hash("sha256", JSON.stringify([id, selector])) })

const load = (answers: Answers, key: string, from: number): Effect.Effect<Progress> =>
  Effect.map(answers.before(key, from), ([last]) =>
    last === undefined
      ? { history: NO_HISTORY, storedAt: from }
      : { history: BALANCE.decode(last.value), storedAt: last.primary },
  )

const secondsOf = (time: number | null) => (time === null ? null : Math.floor(time / 1000))

const blockOf = ({ primary, time }: History["points"][number]) => ({ number: primary, timestamp: secondsOf(time) })

export const balanceFields = (history: History, block: BlockTime, step: BalanceStep | undefined): Fields => {
  const { balance, point, trusted, fall, percent } = fallOf(history)
  const change = step === undefined ? 0n : changeOf(step)
  return {
    ...step?.fields(),
    decimals: history.decimals,
    balance,
    change,
    loss: BigInts.max(0n, -change - (step?.trusted ?? 0n)),
    highest: { value: point.value, fall, trusted, block: blockOf(point) },
    ...(history.peaks && {
      peaks: history.peaks.map((peak) => {
        return {
          value: peak.value,
          fall: peak.value - peak.trusted - balance,
          trusted: peak.trusted,
          block: blockOf(peak),
        }
      }),
    }),
    percent,
    block: { number: block.primary, hash: block.hash, timestamp: secondsOf(block.time) },
  }
}

/**
 * Applies the blocks of a read to the history of one watched balance, and makes its events. The read began at the
 * primary `from`.
 */
const advance = Effect.fnUntraced(function* (
  { id, key, windowMs, longWindowMs, fields }: WatchedBalance & { readonly id: string; readonly key: string },
  { history, storedAt }: Progress,
  { from, blocks }: { readonly from: number; readonly blocks: ReadonlyArray<ReadBlock> },
  blockAt: BlockChain<unknown>["blockAt"],
) {
  const events: Array<{ readonly block: BlockTime; readonly event: SourceEvent }> = []
  const changed = new Map<number, { readonly hash: string; readonly history: History }>()
  const store = ({ primary, hash }: BlockTime) => {
    // What a missed block changes is stored with the next one that is on time, which is committed after its events.
    if (primary < from) storedAt = UNSTORED
    else changed.set((storedAt = primary), { hash, history })
  }
  const emit = (block: BlockTime, next: History, worst: number, step?: BalanceStep) => {
    const cursor = { primary: block.primary, secondary: step?.secondary ?? 0 }
    const all = () => ({ ...fields, ...balanceFields(next, block, step), worst_percent: worst })
    events.push({ block, event: { cursor, index: 0, interests: [id], time: block.time, fields: all } })
    history = next
    store(block)
  }
  for (const block of blocks) {
    const { primary } = block
    const time = block.time ?? history.points.at(-1)?.time ?? 0
    const deadline = (lastLossOf(history) ?? Infinity) + windowMs
    if (time > deadline) {
      // Without this event, an alert would stay open until the next transaction. Its block may not have been read.
      const first = from < primary ? yield* firstBlockAfter(blockAt, deadline, { from, to: primary }) : null
      emit(first ?? block, withoutLosses(history), 0)
    }
    // A missed block that later steps have overtaken is judged by the points before it, and changes no history.
    const overtaking = primary <= (history.points.at(-1)?.primary ?? -1) && primary < from ? history : null
    if (overtaking !== null) {
      const earlier = (points: History["points"]) => points.filter((point) => point.primary < primary)
      history = { ...history, points: earlier(history.points), ...(history.peaks && { peaks: earlier(history.peaks) }) }
    }
    for (const step of block.steps?.get(id) ?? [])
      emit(
        block,
        afterStep(history, step, { primary, time }, windowMs, longWindowMs),
        worstSince(history, time - windowMs),
        step,
      )
    history = overtaking ?? history
    const keptMs = history.peaks?.length ? longWindowMs! : windowMs
    const isInWindow = (history.points.at(-1)?.time ?? -Infinity) + keptMs >= time
    if (storedAt === UNSTORED || (isInWindow && primary >= storedAt + KEPT_PRIMARIES)) store(block)
    from = Math.max(from, primary + 1)
  }
  const answers = Array.from(changed, ([primary, { hash, history }]): StoredAnswer => {
    return { primary, hash, key, value: BALANCE.encode(history), keptUntil: primary + KEPT_PRIMARIES }
  })
  return { key, progress: { history, storedAt }, events, answers }
})

/**
 * Adds the events of watched balances to a chain of final blocks, for one run or scan. Histories are stored before
 * their events are emitted, so a read from any primary of the journal gives the same events again.
 * @param watchedBy null for a selector of another kind
 */
export const withBalances = <Selector>(
  chain: BlockChain<Selector>,
  watchedBy: (selector: Selector) => WatchedBalance | null,
  answers: Answers,
): BlockChain<Selector> => {
  let reached = { next: -1, byKey: new Map<string, Progress>() }
  return {
    ...chain,
    read: Effect.fnUntraced(function* (from, to, interests, last) {
      const read = yield* chain.read(from, to, interests, last)
      const blocks = read.filter(({ primary }) => primary <= to)
      const balances = interests.interests.flatMap((interest) => {
        const watched = watchedBy(interest.selector)
        return watched === null ? [] : [{ ...watched, id: interest.id, key: keyOf(interest) }]
      })
      if (blocks.length === 0 || balances.length === 0) return read
      const results = yield* Effect.forEach(
        balances,
        Effect.fnUntraced(function* (balance) {
          const known = reached.next === from ? reached.byKey.get(balance.key) : undefined
          const progress = known ?? (yield* load(answers, balance.key, from))
          return yield* advance(balance, progress, { from, blocks }, chain.blockAt)
        }),
      )
      yield* answers.put(results.flatMap((result) => result.answers))
      reached = {
        next: Math.max(from, blocks.at(-1)!.primary + 1),
        byKey: new Map(results.map(({ key, progress }) => [key, progress])),
      }

      const merged = new Map(read.map((block) => [block.primary, block]))
      const added = results.flatMap(({ events }) => events)
      for (const [primary, ofBlock] of Map.groupBy(added, ({ block }) => block.primary)) {
        const block = merged.get(primary) ?? { ...ofBlock[0]!.block, parent: null, events: [] }
        const events = [...block.events, ...ofBlock.map(({ event }) => event)]
        merged.set(primary, { ...block, events: events.toSorted((a, b) => a.cursor.secondary - b.cursor.secondary) })
      }
      return [...merged.values()].toSorted((a, b) => a.primary - b.primary)
    }),
  }
}
