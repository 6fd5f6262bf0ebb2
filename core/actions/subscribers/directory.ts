import { Context } from "effect"
import type { OtherProcesses, Routing } from "../../storage/events.ts"
import { announcementSql, PROCESS_ROWS } from "../../storage/operations/subscribers.ts"
import { all, type Queries } from "../../storage/queries.ts"
import { type Announcement, type Declaration, lastSeen, renewalDue } from "../model/announcement.ts"
import { type Subscriptions, subscriptionsOf } from "../model/subscriptions.ts"
import { type AnnouncementRow, declarationsIn } from "../store/announcements.ts"
import type { EarlierSubscriptions } from "./resumed.ts"
import { makeRouting, releasesAmong } from "./routing.ts"

/** How late a renewal may be before its process counts as stopped, in ms. Hosts' clocks may differ by as much. */
const SILENCE_MS = 60_000

/** Puts first the process that is most likely to stay: the newest running one, and then the last that has stopped. */
const byProspect = (a: Announcement, b: Announcement): number => lastSeen(b) - lastSeen(a) || b.startedAt - a.startedAt

/**
 * Reads the announcements in one database. Every read asks which processes there are, so that no event misses one that
 * has just started. Only their declarations are kept, which never change.
 */
export class Directory implements OtherProcesses {
  #own: Declaration
  readonly #now: () => number
  #declarations: ReadonlyMap<string, Declaration>
  #refreshes = 0
  #newestRefresh = 0
  #predecessors: ReadonlyArray<Announcement> | undefined
  /** What the newest `refresh` has found. */
  latest: Subscriptions
  releases: OtherProcesses["releases"] = new Map()
  /** Whether the actions have started, whose stop then marks this process as stopped. */
  haveActionsStarted = false
  /** Whether the program's resources were refused, so that its start has stored none of them. */
  isRefused = false
  /** What the actions had subscribed to before this process announced itself. Only the runtime's directory has any. */
  earlier: ReadonlyArray<EarlierSubscriptions> = []

  constructor(own: Declaration, now: () => number) {
    this.#own = own
    this.#now = now
    this.#declarations = new Map([[own.holder, own]])
    this.latest = this.#beside([])
  }

  /** The other processes as the first read has found them. Once this one has announced itself, some may be deleted. */
  get predecessors(): ReadonlyArray<Announcement> {
    return this.#predecessors ?? []
  }

  get own(): Declaration {
    return this.#own
  }

  /** Completes this process's declaration. Call it before that is stored, because it must never change afterwards. */
  declareSpared(spares: ReadonlyArray<string>): void {
    this.#own = { ...this.#own, spares }
    this.#declarations = new Map(this.#declarations).set(this.#own.holder, this.#own)
  }

  get retired(): ReadonlySet<string> {
    return this.latest.retired
  }

  /** The actions in `latest` that this process does not have under any name. */
  get foreignActions(): Subscriptions["actions"] {
    const { actions, namesOf } = this.latest
    const ownNames = new Set(this.own.actions.flatMap(({ name }) => namesOf(name)))
    return actions.filter(({ name }) => !ownNames.has(name))
  }

  /** Reads the announcements of the other processes. */
  *announcements(): Queries<ReadonlyArray<Announcement>> {
    let rows = yield* all<AnnouncementRow>(announcementSql.announcedProcesses)
    if (rows.some(([kind, holder]) => kind === PROCESS_ROWS.lease && !this.#declarations.has(holder))) {
      rows = yield* all<AnnouncementRow>(announcementSql.announcedDeclarations)
      this.#declarations = declarationsIn(rows).set(this.own.holder, this.own)
    }
    const marked = (mark: string) =>
      new Map(rows.filter(([kind]) => kind === mark).map(([, holder, time]) => [holder, Number(time)]))
    const stopped = marked(PROCESS_ROWS.stopped)
    const replaced = marked(PROCESS_ROWS.replaced)
    return rows.flatMap(([kind, holder, until]): ReadonlyArray<Announcement> => {
      const declaration = this.#declarations.get(holder)
      if (kind !== PROCESS_ROWS.lease || declaration === undefined || declaration === this.own) return []
      const one = { ...declaration, until: Number(until), stoppedAt: stopped.get(holder) ?? 0 }
      // What 0.10.0 has dropped stays dropped, but its mark is a guess, which ends no action of a later release.
      if (replaced.has(holder) && one.retired === undefined) return [{ ...one, state: "replaced" }]
      const hasStopped = stopped.has(holder) || renewalDue(one) + SILENCE_MS < this.#now()
      return [{ ...one, state: hasStopped ? "stopped" : "running" }]
    })
  }

  /** The subscriptions of this process and the others. Its own come first, because they always run. */
  #beside(others: ReadonlyArray<Announcement>): Subscriptions {
    return subscriptionsOf([{ ...this.own, until: Infinity, state: "running" }, ...others.toSorted(byProspect)])
  }

  /** Reads who gets events. Unlike `refresh`, it may run in a transaction with an old snapshot. */
  *routing(): Queries<Routing> {
    return makeRouting(this.own, this.#beside(yield* this.announcements()))
  }

  /** Reads the subscriptions, and keeps them as `latest`. */
  *subscriptions(): Queries<Subscriptions> {
    const number = ++this.#refreshes
    const others = yield* this.announcements()
    this.#predecessors ??= others.toSorted(byProspect)
    const subscriptions = this.#beside(others)
    // The reads of two networks can overtake each other.
    if (number > this.#newestRefresh) {
      this.#newestRefresh = number
      this.latest = subscriptions
      this.releases = releasesAmong(subscriptions)
    }
    return subscriptions
  }

  *refresh(): Queries<Routing> {
    return makeRouting(this.own, yield* this.subscriptions())
  }
}

/** The directory of the runtime's database, if the runtime has made it before its actions start. */
export const RuntimeDirectory = Context.Reference<Directory | undefined>("blockwatcher/RuntimeDirectory", {
  defaultValue: () => undefined,
})
