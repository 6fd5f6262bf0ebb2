import { Clock, Effect, Exit, type Scope } from "effect"
import type { Cursor, Storage } from "../../../core/index.ts"
import type { SourceRun } from "../../../core/plugin/contract/source.ts"
import type { NewMatch } from "../../../core/storage/storage.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { startPagerDuty } from "../../support/destinations/pagerduty.ts"
import type { Life } from "../life.ts"
import { ruleDefinition } from "../rules/monitors.ts"
import { nextBlock } from "../rules/rules.ts"
import { monitorDefinition, NETWORK, sinkDefinition } from "../setup.ts"
import { DESTINATIONS, PAGER, ROUTED_ALERTS, ROUTED_MONITORS, ROUTED_PLAIN, ROUTED_SINKS } from "./setup.ts"
import { type Config, type Period, Timeline, type Traits } from "./timeline.ts"

/*
 * With `--routing`, the operator changes routes, silences and monitors before each round. One destination is the real
 * `pagerduty` plugin with a mock of its service. These seeds check that:
 * - Nothing arrives that was silenced or not routed, nor its retraction or resolution.
 * - An alert that outlasts its silence arrives, and the feed shows it once.
 * - A sink that got a match gets its retraction and resolution.
 * - PagerDuty's open incidents are the firing alerts and the other canonical matches that had to reach it.
 */

/** What the checks need to know about a match. */
export interface Placed {
  readonly monitor: string
  readonly block: number
  readonly alert?: { readonly id: string; readonly status: string; readonly reason?: string } | undefined
}

const INITIAL: Config = {
  monitors: Object.fromEntries(ROUTED_MONITORS.map((id) => [id, { labels: {}, sinks: [], enabled: true }])),
  routes: { first: { match: { monitors: ROUTED_MONITORS }, sinks: [PAGER, "chat"] } },
  silences: {},
}

export const routedDefinition = (id: string, traits: Traits) => {
  const alerts = ROUTED_ALERTS.find((monitor) => monitor.id === id)
  return {
    ...(alerts ? ruleDefinition(alerts) : monitorDefinition(ROUTED_PLAIN.find((it) => it.id === id)!)),
    ...traits,
  }
}

/** The routes and silences of a simulation. It watches the runtimes only to learn when each block was stored. */
export class Routing {
  readonly timeline = new Timeline(INITIAL)
  readonly random: Random
  readonly pagerDuty: Effect.Success<ReturnType<typeof startPagerDuty>>
  readonly now: () => number
  /** By block number, for each time that it was stored: from when the source emitted it until then. */
  readonly stored = new Map<number, ReadonlyArray<Period>>()
  /** By id, including retracted matches. */
  readonly matches = new Map<string, Placed>()
  /** The ids of the lists that the ends of silences have sent. At PagerDuty, each opens an incident. */
  readonly lists = new Set<string>()
  /** When each runtime's source first emitted a block since the last rollback. */
  readonly #emitted = new Map<Life, Array<{ readonly upTo: number; readonly at: number }>>()

  constructor(seed: number, pagerDuty: Routing["pagerDuty"], clock: Clock.Clock) {
    this.random = new Random(seed, "routing")
    this.pagerDuty = pagerDuty
    this.now = () => clock.currentTimeMillisUnsafe()
  }

  get definitions() {
    const sinks = ROUTED_SINKS.map((setup) => ({
      ...sinkDefinition(setup),
      ...(DESTINATIONS.includes(setup.id) && { module: "simulated-destination" }),
      ...(setup.id === PAGER && { module: "pagerduty", config: this.pagerDuty.config }),
    }))
    const monitors = ROUTED_MONITORS.map((id) => routedDefinition(id, INITIAL.monitors[id]!))
    return { sinks, monitors, routes: Object.entries(INITIAL.routes).map(([id, route]) => ({ id, ...route! })) }
  }

  watchRun<S>(run: SourceRun<S>, life: Life): SourceRun<S> {
    const emit: typeof run.emit = (batch) =>
      Effect.suspend(() => {
        this.#emitted.set(life, [...(this.#emitted.get(life) ?? []), { upTo: batch.upTo.primary, at: this.now() }])
        return run.emit(batch)
      })
    return { ...run, emit }
  }

  watchStorage(storage: Storage["Service"], life: Life): Storage["Service"] {
    const commitBatch: typeof storage.commitBatch = Effect.fnUntraced(
      { self: this },
      function* (this: Routing, owner, input) {
        const to = this.now()
        const after = (yield* storage.pipeline(NETWORK))!.committed!
        this.#note(input.matches)
        // The write of a runtime that is killed may have been committed.
        return yield* Effect.onExit(storage.commitBatch(owner, input), (exit) =>
          Exit.hasFails(exit) ? Effect.void : Effect.sync(() => this.#noteStored(life, after, input.upTo.primary, to)),
        )
      },
    )
    return {
      ...storage,
      commitBatch,
      commitLate: (owner, input) =>
        Effect.suspend(() => (this.#note(input.alerts?.matches ?? []), storage.commitLate(owner, input))),
      rewind: (owner, depth) =>
        Effect.tap(storage.rewind(owner, depth), () => Effect.sync(() => this.#emitted.delete(life))),
    }
  }

  #note(matches: ReadonlyArray<NewMatch>): void {
    for (const { id, monitor, cursor, payload } of matches)
      this.matches.set(id, { monitor, block: cursor.primary, alert: JSON.parse(payload).alert })
  }

  #noteStored(life: Life, after: Cursor, last: number, to: number): void {
    for (let block = nextBlock(after); block <= last; block++) {
      const periods = [...(this.stored.get(block) ?? [])]
      // A block may take several transactions, even of several runtimes.
      const begun = block === after.primary ? periods.pop() : undefined
      const from = begun?.from ?? this.#emitted.get(life)!.find(({ upTo }) => upTo >= block)!.at
      this.stored.set(block, [...periods, { from, to }])
    }
  }
}

/** PagerDuty gets no limit, because the plugin of each new runtime starts with a full burst. */
export const makeRouting = Effect.fnUntraced(function* (seed: number): Effect.fn.Return<Routing, never, Scope.Scope> {
  return new Routing(seed, yield* Effect.orDie(startPagerDuty(Infinity)), yield* Clock.Clock)
})
