import { Clock, Effect, Semaphore } from "effect"
import { BoundedMap } from "../../base/bounded-map.ts"
import {
  type FormerRevision,
  formerRevisionOf,
  type GradedMatch,
  type Provenance,
  type Revision,
} from "../../model/former-revision.ts"
import type { Severity } from "../../model/message.ts"
import { escalates, type MonitorDefinition, severityOf } from "../../model/resource.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import type { StoredMonitor } from "../../storage/stored.ts"
import { withSharedSelector } from "./monitor.ts"

/**
 * How long loaded revisions count as fresh. They expire because pruning changes no definition, and another server may
 * change a monitor and change it back unnoticed.
 */
const FRESH_MS = 60_000

const CACHED_DEFINITIONS = 256

const NONE: ReadonlyArray<FormerRevision> = []

/** As much of a stored match as says which revision made it. */
export interface MadeMatch extends Provenance {
  readonly monitor: string
}

const severitiesIn = (revision: Revision | undefined): ReadonlyArray<Severity> =>
  revision === undefined ? [] : revision.escalates === true ? [revision.severity, "critical"] : [revision.severity]

/** The revisions by which stored matches are shown. Call `load` before asking. */
export class Revisions {
  readonly #stored: (monitor: string) => StoredMonitor | undefined
  readonly #lock = Semaphore.makeUnsafe(1)
  /** The former revisions, by network and monitor. */
  #former = new Map<string, ReadonlyMap<string, ReadonlyArray<FormerRevision>>>()
  /** What monitors were before their changes since the last load. That stands in until it is read as a former revision. */
  readonly #replaced = new Map<string, StoredMonitor>()
  #changes = 0
  #loadedAt = -Infinity
  /** The cached definitions of former revisions, by their hash. The most recently used is last. */
  readonly #definitions = new BoundedMap<string, MonitorDefinition>(CACHED_DEFINITIONS)

  constructor(stored: (monitor: string) => StoredMonitor | undefined) {
    this.#stored = stored
  }

  /** Notes that a monitor was replaced or deleted, so that the next `load` reads the database. */
  noteEnd(stored: StoredMonitor): void {
    this.#changes++
    if (!this.#replaced.has(stored.definition.id)) this.#replaced.set(stored.definition.id, stored)
  }

  /** Reads the former revisions from the database, unless nothing has changed and they are still fresh. */
  load(storage: Storage["Service"]): Effect.Effect<void, StorageError> {
    return Clock.clockWith((clock) => {
      const isFresh = () => this.#replaced.size === 0 && clock.currentTimeMillisUnsafe() - this.#loadedAt < FRESH_MS
      if (isFresh()) return Effect.void
      return this.#lock.withPermit(
        Effect.gen({ self: this }, function* () {
          if (isFresh()) return
          const changes = this.#changes
          const byNetwork = Map.groupBy(yield* storage.formerRevisions(), ({ network }) => network)
          this.#former = new Map(Array.from(byNetwork, ([id, all]) => [id, Map.groupBy(all, ({ monitor }) => monitor)]))
          this.#loadedAt = clock.currentTimeMillisUnsafe()
          if (changes === this.#changes) this.#replaced.clear()
        }),
      )
    })
  }

  /** The former revisions of a network's monitors, each in order. */
  of(network: string): ReadonlyMap<string, ReadonlyArray<FormerRevision>> {
    return this.#former.get(network) ?? new Map()
  }

  hasFormer(network: string, monitor: string): boolean {
    return this.#former.get(network)?.has(monitor) === true
  }

  /** The monitor as it was at the last load, or as it was created since. */
  current(network: string, monitor: string): StoredMonitor | undefined {
    const stored = this.#replaced.get(monitor) ?? this.#stored(monitor)
    return stored?.definition.network === network ? stored : undefined
  }

  #currentRevision(network: string, monitor: string): Revision | undefined {
    const stored = this.current(network, monitor)
    return (
      stored && {
        matchRevision: stored.matchRevision,
        severity: severityOf(stored.definition),
        escalates: escalates(stored.definition),
      }
    )
  }

  /** The former revision that made a match. Undefined if the current one did, or no known one. */
  formerOf(network: string, match: MadeMatch): FormerRevision | undefined {
    const former = this.#former.get(network)?.get(match.monitor)
    return former && formerRevisionOf(former, this.#currentRevision(network, match.monitor), match)
  }

  /** The severity of a stored match. Null if nothing is known of its monitor. */
  severityOf(network: string, match: GradedMatch): Severity | null {
    return match.isCritical ? "critical" : (this.possibleFor(network, match)[0] ?? null)
  }

  /** The severities that a stored match may have. If there are two, its payload decides. */
  possibleFor(network: string, match: MadeMatch): ReadonlyArray<Severity> {
    return severitiesIn(this.formerOf(network, match) ?? this.#currentRevision(network, match.monitor))
  }

  /** The severities that any stored match of a monitor may have. */
  severitiesOf(network: string, monitor: string): ReadonlyArray<Severity> {
    const former = this.#former.get(network)?.get(monitor) ?? NONE
    return [...former, this.#currentRevision(network, monitor)].flatMap(severitiesIn)
  }

  /** The monitors of a network that have a former revision with a severity. */
  formerlyWith(network: string, severity: Severity): ReadonlyArray<string> {
    return Array.from(this.of(network)).flatMap(([id, all]) =>
      all.some((one) => severitiesIn(one).includes(severity)) ? id : [],
    )
  }

  /**
   * Reads the definition of a former revision. It returns the same object as long as that is in use, because what is
   * derived from a definition is cached.
   */
  definitionOf(
    storage: Storage["Service"],
    former: FormerRevision,
  ): Effect.Effect<MonitorDefinition | null, StorageError> {
    const cache = this.#definitions
    const keep = (definition: MonitorDefinition | null) => {
      if (definition !== null) cache.renew(former.revision, definition)
      return definition
    }
    return Effect.suspend(() => {
      const known = cache.get(former.revision)
      if (known !== undefined) return Effect.succeed(keep(known))
      return Effect.map(storage.formerDefinition(former), (read) =>
        keep(cache.get(former.revision) ?? (read && withSharedSelector(read))),
      )
    })
  }
}
