/* Chooses the databases of a test. The program's own `storage` is never opened, and its event store only if the test names it. */
import type { MikroORM } from "@mikro-orm/core"
import { Effect, Layer, Redacted, type Scope } from "effect"
import type { Action } from "../actions/define/action.ts"
import { EventStore, originOf } from "../actions/event-store.ts"
import { layerPostgres } from "../storage/postgres/layer.ts"
// Loaded with the kit, so that the driver's import does not count towards the first test's timeout.
import { layer as layerSqlite } from "../storage/sqlite/service.ts"
import type { Storage } from "../storage/storage.ts"
import { testFailed } from "./failure.ts"
import { withoutLeftovers } from "./leftovers.ts"
import { type DatabaseLock, lockOfOrm, lockOfUrl } from "./locks.ts"
import type { TestOptions } from "./options.ts"
import type { TestState } from "./state.ts"
import { takeTurn } from "./turns.ts"

type StoreLayer = Layer.Layer<EventStore, unknown, Storage>

interface Databases {
  readonly storage: Layer.Layer<Storage, unknown>
  readonly eventStore?: StoreLayer
}

/** Waits until no other test uses a store that outlives this one. */
const inTurn = (store: StoreLayer, lock: DatabaseLock) =>
  Effect.map(takeTurn(lock), (turn): StoreLayer =>
    Layer.provide(Layer.effect(EventStore, withoutLeftovers(turn)), store),
  )

const isInMemory = (orm: MikroORM): boolean => orm.config.get("dbName") === ":memory:"

const unnamed = (subject: string, value: string) =>
  testFailed(
    `${subject} could reach the program's real database; name a database for tests, as in startTest(options, { database: ${value} })`,
  )

/** The driver is slow to load, so it is imported only here. */
const inOwnSchema = (url: Redacted.Redacted) =>
  Effect.flatMap(
    Effect.promise(() => import("./schema.ts")),
    ({ temporarySchema }) => temporarySchema(url),
  )

export const testDatabases = Effect.fnUntraced(function* (
  { eventStore, actions = [] }: { readonly eventStore?: StoreLayer; readonly actions?: ReadonlyArray<Action> },
  { database }: TestOptions,
): Effect.fn.Return<Databases, unknown, Scope.Scope | TestState> {
  const storage = layerSqlite(":memory:")
  const origin = eventStore && originOf(eventStore)
  if (eventStore !== undefined && origin === undefined) {
    return yield* testFailed(
      "the eventStore is a composed layer, which could reach the program's real database; in the test, replace it with the plain result of EventStore.postgres, EventStore.layer or EventStore.layerRuntime",
    )
  }
  if (origin?._tag === "Orm") {
    if (database !== origin.orm && !isInMemory(origin.orm)) return yield* unnamed("EventStore.layer(orm)", "orm")
    return { storage, eventStore: yield* inTurn(eventStore!, yield* lockOfOrm(origin.orm)) }
  }
  const url = typeof database === "string" ? Redacted.make(database) : database
  if (!Redacted.isRedacted(url)) {
    const withClient = actions.find(({ client }) => client !== undefined)
    if (withClient !== undefined) return yield* unnamed(`the client of action ${withClient.name}`, "url")
    if (origin?._tag === "Postgres") return yield* unnamed("EventStore.postgres", "url")
    if (url !== undefined)
      return yield* testFailed("database must be a PostgreSQL URL, because the program has no EventStore.layer")
    return { storage }
  }
  if (origin?._tag === "Runtime") return { storage: layerPostgres({ url: yield* inOwnSchema(url) }) }
  // The tables of entities stay where the program's other code finds them, and the store's tables must be beside them.
  if (origin !== undefined && origin.entities.length > 0) {
    const store = EventStore.postgres(url, origin.entities, origin.options)
    return { storage, eventStore: yield* inTurn(store, yield* lockOfUrl(url)) }
  }
  return { storage, eventStore: EventStore.postgres(yield* inOwnSchema(url), [], origin?.options) }
})
