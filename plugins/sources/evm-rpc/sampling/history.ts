import { Effect } from "effect"
import type { Answers, SourceEvent } from "../../../../core/plugin/index.ts"
import type { Reading } from "../reading/chain.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { MAX_KEPT_VALUES, reachOf } from "../selectors/state.ts"
import type { Header } from "../wire/header.ts"
import { outsideGaps } from "./across-gap.ts"
import type { DueSample } from "./due-sample.ts"
import { withoutEarlierWatch } from "./earlier-watch.ts"
import type { Fork } from "./fork.ts"
import { decodeSample, type Sample, sampleKey } from "./sample.ts"

/** The key that makes a monitor keep samples, and what it lacks without them. */
const needOf = ({ watched }: StateRoute) =>
  watched.window === null
    ? { key: "ago", lack: "there is no previous" }
    : { key: "window", lack: "highest and lowest are incomplete" }

const tooMuch = ({ key, lack }: ReturnType<typeof needOf>): string =>
  `${key} needs more than ${MAX_KEPT_VALUES} values (samples × members × reads), so ${lack}; raise every, or lower ${key}`

const untimed = ({ key, lack }: ReturnType<typeof needOf>): string =>
  `the nodes give no timestamp for the block, so ${lack}; remove ${key}, or use another node`

/** Whether a sample may be of the fork that has this header at its height. If no node has one any more, it counts. */
const mayBeOnFork = (hash: string, header: Header | null | undefined): boolean => (header?.hash ?? hash) === hash

/** The newest stored sample of an interest on this fork before a block. */
const sampleBefore = Effect.fnUntraced(function* (answers: Answers, fork: Fork, interest: string, block: number) {
  for (let before = block; ;) {
    const rows = yield* answers.before(sampleKey(interest), before)
    if (rows.length === 0) return null
    before = rows[0]!.primary
    const header = yield* fork.earlier(before)
    const [row, other] = rows.filter(({ hash }) => mayBeOnFork(hash, header))
    if (row !== undefined && other === undefined) return decodeSample(row)
  }
})

/** The stored samples of all forks in the `step` blocks that end with the newest one before a block. Oldest first. */
const pageBefore = Effect.fnUntraced(function* (answers: Answers, interest: string, block: number, step: number) {
  const key = sampleKey(interest)
  const [newest] = yield* answers.before(key, block)
  if (newest === undefined) return []
  const rows = yield* answers.get([key], Math.max(0, newest.primary - step + 1), newest.primary)
  return rows.map(decodeSample).toSorted((a, b) => a.block.number - b.block.number)
})

const sizeOf = (samples: ReadonlyArray<Sample>): number =>
  samples.reduce((sum, { members }) => sum + Math.max(1, members.size), 0)

/** How many members the retained samples may have in all. */
const capacityOf = ({ watched }: StateRoute): number => MAX_KEPT_VALUES / watched.reads.length

/** The result of linking a batch's samples to their history. */
export interface Linked {
  readonly events: ReadonlyArray<SourceEvent>
  /** The samples that must be stored again. */
  readonly changed: ReadonlyArray<Sample>
  /** The last block whose sample found none that is `ago` older. */
  readonly tooEarly?: number | undefined
}

/**
 * The earlier samples of one interest that its next samples are compared with: the last one, and with `ago` or `window`
 * all since the newest that is old enough.
 *
 * That oldest sample belongs to the window, because its values held when the window began. With a window of an hour and
 * samples at 08:00 and 12:00, the second is compared with the first, so a gap hides no change.
 */
export class History {
  /** How far back the samples are needed, in seconds. It is null if only the last sample is. */
  readonly reach: number | null
  #last: Sample | null
  /** The samples within `reach`, oldest first. All have a timestamp. */
  #retained: Array<Sample> = []
  #size = 0
  /**
   * The retained samples that may be of another fork. Each is checked when it is needed, so that a restart costs few
   * requests.
   */
  readonly #unchecked = new WeakSet<Sample>()

  private constructor(reach: number | null, last: Sample | null) {
    this.reach = reach
    this.#last = last
  }

  /** Loads the history of a route from the samples that are stored before a block. */
  static readonly load = Effect.fnUntraced(function* (stored: Answers, fork: Fork, route: StateRoute, block: number) {
    const answers = yield* withoutEarlierWatch(yield* outsideGaps(stored, block), route, block)
    const last = yield* sampleBefore(answers, fork, route.id, block)
    const history = new History(reachOf(route.watched), last)
    if (last === null || history.reach === null) return history
    history.#prepend([last])
    const time = last.block.timestamp ?? Infinity
    for (let before = last.block.number, step = 1; history.#size <= capacityOf(route); step *= 2) {
      if ((yield* history.#check(fork, time)) !== undefined) break
      const page = yield* pageBefore(answers, route.id, before, step)
      if (page.length === 0) break
      for (const sample of page) history.#unchecked.add(sample)
      history.#prepend(page)
      before = page[0]!.block.number
    }
    return history
  })

  /** The newest sample. */
  get last(): Sample | null {
    return this.#last
  }

  get isEmpty(): boolean {
    return this.#last === null
  }

  /** Whether the sample of this block, or of a later one, has been linked already. */
  hasReached(number: number): boolean {
    return this.#last !== null && this.#last.block.number >= number
  }

  /** Returns the retained samples before a block, oldest first. */
  before(number: number): ReadonlyArray<Sample> {
    return this.#retained.filter(({ block }) => block.number < number)
  }

  /** Drops the samples of other forks that the due samples would be compared with. It must run before `link`. */
  prepare(fork: Fork, due: ReadonlyArray<DueSample>): Reading<void> {
    if (due.some(({ route }) => route.watched.window !== null)) return this.#checkAll(fork)
    const times = this.reach === null ? [] : due.flatMap(({ sample }) => sample.block.timestamp ?? [])
    return Effect.forEach(times, (time) => this.#check(fork, time), { discard: true })
  }

  /** Gives each sample its `previous`, and keeps what the samples after the block `to` may need. */
  link(due: ReadonlyArray<DueSample>, to: number): Linked {
    const changed = new Set<Sample>()
    /** Keeps a sample in the store until a block that needs it. Doubling its lifetime keeps the writes rare. */
    const keepFor = (block: number, sample: Sample | null) => {
      if (sample === null || sample.keptUntil >= block) return
      sample.keptUntil = 2 * block - sample.block.number
      changed.add(sample)
    }
    let tooEarly: number | undefined
    const events = due.flatMap((one) => {
      const { sample } = one
      if (sample.members.size === 0 && sample.listing === undefined) return []
      const last = this.#last
      keepFor(sample.block.number, last)
      if (last !== null && one.carryOver(last)) changed.add(sample)
      this.#last = sample
      const { ago } = one.route.watched
      const oldest = this.reach === null ? null : this.#advance(one, (old) => keepFor(sample.block.number, old))
      const previous = ago === null ? last : oldest
      if (ago !== null && previous === null && one.problem === null) tooEarly = sample.block.number
      const own = one.events(previous, this.#retained.at(-1) === sample ? this.#retained : [sample])
      if (one.hasNewPeaks) changed.add(sample)
      return [...own, ...one.departures(last)]
    })
    for (const sample of [...this.#retained, this.#last]) keepFor(to, sample)
    return { events, changed: [...changed], tooEarly }
  }

  /**
   * Adds a sample, and returns the newest one that is old enough for it.
   *
   * @param onDrop is told each sample that is no longer needed from here on
   */
  #advance(one: DueSample, onDrop: (sample: Sample) => void): Sample | null {
    const { sample, route } = one
    const { number, timestamp } = sample.block
    if (timestamp === null) {
      one.problem ??= untimed(needOf(route))
      return null
    }
    const drop = (from: number, count?: number) => {
      const dropped = this.#retained.splice(from, count ?? Infinity)
      this.#size -= sizeOf(dropped)
      dropped.forEach(onDrop)
    }
    // These are of other forks, or a monitor test has gone back to an earlier block.
    drop(this.#retained.findLastIndex(({ block }) => block.number < number && block.timestamp! <= timestamp) + 1)
    const at = this.#indexFor(timestamp)
    const previous = this.#retained[at] ?? null
    drop(0, Math.max(0, at))
    this.#retained.push(sample)
    this.#size += sizeOf([sample])
    while (this.#size > capacityOf(route) && this.#retained.length > 0) {
      if (this.#retained[0] !== previous) one.problem ??= tooMuch(needOf(route))
      drop(0, 1)
    }
    return previous
  }

  /** Returns the index of the newest retained sample that is `reach` older than a time, or -1 if there is none. */
  #indexFor(time: number): number {
    const next = this.#retained.findIndex(({ block }) => time - block.timestamp! < this.reach!)
    return (next === -1 ? this.#retained.length : next) - 1
  }

  /**
   * Returns the newest sample of this fork that is `reach` older than a time, and drops the samples of other forks that
   * it meets.
   */
  readonly #check = Effect.fnUntraced(function* (this: History, fork: Fork, time: number) {
    while (true) {
      const at = this.#indexFor(time)
      const sample = this.#retained[at]
      if (sample === undefined || !this.#unchecked.has(sample)) return sample
      const header = yield* fork.earlier(sample.block.number)
      this.#unchecked.delete(sample)
      if (!mayBeOnFork(sample.block.hash, header)) this.#size -= sizeOf(this.#retained.splice(at, 1))
    }
  })

  readonly #checkAll = Effect.fnUntraced(function* (this: History, fork: Fork) {
    const unchecked = this.#retained.filter((sample) => this.#unchecked.has(sample))
    if (unchecked.length === 0) return
    const headers = yield* fork.allEarlier(unchecked.map(({ block }) => block.number))
    const orphaned = new Set(unchecked.filter(({ block }, i) => !mayBeOnFork(block.hash, headers[i])))
    for (const sample of unchecked) this.#unchecked.delete(sample)
    this.#retained = this.#retained.filter((sample) => !orphaned.has(sample))
    this.#size = sizeOf(this.#retained)
  })

  #prepend(samples: ReadonlyArray<Sample>): void {
    const timed = samples.filter(({ block }) => block.timestamp !== null)
    // Forks disagree about the time of a block, so the order of numbers is not that of times.
    this.#retained = [...timed, ...this.#retained].toSorted((a, b) => a.block.timestamp! - b.block.timestamp!)
    this.#size += sizeOf(timed)
  }
}
