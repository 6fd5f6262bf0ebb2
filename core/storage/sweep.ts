const FULL_SWEEP_MS = 60_000

/** A row's position in the order of a sweep. The last element is its key. */
export type Place = readonly [first: number, second: number, key: number]

/** A scanned row: its position, and whether it can be removed. */
export type SweptTuple = readonly [...Place, over: number]

/** The result of scanning one page. `over` holds the rows to remove. */
export interface Swept {
  readonly over: ReadonlyArray<SweptTuple>
  readonly scanned: number
  /** Whether this was the last page. */
  readonly atEnd: boolean
}

/**
 * Remembers per network where the scan for removable rows resumes. Many old rows may have to stay, so a bounded scan
 * cannot start at the oldest row every time.
 */
export class Sweeps {
  readonly #sweeps = new Map<string, { place: Place; kept: number; readonly startedAt: number }>()

  /** The position after which the scan resumes. */
  place(network: string): Place {
    return this.#sweeps.get(network)?.place ?? [Number.MIN_SAFE_INTEGER, 0, 0]
  }

  /** Advances past a page of at most `limit` rows. */
  take(network: string, found: ReadonlyArray<SweptTuple>, limit: number, now: number): Swept {
    const sweep = this.#sweeps.get(network) ?? { place: this.place(network), kept: 0, startedAt: now }
    const over = found.filter((row) => row[3] === 1)
    sweep.kept += found.length - over.length
    const last = found.at(-1)
    if (last !== undefined) sweep.place = [last[0], last[1], last[2]]
    const atEnd = found.length < limit
    if (atEnd && (sweep.kept <= limit || now - sweep.startedAt >= FULL_SWEEP_MS)) this.#sweeps.delete(network)
    else this.#sweeps.set(network, sweep)
    return { over, scanned: found.length, atEnd }
  }
}
