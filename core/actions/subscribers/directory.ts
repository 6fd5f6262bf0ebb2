import { Context } from "effect"
import type { OtherProcesses, Routing } from "../../storage/events.ts"
import { announcementSql, PROCESS_ROWS } from "../../storage/operations/subscribers.ts"
import { all, type Queries } from "../../storage/queries.ts"
import {
  type AnnouncedAction,
  type Announcement,
  type Declaration,
  isCurrent,
  renewalDue,
} from "../model/announcement.ts"
import { type AnnouncementRow, declarationsIn } from "../store/announcements.ts"
import { makeRouting, releasesAmong } from "./routing.ts"

/** How late a renewal may be before its process counts as stopped, in ms. Hosts' clocks may differ by as much. */
const SILENCE_MS = 60_000

/**
 * Reads the announcements in one database. Every read asks which processes there are, so that no event misses one that
 * has just started. Only their declarations are kept, which never change.
 */
export class Directory implements OtherProcesses {
  readonly own: Declaration
  readonly #now: () => number
  #declarations: ReadonlyMap<string, Declaration>
  #refreshes = 0
  #newestRefresh = 0
  releases: OtherProcesses["releases"] = new Map()
  /** Whether the actions have started, whose stop then marks this process as stopped. */
  haveActionsStarted = false

  constructor(own: Declaration, now: () => number) {
    this.own = own
    this.#now = now
    this.#declarations = new Map([[own.holder, own]])
  }

  *announcements(): Queries<ReadonlyArray<Announcement>> {
    let rows = yield* all<AnnouncementRow>(announcementSql.announcedProcesses)
    if (rows.some(([kind, holder]) => kind === PROCESS_ROWS.lease && !this.#declarations.has(holder))) {
      rows = yield* all<AnnouncementRow>(announcementSql.announcedDeclarations)
      this.#declarations = declarationsIn(rows).set(this.own.holder, this.own)
    }
    const marked = (mark: string) => new Set(rows.flatMap(([kind, holder]) => (kind === mark ? holder : [])))
    const [stopped, replaced] = [marked(PROCESS_ROWS.stopped), marked(PROCESS_ROWS.replaced)]
    return rows.flatMap(([kind, holder, until]): ReadonlyArray<Announcement> => {
      const declaration = this.#declarations.get(holder)
      if (kind !== PROCESS_ROWS.lease || declaration === undefined) return []
      const one = { ...declaration, until: Number(until) }
      if (replaced.has(holder)) return [{ ...one, state: "replaced" }]
      const hasStopped = stopped.has(holder) || renewalDue(one) + SILENCE_MS < this.#now()
      return [{ ...one, state: hasStopped ? "stopped" : "running" }]
    })
  }

  /** Reads the actions of the other processes that run, or may be restarting. */
  *actionsOfOthers(): Queries<ReadonlyArray<AnnouncedAction>> {
    return (yield* this.announcements())
      .filter((one) => one.holder !== this.own.holder && isCurrent(one, this.#now()))
      .flatMap(({ actions }) => actions)
  }

  /** Reads who gets events. Unlike `refresh`, it may run in a transaction with an old snapshot. */
  *routing(): Queries<Routing> {
    return makeRouting(this.own, yield* this.announcements(), this.#now())
  }

  *refresh(): Queries<Routing> {
    const number = ++this.#refreshes
    const announcements = yield* this.announcements()
    // The reads of two networks can overtake each other.
    if (number > this.#newestRefresh) {
      this.#newestRefresh = number
      this.releases = releasesAmong(this.own, announcements, this.#now())
    }
    return makeRouting(this.own, announcements, this.#now())
  }
}

/** The directory of the runtime's database, if the process has announced itself there before its actions start. */
export const RuntimeDirectory = Context.Reference<Directory | undefined>("blockwatcher/RuntimeDirectory", {
  defaultValue: () => undefined,
})
