import { Context, Effect, Layer, Schema } from "effect"
import { subscriptionsOf } from "../../../../core/actions/model/subscriptions.ts"
import type { ProcessParts } from "../../../../core/actions/subscribers/parts.ts"
import type { Store } from "../../../../core/actions/store/store.ts"
import { makeRegistry } from "../../../../core/actions/subscribers/registry.ts"
import { Action, Actions, layerPostgres, Match, Storage } from "../../../../core/index.ts"
import { openStorage, resourcesOf, runOver } from "../../../support/runtime.ts"
import { allTransfers } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import type { DATABASES } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"

export const WEEK_MS = 7 * 86_400_000

export const ONCE = { maxAttempts: 1 }

type Database = (typeof DATABASES)[number]

export const openEmpty = Effect.fnUntraced(function* (database: Database) {
  if (database === "SQLite") return yield* openStorage(":memory:")
  return Context.get(yield* Layer.build(layerPostgres({ url: yield* newDatabase })), Storage)
})

/** A database and a chain for a program whose action `credit` fails while `ledger.isDown`. */
export const setUpExchange = Effect.fnUntraced(function* (database: Database) {
  const storage = yield* openEmpty(database)
  const feed = new ScriptedFeed()
  const ledger = { isDown: true }
  const creditOn = (...monitors: ReadonlyArray<string>) =>
    Action.make({
      name: "credit",
      on: monitors.map((id) => Match.of(id, Schema.Unknown)),
      retry: ONCE,
      run: () => (ledger.isDown ? Effect.fail(new Error("the ledger is down")) : Effect.void),
    })
  /** The options of a program with these monitors. */
  const watching = (
    ...monitors: ReadonlyArray<{ readonly id: string; readonly predicate?: string; readonly enabled?: boolean }>
  ) => ({
    actions: [creditOn(...monitors.map(({ id }) => id))],
    prune: true,
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: monitors.map((monitor) => allTransfers(["actions"], monitor)),
    },
  })
  const start = Effect.fnUntraced(function* (options: Parameters<typeof runOver>[1]) {
    const runtime = yield* runOver(storage, { plugins: [scriptedSource(feed)], ...options })
    const actions = Context.get(runtime, Actions)
    /** Each delivery, as in "retracted failed". */
    const states = Effect.map(actions.list(), ({ deliveries }) =>
      deliveries.map(({ kind, action, state }) => `${kind ?? action} ${state}`),
    )
    const untilStates = (...expected: ReadonlyArray<string>) =>
      waitFor(expected.join(), states, (all) => all.join() === expected.join())
    return { runtime, resources: resourcesOf(runtime), actions, states, untilStates }
  })
  return { storage, feed, ledger, watching, start }
})

/** What the queries and commands need of a process that has a store to itself. */
export const aloneOn = (store: Store, actions: ReadonlyArray<Action>): ProcessParts => ({
  stores: [store],
  written: store,
  registry: makeRegistry(actions, [], store.name),
  subscriptionsIn: () => Effect.succeed(subscriptionsOf([])),
  unknownTimeoutMs: 600_000,
})
