import type { ListedMatch } from "./operations.ts"

export interface Row {
  /** Its position in the feed, before which older matches are read. */
  readonly cursor: string
  readonly node: ListedMatch
}

/** Matches that follow each other in the feed, newest first. Each is there once, in its newest life. */
export interface Run {
  readonly rows: ReadonlyArray<Row>
  readonly hasOlder: boolean
}

const distinct = (rows: ReadonlyArray<Row>): Array<Row> => {
  const seen = new Set<string>()
  return rows.filter(({ node }) => !seen.has(node.id) && seen.add(node.id))
}

const marked = (run: Run, retracted: ReadonlyMap<string, boolean>): Run => ({
  ...run,
  rows: run.rows.map((row) => {
    const is = retracted.get(row.node.id)
    return is === undefined || is === row.node.retracted ? row : { ...row, node: { ...row.node, retracted: is } }
  }),
})

/** The matches on the screen, and the newest ones, which take their place on `show`. Its size is bounded. */
export class MatchBuffer {
  shown: Run = { rows: [], hasOlder: false }
  /** The matches that have arrived since `show`. */
  waiting = 0
  /** More have arrived than were counted. */
  isUncounted = false
  readonly #limit: number
  /** The newest matches; null while they are the ones shown. */
  #newest: Run | null = null

  constructor(limit: number) {
    this.#limit = limit
  }

  get isBehind(): boolean {
    return this.#newest !== null
  }

  /** Adds a match from the feed. If it was retracted, it holds again. */
  add(row: Row): void {
    const { rows, hasOlder } = this.#newest ?? this.shown
    const all = distinct([row, ...rows])
    this.#newest = { rows: all.slice(0, this.#limit), hasOlder: hasOlder || all.length > this.#limit }
    this.shown = marked(this.shown, new Map([[row.node.id, false]]))
    this.waiting++
  }

  retract(id: string): void {
    const retracted = new Map([[id, true]])
    this.shown = marked(this.shown, retracted)
    this.#newest &&= marked(this.#newest, retracted)
  }

  /** Starts again from the newest page. Returns whether the page reaches back to the matches known before. */
  restart(page: Run): boolean {
    const known = new Set((this.#newest ?? this.shown).rows.map(({ node }) => node.id))
    const rows = distinct(page.rows)
    const added = rows.filter(({ node }) => !known.has(node.id)).length
    const isJoined = added < rows.length || !page.hasOlder
    this.#newest = { ...page, rows }
    this.shown = marked(this.shown, new Map(rows.map(({ node }) => [node.id, node.retracted])))
    this.waiting += added
    this.isUncounted ||= !isJoined
    return isJoined
  }

  /** Appends a page of older matches. `retracted` has what the feed has said about matches while the page was read. */
  addOlder(page: Run, retracted: ReadonlyMap<string, boolean>): void {
    this.shown = { ...page, rows: distinct([...this.shown.rows, ...marked(page, retracted).rows]) }
  }

  show(): void {
    this.shown = this.#newest ?? this.shown
    this.#newest = null
    this.waiting = 0
    this.isUncounted = false
  }
}
