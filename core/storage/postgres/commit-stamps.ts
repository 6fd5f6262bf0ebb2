/*
 * Shows whether a database has lost commits. Each commit raises a row of `counters` to the current time, and a process
 * remembers the values that it has committed or read. Only one process writes a row, so no other can hide a loss. A replica
 * loses only the newest commits, so a stamp that has survived vouches for all commits before it.
 */
import { type Cursor, isAfter } from "../../model/cursor.ts"
import type { Counter } from "../generation.ts"
import type { NetworkRow } from "../network-row.ts"
import { literal } from "./parameters.ts"

const PREFIX = "commit "

/** How long a row is kept after its last commit. A missing row proves a loss for half as long, because clocks differ. */
const KEPT_MS = 86_400_000

/**
 * The cursor from which a network reads on, as the name of its row has it. A network gets a new row whenever it is
 * claimed or rolled back.
 */
interface Reading {
  readonly network: string
  readonly from: Cursor
}

const nameOf = (reading: Reading | null): string => `${PREFIX}${crypto.randomUUID()} ${JSON.stringify(reading)}`

const readingOf = (name: string): Reading | null => JSON.parse(name.slice(name.indexOf(" ", PREFIX.length)))

const stampsIn = (counters: ReadonlyArray<Counter>) => new Map(counters.filter(([name]) => name.startsWith(PREFIX)))

/** The time of the newest stamp, but not after now. Ages are measured from it, so that a long outage hides nothing. */
const newestOf = (stamps: ReadonlyMap<string, number>): number =>
  Math.min(
    Date.now(),
    stamps.values().reduce((a, b) => Math.max(a, b), 0),
  )

export interface Stamp {
  /** The statement that writes the stamp. Run it in the transaction. */
  readonly statement: string
  /** Remembers the stamp. Call it once the commit is confirmed. */
  readonly committed: () => void
}

export interface Loss {
  /** The time in ms of the last commit that is known to have survived; 0 if there is none. */
  readonly since: number
  /** Where networks must read again, because a rollback was lost or another server has read on since. */
  readonly rewinds: ReadonlyArray<Reading>
}

export class CommitStamps {
  #seen = new Map<string, number>()
  #last = 0
  readonly #networks = new Map<string, { readonly name: string; readonly epoch: number }>()

  #stamp(name: string): Stamp {
    const value = (this.#last = Math.max(this.#last + 1, Date.now()))
    const seen = this.#seen
    return {
      statement: `INSERT INTO counters AS c VALUES (${literal(name)}, ${value})
        ON CONFLICT (name) DO UPDATE SET value = greatest(c.value, excluded.value)`,
      committed: () => void seen.set(name, Math.max(value, seen.get(name) ?? 0)),
    }
  }

  /** Makes stamps in a row of their own. */
  series(): () => Stamp {
    const name = nameOf(null)
    return () => this.#stamp(name)
  }

  /** Notes that the following commits of a network read on from this cursor. */
  readFrom(network: string, epoch: number, from: Cursor | null): void {
    this.#networks.set(network, { epoch, name: nameOf(from && { network, from }) })
  }

  /**
   * The stamp for a commit of a network.
   * @param before the network's `committed` when the transaction began
   */
  ofNetwork({ id, epoch, committed }: NetworkRow, before: Cursor | null): Stamp {
    if (before !== null && committed !== null && isAfter(before, committed)) this.readFrom(id, epoch, committed)
    else if (this.#networks.get(id)?.epoch !== epoch) this.readFrom(id, epoch, before)
    return this.#stamp(this.#networks.get(id)!.name)
  }

  /**
   * Returns a function that finds a loss in the counters, and remembers them if there is none. Call this before the
   * counters are read, and its result with them.
   */
  compare(): (counters: ReadonlyArray<Counter>) => Loss | null {
    const seen = this.#seen
    const expected = [...seen]
    return (counters) => {
      const stored = stampsIn(counters)
      const oldest = newestOf(stored) - KEPT_MS / 2
      const lost = expected.filter(([name, value]) => (stored.get(name) ?? oldest) < value)
      if (lost.length === 0) {
        for (const [name, value] of expected) if (!stored.has(name) && seen.get(name) === value) seen.delete(name)
        for (const [name, value] of stored) seen.set(name, Math.max(value, seen.get(name) ?? 0))
        return null
      }
      const differing = new Set(stored.keys()).symmetricDifference(
        new Set(expected.flatMap(([name, value]) => (value > oldest || stored.has(name) ? [name] : []))),
      )
      return {
        since: expected.reduce((last, [name, value]) => Math.max(last, Math.min(value, stored.get(name) ?? 0)), 0),
        rewinds: [...differing].flatMap((name) => readingOf(name) ?? []),
      }
    }
  }

  /** Expects nothing more, as after a new generation has made up for all that was lost. */
  forget(): void {
    this.#seen = new Map()
    this.#networks.clear()
  }
}

/** The names of the stamps that are no longer needed. */
export const expiredStamps = (counters: ReadonlyArray<Counter>): ReadonlyArray<string> => {
  const stored = stampsIn(counters)
  const oldest = newestOf(stored) - KEPT_MS
  return [...stored].flatMap(([name, value]) => (value < oldest ? [name] : []))
}
