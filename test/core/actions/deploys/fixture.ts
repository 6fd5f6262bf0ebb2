import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { Actions, EventStore, faults } from "../../../../core/index.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { waitForEnd } from "../../../support/network.ts"
import { ScriptedFeed } from "../../../support/scripted-source.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { layerOf, type Release, Withdrawal } from "./release.ts"

/** Starts a release in the test's process. */
export const startRelease = Effect.fnUntraced(function* (
  storage: Layer.Layer<Storage, unknown>,
  feed: ScriptedFeed,
  release: Release,
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Layer.buildWithScope(layerOf(storage, feed, release), scope)
  const actions = Context.get(context, Actions)
  const connection = Context.get(context, EventStore).orm.em.getConnection()
  const sql = (text: string) => wait(() => connection.execute(text) as Promise<ReadonlyArray<any>>)
  /** Adds a block with these events, and waits until the network has stored it. */
  const mine = Effect.fnUntraced(function* (...names: ReadonlyArray<string>) {
    feed.append(names.map((name) => ({ name, value: 1n })))
    yield* waitForEnd(context, feed.blocks.length)
  })
  return {
    context,
    actions,
    sql,
    mine,
    stop: Scope.close(scope, Exit.void),
    withdraw: (count: number) => Effect.replicateEffect(actions.emit(Withdrawal, 1), count),
    faults: Effect.map(Effect.provide(faults, context), (all) => all.filter(({ kind }) => kind === "action")),
    allFaults: Effect.provide(faults, context),
    /** The deliveries as words such as "pay waiting", the oldest first. */
    deliveries: Effect.map(actions.list(), (page) => page.deliveries.map(({ action, state }) => `${action} ${state}`)),
    /** Makes all that is stored so far an hour older, as if every stopped process had been down for that long. */
    passHour: Effect.andThen(
      sql("update blockwatcher_action_deliveries set due = due - 3600000, created_at = created_at - 3600000"),
      sql(`update blockwatcher_known_actions set known_until = known_until - 3600000
        where action not like 'process %' or type in (select type from blockwatcher_known_actions where action = 'process stopped')`),
    ),
    /** Waits until the one running process has renewed its announcement well after the one that has stopped. */
    untilOutlasted: waitFor(
      "the running process has outlasted the other",
      sql(`select known_until as until from blockwatcher_known_actions where action = 'process lease'
        order by type in (select type from blockwatcher_known_actions where action = 'process stopped')`),
      ([running, stopped]) => running.until - stopped.until > 500,
    ),
    /** Mines empty blocks until the network's owner has every stored monitor. */
    untilWatching: waitFor(
      "the monitors have taken effect",
      Effect.andThen(mine(), sql("select id from monitors where effective_primary is null")),
      ({ length }) => length === 0,
    ),
    untilCount: (state: "parked" | "succeeded" | "failed" | "cancelled", count: number) =>
      waitFor(`${count} are ${state}`, actions.count({ state }), (found) => found === count),
    /** Waits until no delivery is left to run, and checks the sum that each action has booked. */
    expectBooked: Effect.fnUntraced(function* (expected: Readonly<Record<string, number>>) {
      const open = sql("select action from blockwatcher_action_deliveries where state in ('waiting', 'running')")
      yield* waitFor("all have run", open, ({ length }) => length === 0)
      const sums = yield* sql("select tenant, sum(cast(amount as integer)) as sum from credits group by tenant")
      assert.deepStrictEqual(Object.fromEntries(sums.map(({ tenant, sum }) => [tenant, Number(sum)])), expected)
    }),
  }
})

/** Lets a test hold a release's writes. */
interface StorageHooks {
  /** Runs whenever the release is about to store definitions. */
  readonly beforeChange?: Effect.Effect<unknown>
  /** Runs whenever the release is about to commit a batch. */
  readonly beforeCommit?: Effect.Effect<unknown>
}

/** Starts a release on the test's database. */
type Start = (release: Release, hooks?: StorageHooks) => ReturnType<typeof startRelease>

const withHooks = (
  storage: Layer.Layer<Storage, unknown>,
  { beforeChange = Effect.void, beforeCommit = Effect.void }: StorageHooks,
) =>
  Layer.effect(
    Storage,
    Effect.map(Storage, (real) =>
      Storage.of({
        ...real,
        change: (changes) => Effect.andThen(beforeChange, real.change(changes)),
        commitBatch: (owner, input) => Effect.andThen(beforeCommit, real.commitBatch(owner, input)),
      }),
    ),
  ).pipe(Layer.provide(storage))

export type NewStorage = Effect.Effect<Layer.Layer<Storage, unknown>, never, Scope.Scope>

/** Makes the function that defines a test of releases on one new database. The first one that starts owns the network. */
export const testsOn =
  (newStorage: NewStorage) =>
  (name: string, body: (start: Start, feed: ScriptedFeed) => Generator<Effect.Effect<any, any, Scope.Scope>>): void =>
    it.live(name, () =>
      Effect.gen(function* () {
        const [storage, feed] = [yield* newStorage, new ScriptedFeed()]
        const start: Start = (release, hooks) =>
          startRelease(hooks ? withHooks(storage, hooks) : storage, feed, release)
        yield* body(start, feed)
      }),
    )
