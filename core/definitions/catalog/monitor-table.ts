import { Result } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { Fields } from "../../model/fields.ts"
import type { Severity } from "../../model/message.ts"
import type { Problem } from "../../model/problem.ts"
import { levelsOf, type MonitorDefinition, severityOf } from "../../model/resource.ts"
import type { ActiveMonitor } from "../../flow/pipeline/interest-versions.ts"
import type { TrackedMonitor } from "../../flow/pipeline/skipped.ts"
import type { SuspendedMonitor } from "../../flow/pipeline/suspended.ts"
import type { StoredMonitor } from "../../storage/stored.ts"
import { Revisions } from "../compile/revisions.ts"

/** A monitor with its compiled form, or why it does not compile with the plugins of this process. */
export interface MonitorEntry {
  readonly stored: StoredMonitor
  readonly active: Result.Result<ActiveMonitor, ReadonlyArray<Problem>>
  /** What is kept of a monitor that uses an extension and does not compile. */
  readonly suspended?: SuspendedMonitor
  /** Where the current revision took effect; null until its first batch. */
  effectiveFrom: Cursor | null
  /** What its source must find out before the monitor takes effect. */
  waitsFor: string | null
  /** The last run-time error of its predicate. */
  error: string | null
}

/** Explains how a match of a monitor repeats one of another monitor, or returns null. */
type RepetitionIn = (entry: MonitorEntry, fields: Fields) => string | null

interface Order {
  readonly all: ReadonlyArray<MonitorEntry>
  readonly byNetwork: ReadonlyMap<string, ReadonlyArray<MonitorEntry>>
}

export const idOf = ({ stored }: MonitorEntry): string => stored.definition.id

/** The compiled or suspended form of a monitor, which holds its skipped ranges. Undefined if it has neither. */
export const trackedOf = ({ active, suspended }: MonitorEntry): TrackedMonitor | undefined =>
  Result.isSuccess(active) ? active.success.compiled : suspended

const networkOf = ({ stored }: MonitorEntry): string => stored.definition.network

export const byId = (a: MonitorEntry, b: MonitorEntry): number => (idOf(a) < idOf(b) ? -1 : 1)

/** The monitors by id. It notes what changes, so that a query need not look at all of them. */
export class MonitorTable extends Map<string, MonitorEntry> {
  #order: Order | null = null
  #byNetwork: Order["byNetwork"] | null = null
  #bySeverity: ReadonlyMap<string, ReadonlyArray<MonitorDefinition>> | null = null
  #touched = new Set<string>()
  /** The ids of the monitors that may have skipped ranges. `withSkipped` removes those that have none. */
  readonly #skipping = new Set<string>()
  readonly revisions = new Revisions((id) => this.get(id)?.stored)
  /** How many times a monitor was put so far. */
  puts = 0
  /** How many monitors were deleted so far. */
  deletions = 0
  /** Called for each put and deletion. */
  onChange: ((before: MonitorEntry | undefined, after: MonitorEntry | undefined) => void) | undefined

  readonly #isDerived: (id: string) => boolean
  readonly #repetitionIn: RepetitionIn

  /** @param isDerived whether a watch derives a monitor */
  constructor(isDerived: (id: string) => boolean, repetitionIn: RepetitionIn = () => null) {
    super()
    this.#repetitionIn = repetitionIn
    this.#isDerived = isDerived
  }

  override set(id: string, entry: MonitorEntry): this {
    if (Result.isSuccess(entry.active)) {
      const { findings, skipped } = entry.active.success.compiled
      findings.onChange = () => this.touch(id)
      findings.isDerived = () => this.#isDerived(id)
      findings.repetitionIn = (fields) => this.#repetitionIn(entry, fields)
      skipped.onChange = () => {
        this.#skipping.add(id)
        this.touch(id)
      }
      if (skipped.all.length > 0) this.#skipping.add(id)
    }
    this.#order = this.#byNetwork = this.#bySeverity = null
    this.#touched.add(id)
    this.puts++
    const before = this.get(id)
    if (before !== undefined && before.stored.revision !== entry.stored.revision) this.revisions.noteEnd(before.stored)
    this.onChange?.(before, entry)
    return super.set(id, entry)
  }

  override delete(id: string): boolean {
    this.#order = this.#byNetwork = this.#bySeverity = null
    this.#touched.delete(id)
    this.deletions++
    const before = this.get(id)
    if (before !== undefined) this.revisions.noteEnd(before.stored)
    this.onChange?.(before, undefined)
    return super.delete(id)
  }

  /** Notes that a monitor's `error` or `warning` may have changed. */
  touch(id: string): void {
    if (this.has(id)) this.#touched.add(id)
  }

  /** The monitors that were put or touched since the last call. Only `MonitorProblems` takes them. */
  takeTouched(): ReadonlySet<string> {
    const touched = this.#touched
    this.#touched = new Set()
    return touched
  }

  /** The compiled monitors that have skipped ranges. */
  withSkipped(): ReadonlyArray<MonitorEntry> {
    return [...this.#skipping].flatMap((id) => {
      const entry = this.get(id)
      if (entry && Result.getOrUndefined(entry.active)?.compiled.skipped.all.length) return [entry]
      this.#skipping.delete(id)
      return []
    })
  }

  /** All monitors, or those of a network, ordered by id. It is the same array until a monitor is put or deleted. */
  ordered(network?: string): ReadonlyArray<MonitorEntry> {
    if (this.#order === null) {
      const all = [...this.values()].toSorted(byId)
      this.#order = { all, byNetwork: Map.groupBy(all, networkOf) }
    }
    return network === undefined ? this.#order.all : (this.#order.byNetwork.get(network) ?? [])
  }

  /** The monitors of a network, in the order in which they were added. Unlike `ordered`, it sorts nothing after a change. */
  of(network: string): ReadonlyArray<MonitorEntry> {
    this.#byNetwork ??= Map.groupBy(this.values(), networkOf)
    return this.#byNetwork.get(network) ?? []
  }

  /** The monitors that have a severity, or whose stored matches may have it. */
  idsWith(network: string, severity: Severity): ReadonlyArray<string> {
    this.#bySeverity ??= Map.groupBy(
      this.values().flatMap(({ stored }) => levelsOf(stored.definition)),
      (level) => `${severityOf(level)} ${level.network}`,
    )
    const now = this.#bySeverity.get(`${severity} ${network}`)?.map(({ id }) => id) ?? []
    const formerly = this.revisions.formerlyWith(network, severity)
    return formerly.length === 0 ? now : [...new Set([...now, ...formerly])]
  }
}
