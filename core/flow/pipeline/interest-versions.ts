import { type Effect, Semaphore } from "effect"
import type { Fields } from "../../model/fields.ts"
import type { ExtensionUse } from "../../plugin/contract/extension.ts"
import type { Interest, InterestSet, PeerUse } from "../../plugin/contract/source.ts"
import type { CompiledMonitor } from "./matcher.ts"

/** A compiled monitor with the selector that its source works with. */
export interface ActiveMonitor {
  readonly compiled: CompiledMonitor
  readonly selector: unknown
  /** A test by which a source may drop events early. Undefined if the monitor needs every event. */
  readonly mayMatch?: Interest<unknown>["mayMatch"]
  /** A test for whether an event may pass the predicate. Undefined without a predicate. */
  readonly mayHit?: Interest<unknown>["mayHit"]
  /** The other networks that it reads. */
  readonly peers?: ReadonlyArray<PeerUse> | undefined
  readonly extensions?: ReadonlyArray<ExtensionUse>
  /** An object that keeps this monitor's shape and expressions cached, so that other monitors can share them. */
  readonly sharing?: object
  /** Like `compiled.render`, but gives the event as a program gets it. */
  readonly renderTyped: (fields: Fields) => unknown
}

/**
 * The interest that a source gets for a monitor. Only the id, the selector and the lists are enumerable, so that
 * plugins can still compare and clone interests as data.
 */
export const interestOf = (
  {
    compiled,
    selector,
    mayMatch = () => true,
    mayHit = mayMatch,
  }: Pick<ActiveMonitor, "compiled" | "selector" | "mayMatch" | "mayHit">,
  lists = compiled.lists?.views,
): Interest<unknown> =>
  Object.defineProperties(
    { id: compiled.id, selector, ...(lists && { lists }) },
    {
      mayMatch: { value: mayMatch },
      mayHit: { value: mayHit },
      revision: { value: compiled.matchRevision },
      mustBeOnTime: { value: compiled.gate?.gate.type === "absence" },
    },
  )

/** What the watch of a monitor adds to its interest. */
interface OfWatch extends Pick<Interest<unknown>, "custody"> {
  readonly since?: () => number | undefined
}

/**
 * The versions of a network's interests. A batch is matched by the monitors of the version that it was fetched for, so
 * editing a monitor needs no drain.
 */
export class InterestVersions {
  #current: InterestSet<unknown> = { version: 0, interests: [] }
  readonly #recording = Semaphore.makeUnsafe(1)
  /** The compiled monitors, by the first version that has them. */
  readonly #compiled = new Map<number, ReadonlyMap<string, CompiledMonitor>>([[0, new Map()]])
  #monitors: ReadonlyArray<ActiveMonitor> = []
  #useLists = false
  /** Returns the monitors of the next version, which nobody has asked for yet. */
  #next: (() => ReadonlyArray<ActiveMonitor>) | null = null

  readonly #watchOf: (monitor: string) => OfWatch

  constructor(watchOf: (monitor: string) => OfWatch) {
    this.#watchOf = watchOf
  }

  get current(): InterestSet<unknown> {
    this.#catchUp()
    return this.#current
  }

  /** Whether any current monitor uses a list. */
  get useLists(): boolean {
    this.#catchUp()
    return this.#useLists
  }

  /**
   * Serialises storing where monitors took effect with re-enabling them. Otherwise a re-enabled monitor could get a
   * cursor from before it was disabled.
   */
  recording<A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return this.#recording.withPermits(1)(work)
  }

  /** Replaces the monitors when the interests are next needed, so that many changes in between cost as much as one. */
  replaceLater(monitors: () => ReadonlyArray<ActiveMonitor>): void {
    this.#next = monitors
  }

  #catchUp(): void {
    if (this.#next === null) return
    const monitors = this.#next()
    this.#next = null
    const isSame = monitors.length === this.#monitors.length && monitors.every((one, i) => one === this.#monitors[i])
    if (!isSame) this.replace(monitors)
  }

  replace(monitors: ReadonlyArray<ActiveMonitor>): void {
    const version = this.#current.version + 1
    // An unchanged monitor keeps its interest, so that a source can keep what it made of it.
    const kept = new Map(this.#monitors.map((monitor, i) => [monitor, this.#current.interests[i]]))
    const fresh = (monitor: ActiveMonitor) => {
      const { since = () => undefined, custody } = this.#watchOf(monitor.compiled.id)
      return Object.defineProperties(interestOf(monitor), { since: { get: since }, custody: { value: custody } })
    }
    this.#current = { version, interests: monitors.map((monitor) => kept.get(monitor) ?? fresh(monitor)) }
    this.#monitors = monitors
    this.#useLists = monitors.some(({ compiled }) => compiled.lists !== undefined)
    this.#compiled.set(version, new Map(monitors.map(({ compiled }) => [compiled.id, compiled])))
  }

  /** Starts a version with the same monitors, after a change of their lists. */
  raise(): number {
    const { current } = this
    this.#current = { ...current, version: current.version + 1 }
    return this.#current.version
  }

  /** The first version with the same monitors; −1 if they are unknown. */
  #firstLike(version: number): number {
    if (this.#compiled.has(version)) return version
    return version > this.#current.version ? -1 : ([...this.#compiled.keys()].findLast((key) => key < version) ?? -1)
  }

  /** The monitors of a version. Batches come in the order of their versions, so older ones are forgotten. */
  take(version: number): ReadonlyMap<string, CompiledMonitor> {
    const first = this.#firstLike(version)
    const monitors = this.#compiled.get(first)
    if (monitors === undefined)
      throw new Error(`the source emitted a batch of the unknown interests version ${version}`)
    for (const older of this.#compiled.keys()) if (older < first) this.#compiled.delete(older)
    return monitors
  }

  /** For late batches: the monitors of a version, or of the oldest version that is still kept. */
  peek(version: number): ReadonlyMap<string, CompiledMonitor> {
    return (
      this.#compiled.get(this.#firstLike(version)) ??
      this.#compiled.get(Math.min(...this.#compiled.keys())) ??
      new Map()
    )
  }
}
