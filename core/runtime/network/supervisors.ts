import { Effect, Exit, Latch, Scope } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { Conflict } from "../../definitions/error.ts"
import { NotOwner } from "../../storage/error.ts"
import type { Ending } from "./network-condition.ts"
import type { Supervisor } from "./supervisor.ts"

export interface Stopped {
  /** Whether all retractions were sent. */
  readonly finished: boolean
  readonly heldBy: string | null
}

/** The supervisors of this process, one per network. */
export interface Supervisors {
  readonly networks: () => ReadonlyArray<string>
  readonly get: (network: string) => Supervisor | undefined
  /** Like `get`, but fails if the network is not started or is being deleted. */
  readonly running: (network: string) => Effect.Effect<Supervisor, Conflict>
  /** Like `running`, for an operator's command: it first waits for a network that is about to start. */
  readonly claimed: (network: string) => Effect.Effect<Supervisor, Conflict>
  /** Waits briefly until the new networks have fixed their starts. */
  readonly untilStartsFixed: Effect.Effect<void>
  /** Starts the networks of the catalog; until then nothing runs. */
  readonly start: Effect.Effect<void>
  /** Applies the current definitions to these networks, and starts the new ones. */
  readonly refresh: (networks: Iterable<string>) => Effect.Effect<void>
  /** Runs a change while the pipelines of these networks are closed, so that none commits or sends the affected rows. */
  readonly withoutPipeline: <A, E>(
    networks: ReadonlyArray<string>,
    change: Effect.Effect<A, E>,
    options?: { readonly drains: boolean },
  ) => Effect.Effect<A, E>
  readonly stop: (network: string, ending: Ending) => Effect.Effect<Stopped>
  readonly stopAll: Effect.Effect<void>
  /** Refuses further replays, because the process is about to stop. */
  readonly endReplays: Effect.Effect<void>
  readonly isHeldByOther: (network: string) => boolean
  /** Fails while another process runs the network. */
  readonly ownedHere: (network: string) => Effect.Effect<void, NotOwner>
}

/** How long a command waits for a network that is starting. */
const CLAIM_WAIT = "20 seconds"

/**
 * Makes the `Supervisors` of this process.
 * @param scope each network runs in its own fork of this scope
 */
export const makeSupervisors = (
  catalog: Catalog,
  scope: Scope.Scope,
  make: (network: string, own: Scope.Scope) => Effect.Effect<Supervisor>,
): Supervisors => {
  const all = new Map<string, { readonly supervisor: Supervisor; readonly scope: Scope.Closeable }>()
  let started = false
  const allBegun = Latch.makeUnsafe()

  const begin = Effect.fnUntraced(function* (network: string) {
    const own = yield* Scope.fork(scope)
    all.set(network, { supervisor: yield* make(network, own), scope: own })
  })

  const refresh = Effect.fnUntraced(function* (networks: Iterable<string>) {
    if (!started) return
    for (const network of new Set(networks)) {
      const entry = all.get(network)
      if (entry !== undefined) yield* entry.supervisor.refresh
      else if (catalog.networks.has(network) && !catalog.deleting.has(network)) yield* begin(network)
    }
  })

  const heldBy = (network: string): string | null => all.get(network)?.supervisor.heldBy() ?? null

  const running: Supervisors["running"] = (network) => {
    const entry = all.get(network)
    return entry === undefined || catalog.deleting.has(network)
      ? Effect.fail(new Conflict({ reason: `network "${network}" is not running; try again` }))
      : Effect.succeed(entry.supervisor)
  }

  return {
    networks: () => [...all.keys()],
    get: (network) => all.get(network)?.supervisor,
    running,
    claimed: (network) =>
      allBegun.await.pipe(
        Effect.andThen(() => all.get(network)?.supervisor.untilClaimed ?? Effect.void),
        Effect.timeoutOption(CLAIM_WAIT),
        Effect.andThen(() => running(network)),
      ),
    untilStartsFixed: Effect.suspend(() =>
      Effect.forEach([...all.values()], ({ supervisor }) => supervisor.untilStartFixed, {
        concurrency: "unbounded",
        discard: true,
      }),
    ),
    start: Effect.suspend(() => {
      started = true
      return Effect.tap(refresh(catalog.networks.keys()), allBegun.open)
    }),
    refresh,
    withoutPipeline: (networks, change, options) =>
      networks.reduce(
        (inner, network) => all.get(network)?.supervisor.withoutPipeline(inner, options) ?? inner,
        change,
      ),
    stop: Effect.fnUntraced(function* (network: string, ending: Ending) {
      const entry = all.get(network)
      // The network never ran here. The caller checks its rows.
      if (entry === undefined) return { finished: true, heldBy: null }
      const finished = yield* entry.supervisor.stop(ending)
      yield* Scope.close(entry.scope, Exit.void)
      all.delete(network)
      return { finished, heldBy: entry.supervisor.heldBy() }
    }),
    stopAll: Effect.suspend(() => {
      // Otherwise an interrupted deletion would restart its network.
      started = false
      return Effect.forEach(all.values(), ({ supervisor }) => supervisor.stop("leave"), {
        concurrency: "unbounded",
        discard: true,
      })
    }),
    endReplays: Effect.suspend(() =>
      Effect.forEach(all.values(), ({ supervisor }) => supervisor.endReplays, { discard: true }),
    ),
    isHeldByOther: (network) => heldBy(network) !== null,
    ownedHere: (network) =>
      Effect.suspend(() => {
        const holder = heldBy(network)
        return holder === null ? Effect.void : Effect.fail(new NotOwner({ network, holder }))
      }),
  }
}
