/* The user's database. It has a strict table for `Feed.batches`, and a set of matches for `Feed.stream`. */
import type { Fact, Oracle } from "./oracle.ts"
import type { Release } from "./releases.ts"
import type { Scene } from "./scene.ts"

interface Cursor {
  readonly primary: number
  readonly secondary: number
}

export interface Row extends Fact {
  readonly id: string
  readonly cursor: Cursor
}

export interface Batch {
  readonly network: string
  readonly undo: Cursor | null
  readonly rows: ReadonlyArray<Row>
  readonly previous: string | null
  readonly position: string
  readonly live: boolean
}

/** A reader of `Feed.batches`, from one opening of its Stream. */
export interface Writer {
  readonly release: Release
  /** The oracle's `heads` when it opened the Stream. */
  readonly heads: string | null
}

export interface Contents {
  readonly rows: ReadonlyArray<Row>
  readonly position: string | null
}

export const EMPTY: Contents = { rows: [], position: null }

/** How often the table may pass from one release to another after a process has started or ended. */
const MAX_HANDOVERS = 3

const compare = (a: Cursor, b: Cursor): number => a.primary - b.primary || a.secondary - b.secondary

export const withoutRowsAfter = (rows: ReadonlyArray<Row>, network: string, cursor: Cursor): ReadonlyArray<Row> =>
  rows.filter((row) => row.network !== network || compare(row.cursor, cursor) <= 0)

export class Books {
  table = EMPTY
  matches = EMPTY
  /** Whether the table's last batch was `live`. */
  isLive = false
  /** Readers wait while this is set. */
  isLocked = false
  /** Locks the books after so many more batches of matches from before their network's start. */
  scannedUntilLock = Infinity
  /** The oracle's `heads` when the books were last found to be right. */
  checkedHeads: string | null = null
  readonly #scene: Scene
  readonly #oracle: Oracle
  #lastRelease: Release | null = null
  #handovers = 0

  constructor(scene: Scene, oracle: Oracle) {
    this.#scene = scene
    this.#oracle = oracle
  }

  noteOtherProcesses(): void {
    this.#handovers = 0
  }

  /** One transaction on the table. Returns false, and changes nothing, if another reader has written since `previous`. */
  apply(batch: Batch, writer: Writer): boolean {
    const { network, undo, rows, previous, position, live } = batch
    if (previous !== this.table.position) return false
    const kept = undo === null ? this.table.rows : withoutRowsAfter(this.table.rows, network, undo)
    if (undo !== null && undo.primary >= 0 && kept.length < this.table.rows.length) this.#scene.reach("an undo of rows")
    this.#checkInserts(kept, batch)
    this.table = { rows: [...kept, ...rows], position }
    this.isLive = live
    this.#checkTable(batch, writer)
    this.#countHandover(writer.release)
    const { start } = this.#oracle.chains.find((chain) => chain.network === network)!
    if (rows.some(({ block }) => block < start) && --this.scannedUntilLock === 0) this.isLocked = true
    return true
  }

  #checkInserts(kept: ReadonlyArray<Row>, { network, rows }: Batch): void {
    const ids = new Set(kept.map(({ id }) => id))
    let last = kept.findLast((row) => row.network === network)
    for (const [i, row] of rows.entries()) {
      if (ids.has(row.id)) this.#scene.report(`the insert of ${row.value} in block ${row.block} meets a double`)
      // Two monitors can match one event, but a batch has whole blocks.
      const isInOrder = last === undefined || (i === 0 ? row.block > last.block : compare(row.cursor, last.cursor) >= 0)
      if (!isInOrder) this.#scene.report(`${row.value} in block ${row.block} is out of order`)
      ids.add(row.id)
      last = row
    }
  }

  #checkTable({ network, rows, live }: Batch, writer: Writer): void {
    const { reach, report } = this.#scene
    const oracle = this.#oracle
    const own = this.table.rows.filter((row) => row.network === network)
    const hole = rows.length === 0 ? null : oracle.differenceFromFork(own, writer.release)
    if (hole !== null) report(`on the fork of its last row, the table ${hole}`)

    const { heads } = oracle
    const isQuiet = heads !== null && (heads === writer.heads || heads === this.checkedHeads)
    if (!live || !isQuiet) return
    reach("a live batch on quiet chains")
    const difference = oracle.differenceFromChains(this.table.rows, writer.release)
    if (difference !== null) report(`after a live batch, the table ${difference}`)
  }

  #countHandover(release: Release): void {
    const isOther = JSON.stringify(release) !== JSON.stringify(this.#lastRelease)
    if (isOther && ++this.#handovers > MAX_HANDOVERS) this.#scene.report("two releases write to the table in turn")
    this.#lastRelease = release
  }

  /** One transaction on the set of matches. Returns false if another reader has written since `previous`. */
  changeMatches(previous: string | null, position: string, change: (rows: Contents["rows"]) => Contents["rows"]) {
    if (previous !== this.matches.position) return false
    this.matches = { rows: change(this.matches.rows), position }
    return true
  }
}
