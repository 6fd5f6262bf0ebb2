import { Latch } from "effect"
import {
  addPoints,
  type Detail,
  emptyHistory,
  memberIn,
  memberLimit,
  mergeHistory,
  type Point,
  thinHistory,
  type ValueHistory,
} from "../../../model/value-history.ts"
import { timeOr } from "../../../storage/operations/monitor-activity.ts"
import type { CompiledMonitor, Sighting } from "../matcher.ts"
import { FollowedMembers } from "./members.ts"
import { memberKeyOf, numberAt } from "./plotted.ts"

export interface BufferedValues {
  readonly monitor: CompiledMonitor
  readonly history: ValueHistory
  /** The points added since it was thinned. */
  readonly added: number
}

const THIN_AFTER = 4_000

/** Collects the numbers of a network's samples. They count once their cursor is committed, so that a rollback finds them. */
export class ValueBuffer {
  /** Open while there is something to take. */
  readonly filled: Latch.Latch = Latch.makeUnsafe(false)
  readonly #detail: Detail
  /** The unstored values by monitor. The monitor that has waited longest is first. */
  readonly #buffered = new Map<string, BufferedValues>()
  readonly #followed = new WeakMap<CompiledMonitor, FollowedMembers>()
  readonly #sightings: Array<Sighting> = []
  readonly #skipped: Array<readonly [CompiledMonitor, number]> = []

  constructor(detail: Detail) {
    this.#detail = detail
  }

  /** Notes an event that the next commit covers. */
  note(sighting: Sighting): void {
    const { monitor, sample, cursor } = sighting
    if (monitor.plotted === undefined) return
    if (sample !== null) this.#sightings.push(sighting)
    else if (monitor.samples === true) this.skip(monitor, cursor.primary)
  }

  /** Notes blocks whose samples are missing, so that a plot shows a gap there. */
  skip(monitor: CompiledMonitor | undefined, ...primaries: ReadonlyArray<number>): void {
    if (monitor?.plotted !== undefined) for (const primary of primaries) this.#skipped.push([monitor, primary])
  }

  /** Adds what was noted to the histories, now that its blocks are stored. */
  committed(upTo: number, now: number): void {
    for (const sighting of this.#sightings.splice(0)) this.#add(sighting, now)
    for (const [monitor, primary] of this.#skipped.splice(0)) {
      if (primary > upTo) this.skip(monitor, primary)
      else {
        const { skipped } = this.#historyOf(monitor, 1)
        if (skipped.at(-1) !== primary) skipped.push(primary)
      }
    }
  }

  #add({ monitor, sample, cursor: { primary }, isHit, ...sighting }: Sighting, now: number): void {
    const { paths } = monitor.plotted!
    const followed = this.#followed.getOrInsertComputed(monitor, () => new FollowedMembers(memberLimit(paths.length)))
    const key = memberKeyOf(sample!)
    const step = followed.see(key, primary, isHit)
    if (step === "ignored") return
    const time = timeOr(sighting.time, now)
    const member = memberIn(this.#historyOf(monitor, paths.length), key, paths.length)
    if (isHit) member.hitAt = time
    const gap: ReadonlyArray<Point> = step === "resumes" ? [[primary - 1, time, null]] : []
    for (const [i, path] of paths.entries())
      addPoints(member.series[i]!, [...gap, [primary, time, numberAt(sample!, path)]])
  }

  #historyOf(monitor: CompiledMonitor, adding: number): ValueHistory {
    const before = this.#buffered.get(monitor.id)
    const isSame = before?.monitor.plotted!.revision === monitor.plotted!.revision
    const { history, added } = isSame ? before! : { history: emptyHistory(), added: 0 }
    if (added >= THIN_AFTER) thinHistory(history, this.#detail)
    this.#buffered.set(monitor.id, { monitor, history, added: (added % THIN_AFTER) + adding })
    this.filled.openUnsafe()
    return history
  }

  /** Removes the values of the monitors that have waited longest. */
  take(limit: number): ReadonlyArray<BufferedValues> {
    const taken = [...this.#buffered.values().take(limit)]
    for (const { monitor } of taken) this.#buffered.delete(monitor.id)
    if (this.#buffered.size === 0) this.filled.closeUnsafe()
    return taken
  }

  /** Returns values that could not be stored. */
  putBack(taken: ReadonlyArray<BufferedValues>): void {
    for (const earlier of taken) {
      const later = this.#buffered.get(earlier.monitor.id)
      this.#buffered.set(earlier.monitor.id, earlier)
      if (later !== undefined) mergeHistory(this.#historyOf(later.monitor, later.added), later.history)
      this.filled.openUnsafe()
    }
  }
}
