import { normalValue } from "../../model/lists.ts"
import { MatchIndex, type ServedBy } from "../../model/match-index.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import {
  silenceEnd,
  type RouteDefinition,
  type SilenceDefinition,
  sinksOfRoutes,
  silenceStart,
  withRoutedSinks,
} from "../../model/routing.ts"
import type { GateExpressions } from "../../rules/gates/observation.ts"
import type { Stored } from "../../storage/stored.ts"

export type Rule = RouteDefinition | SilenceDefinition

/** The routes, or the silences, and what they mean for each monitor. */
export class Rules<D extends Rule, Summary, Resolved> {
  readonly #stored = new Map<string, Stored<D>>()
  readonly #summarise: (selecting: ReadonlyArray<D>) => Summary
  readonly #resolve: (summary: Summary, monitor: MonitorDefinition) => Resolved
  readonly #servedBy: ServedBy | undefined
  #index: MatchIndex<D, Summary> | null = null
  /** The results of `of`. They are kept by definition, so that an edited monitor is resolved again. */
  #resolved = new WeakMap<MonitorDefinition, Resolved>()
  /** Rises whenever `of` may give other results. */
  changes = 0

  constructor(
    summarise: (selecting: ReadonlyArray<D>) => Summary,
    resolve: (summary: Summary, monitor: MonitorDefinition) => Resolved,
    servedBy?: ServedBy,
  ) {
    this.#servedBy = servedBy
    this.#summarise = summarise
    this.#resolve = resolve
  }

  get all(): ReadonlyMap<string, Stored<D>> {
    return this.#stored
  }

  /** Puts and deletes rules, and returns the definitions that came or went. */
  change(put: ReadonlyArray<Stored<D>>, deleted: ReadonlyArray<string> = []): ReadonlyArray<D> {
    const fresh = put.filter(({ definition, revision }) => this.#stored.get(definition.id)?.revision !== revision)
    const old = [...fresh.map(({ definition }) => definition.id), ...deleted].flatMap(
      (id) => this.#stored.get(id) ?? [],
    )
    if (fresh.length + old.length === 0) return []
    for (const id of deleted) this.#stored.delete(id)
    for (const rule of fresh) this.#stored.set(rule.definition.id, rule)
    this.changes++
    this.#index = null
    this.forgetMonitors()
    return [...old, ...fresh].map(({ definition }) => definition)
  }

  /** Forgets the results of `of`. Call it when the watches or addresses that a monitor serves may have changed. */
  forgetMonitors(): void {
    this.#resolved = new WeakMap()
  }

  of(monitor: MonitorDefinition): Resolved {
    return this.#resolved.getOrInsertComputed(monitor, () => {
      this.#index ??= new MatchIndex(
        this.#stored.values().map(({ definition }) => definition),
        this.#summarise,
        this.#servedBy,
      )
      return this.#resolve(this.#index.of(monitor), monitor)
    })
  }
}

/** Makes the table of routes, whose `of` gives the sinks that a monitor reaches. */
export const makeRoutes = () => new Rules(sinksOfRoutes, withRoutedSinks)

/** The keys of a silence. Each gate reads them by the type of its `by`. */
export class SilencedKeys {
  readonly written: ReadonlyArray<string>
  readonly #parsed = new WeakMap<GateExpressions, ReadonlySet<string>>()

  constructor(written: ReadonlyArray<string>) {
    this.written = written
  }

  /** Whether a key, as the gate stores it, is among the silenced ones. */
  has(gate: GateExpressions, key: string): boolean {
    const silencedKeys = this.#parsed.getOrInsertComputed(gate, () => {
      const parsed = this.written.flatMap((text) => gate.parseKey(text) ?? [])
      return new Set(parsed.map(normalValue))
    })
    return silencedKeys.has(normalValue(key))
  }
}

export interface Silence {
  readonly id: string
  /** When the silence starts, in ms since 1970. */
  readonly start: number
  readonly end: number
  /** The silenced sinks, or null for every destination. */
  readonly sinks: ReadonlySet<string> | null
  /** The silenced keys, or null for all matches. */
  readonly keys: SilencedKeys | null
}

const silenceOf = (definition: SilenceDefinition): Silence => ({
  id: definition.id,
  start: silenceStart(definition),
  end: silenceEnd(definition),
  sinks: definition.sinks === undefined ? null : new Set(definition.sinks),
  keys: definition.match.keys === undefined ? null : new SilencedKeys(definition.match.keys),
})

/**
 * Makes the table of silences. Its `of` gives those that select a monitor, the one that ends last first, whether or not
 * they hold now.
 */
export const makeSilences = (servedBy: ServedBy) =>
  new Rules(
    (selecting: ReadonlyArray<SilenceDefinition>): ReadonlyArray<Silence> =>
      selecting.map(silenceOf).toSorted((a, b) => b.end - a.end),
    (silences) => silences,
    servedBy,
  )
