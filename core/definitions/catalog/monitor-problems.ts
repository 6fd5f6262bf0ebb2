import { Result } from "effect"
import { messageFailuresOf } from "../../flow/message/messages.ts"
import { reportsPayments } from "../warnings/counted-once.ts"
import { type Surroundings, warningsOf } from "../warnings/warnings.ts"
import type { MonitorEntry } from "./catalog.ts"
import { errorOf } from "./monitor-errors.ts"
import { byId } from "./monitor-table.ts"

const areSame = (a: ReadonlyArray<unknown>, b: ReadonlyArray<unknown>): boolean =>
  a.length === b.length && a.every((one, i) => one === b[i])

const changesUntouched = ({ active, stored }: MonitorEntry, now: number): boolean =>
  Boolean(Result.getOrUndefined(active)?.compiled.lists) ||
  now < (messageFailuresOf(stored.definition).delay?.until ?? 0)

/** Knows which monitors have an `error` or a `warning` in this process. It works only when asked, on what has changed. */
export class MonitorProblems {
  readonly #around: Surroundings
  readonly #found = new Map<string, MonitorEntry>()
  /**
   * The monitors that are checked at every call, because their problems end with time or depend on lists, which do not
   * say whom a change concerns.
   */
  readonly #alwaysChecked = new Set<string>()
  /** The monitors that may repeat the matches of others, and so are checked whenever a monitor is put or deleted. */
  readonly #mayRepeat = new Set<string>()
  readonly #onlySilenced = new WeakSet<MonitorEntry>()
  #ordered: ReadonlyArray<MonitorEntry> | null = null
  #deletions = 0
  #puts = 0
  #surroundings: ReadonlyArray<unknown> = []

  constructor(around: Surroundings) {
    this.#around = around
  }

  /** The monitors with problems at a time in ms, ordered by id. */
  at(now: number): ReadonlyArray<MonitorEntry> {
    for (const id of this.#toCheck(now)) this.#check(id, now)
    return (this.#ordered ??= [...this.#found.values()].toSorted(byId))
  }

  /**
   * The monitors of `at` whose problems are faults. It leaves out those that are only silenced, since one silence can
   * select all monitors. It also leaves out those that a watch only warns of, so that a stranger cannot raise a fault
   * by breaking a token that it has sent.
   */
  faultyAt(now: number): ReadonlyArray<MonitorEntry> {
    const { watches } = this.#around.catalog
    return this.at(now).filter(
      (entry) => !this.#onlySilenced.has(entry) && !watches.onlyWarns(entry.stored.definition.id),
    )
  }

  #hasProblem(entry: MonitorEntry, now: number): boolean {
    this.#onlySilenced.delete(entry)
    if (errorOf(entry) !== null) return true
    const { warning, warningWithoutSilences } = warningsOf(this.#around, entry, now)
    if (warning !== null && warningWithoutSilences === null) this.#onlySilenced.add(entry)
    return warning !== null
  }

  #toCheck(now: number): Iterable<string> {
    const { catalog, sinks, plugins } = this.#around
    const touched = catalog.monitors.takeTouched()
    const surroundings = [
      plugins.version,
      catalog.subscribers,
      ...catalog.networks.values(),
      ...catalog.routes.all.values(),
      ...catalog.silencesInForce(now),
      catalog.silences.all.size > 0 && catalog.watches.changes,
      ...sinks.all().flatMap(({ definition }) => [definition, sinks.handle(definition.id).runtime?.sink.noDigests]),
    ]
    const { deletions, puts } = catalog.monitors
    // Some of those that were found may be deleted.
    const found = deletions === this.#deletions ? [] : this.#found.keys()
    const changed = areSame(surroundings, this.#surroundings) ? touched : catalog.monitors.keys()
    const repeating = deletions === this.#deletions && puts === this.#puts ? [] : this.#mayRepeat
    this.#surroundings = surroundings
    this.#puts = puts
    this.#deletions = deletions
    return new Set([...changed, ...found, ...repeating, ...this.#alwaysChecked])
  }

  #check(id: string, now: number): void {
    const { catalog } = this.#around
    const entry = catalog.monitors.get(id)
    if (entry && changesUntouched(entry, now)) this.#alwaysChecked.add(id)
    else this.#alwaysChecked.delete(id)
    if (entry && (catalog.overlaps.mayRepeat(entry) || (catalog.subscribers.has(id) && reportsPayments(entry))))
      this.#mayRepeat.add(id)
    else this.#mayRepeat.delete(id)
    const found = entry && this.#hasProblem(entry, now) ? entry : undefined
    if (found === this.#found.get(id)) return
    if (found === undefined) this.#found.delete(id)
    else this.#found.set(id, found)
    this.#ordered = null
  }
}
