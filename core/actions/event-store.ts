import type { MikroORM } from "@mikro-orm/core"
import { Context, Effect, Layer, Redacted, Schema } from "effect"
import { replaceMessage } from "../base/replace-message.ts"
import { errorText } from "../base/error-text.ts"
import type { Problem } from "../model/problem.ts"
import { type OptionKeys, unknownOptions } from "../plugin/config/unknown-options.ts"
import { effectOf } from "../plugin/guard/call.ts"
import { isForeign } from "../storage/backup/tables.ts"
import type { StorageError } from "../storage/error.ts"
import type { DatabaseUnusable } from "../storage/open-error.ts"
import type { OrmOptions } from "../storage/orm.ts"
import { watchPoolOf } from "../storage/postgres/broken-clients.ts"
import { Storage } from "../storage/storage.ts"
import { DefinitionInvalid, nameProblems, refuseInvalid } from "./error.ts"
import type { EventTablesError } from "./store/error.ts"
import { hidesStoreTables, hideTables, RUNTIME_TABLES, STORE_TABLES } from "./store/hide-tables.ts"
import { RUNTIME } from "./store/name.ts"
import { awaitedEffectWarning } from "./define/warnings.ts"

/** The options that the layers of `EventStore` share. */
export interface EventStoreOptions {
  /** Identifies this database among the program's stores, and is part of each delivery's id. Default: `program`. */
  readonly name?: string
  /** The entity property that holds the tenant. Entities without it are shared. Default: `tenant`. */
  readonly tenantProperty?: string
}

const KEYS: OptionKeys<EventStoreOptions> = { name: true, tenantProperty: true }

const JOIN_RUNS: Problem = {
  path: "joinRuns",
  message:
    "is not an option, because the event store's orm.em always writes with the action that calls it. Remove it. " +
    "If an action needs locks, SQL or generated keys, give it client: fromMikroOrm(orm, { isolation }). " +
    "If writes must commit by themselves, make them through a MikroORM instance that is not the event store's",
}

/** Refuses unknown options. `joinRuns` is named, because `layerRuntime` would take it for one of MikroORM's. */
const checkOptions = (options: object, unknown: ReadonlyArray<Problem>): void =>
  refuseInvalid("the event store", "joinRuns" in options ? [JOIN_RUNS] : unknown)

const checkName = (name: string): Effect.Effect<void, DefinitionInvalid> => {
  const problems = [...nameProblems(name)]
  if (name === RUNTIME) problems.push({ path: "name", message: `"${RUNTIME}" is the runtime's own database` })
  return problems.length === 0
    ? Effect.void
    : Effect.fail(new DefinitionInvalid({ what: `event store "${name}"`, problems }))
}

/** Which database a layer of `EventStore` opens. */
export type StoreOrigin =
  | { readonly _tag: "Runtime" }
  | { readonly _tag: "Orm"; readonly orm: MikroORM<any, any, any> }
  | {
      readonly _tag: "Postgres"
      readonly entities: NonNullable<OrmOptions["entities"]>
      readonly options: EventStoreOptions
    }

const origins = new WeakMap<object, StoreOrigin>()

/** Tells which database a layer would open, without opening it. Undefined for a layer that a program has composed. */
export const originOf = (layer: object): StoreOrigin | undefined => origins.get(layer)

const layerOf = <E, R>(origin: StoreOrigin, open: Effect.Effect<EventStore["Service"], E, R>) => {
  const layer = Layer.effect(EventStore, open)
  origins.set(layer, origin)
  return layer
}

/**
 * The database that a program's actions write to.
 *
 * During a run, its `orm.em` stands for the action's `em`. These rules hold for the services that an action without a
 * `client` calls:
 *
 * - A `flush` writes nothing until the run commits, and MikroORM's `afterTransactionCommit` hook is not called. So a
 *   "sent" flag that you flush before an email is lost if the run fails. Emit an event instead.
 * - Pass `{ em: orm.em }` to `runtime.emit`, so that the event commits with the run.
 * - If several runs share an in-memory queue of writes, wrap each write in `AsyncResource.bind`. Otherwise it belongs
 *   to the run that drains the queue, and is lost if that run fails.
 * - If a timer writes through `orm.em`, start it outside any action. A timer that a run starts stays tied to that
 *   run, and its writes are rejected if the run fails.
 */
export class EventStore extends Context.Service<
  EventStore,
  {
    readonly name: string
    readonly orm: MikroORM
    readonly database: "sqlite" | "postgres"
    readonly tenantProperty: string
    /** @internal Set if each connection of `orm` waits until a commit is on disk. */
    readonly hasDurableSessions?: boolean
    /** @internal Identifies the test that uses this database. */
    readonly testId?: string
  }
>()("blockwatcher/EventStore") {
  /** Matches the tables of a store, for MikroORM's `schemaGenerator.skipTables`. */
  static readonly tables: RegExp = STORE_TABLES

  /**
   * Uses the program's own SQLite or PostgreSQL database, and creates or migrates the `blockwatcher_…` tables in it.
   * Open SQLite with `driverOptions: { timeout: 0 }`, so that waiting for a lock does not block the event loop.
   * From this call on, the schema tools of `orm` ignore those tables.
   *
   * @example
   * ```ts
   * import { defineEntity, p } from "@mikro-orm/core"
   * import { MikroORM } from "@mikro-orm/postgresql"
   * import { Blockwatcher, EventStore, layerSqlite } from "blockwatcher"
   *
   * const Shipment = defineEntity({ name: "Shipment", properties: { order: p.text().primary() } })
   * const orm = await MikroORM.init({
   *   clientUrl: "postgres://localhost/shop",
   *   entities: [Shipment],
   *   schemaGenerator: { skipTables: [EventStore.tables] },
   * })
   *
   * const storage = layerSqlite({ path: "data/watch.db" })
   * const runtime = Blockwatcher.layer({ storage, eventStore: EventStore.layer(orm) })
   * ```
   */
  static readonly layer = (
    orm: MikroORM<any, any, any>,
    options: EventStoreOptions = {},
  ): Layer.Layer<EventStore, EventTablesError | DefinitionInvalid> => {
    const { name = "program", tenantProperty = "tenant" } = options
    checkOptions(options, unknownOptions(options, KEYS))
    const isProtected = hidesStoreTables(orm)
    hideTables(orm, [STORE_TABLES])
    return layerOf(
      { _tag: "Orm", orm },
      Effect.gen(function* () {
        yield* checkName(name)
        const { createEventTables } = yield* Effect.promise(() => import("./store/create-tables.ts"))
        const { database, created } = yield* createEventTables(name, orm)
        if (created && !isProtected) {
          yield* Effect.logWarning(
            `event store ${name} created its tables. MikroORM's schema tools drop them if they run before EventStore.layer; ` +
              "add schemaGenerator: { skipTables: [EventStore.tables] } to your MikroORM config",
          )
        }
        if (database === "postgres") yield* Effect.promise(() => watchPoolOf(orm.em))
        return EventStore.of({ name, orm: orm as MikroORM, database, tenantProperty })
      }),
    )
  }

  /**
   * Opens the program's own PostgreSQL database, and closes it with the runtime. Adds the tables, columns, indexes and
   * constraints that the entities need, and never drops, renames or alters one. Actions with a `client` need no entities.
   *
   * Make a new column nullable or give it a default, so that your previous release can still insert rows. The URL's
   * role must be allowed to create tables in its schema.
   *
   * @example
   * ```ts
   * import { Blockwatcher, EventStore, layerSqlite } from "blockwatcher"
   *
   * const runtime = Blockwatcher.layer({
   *   storage: layerSqlite({ path: "data/watch.db" }),
   *   eventStore: EventStore.postgres("postgres://localhost/shop"),
   * })
   * ```
   */
  static readonly postgres = (
    url: string | Redacted.Redacted,
    entities: NonNullable<OrmOptions["entities"]> = [],
    options: EventStoreOptions = {},
  ): Layer.Layer<EventStore, EventTablesError | DatabaseUnusable | DefinitionInvalid> => {
    const { name = "program", tenantProperty = "tenant" } = options
    checkOptions(options, unknownOptions(options, KEYS))
    return layerOf(
      { _tag: "Postgres", entities, options },
      Effect.gen(function* () {
        yield* checkName(name)
        // The driver is slow to load.
        const { openPostgres } = yield* Effect.promise(() => import("./store/postgres.ts"))
        const orm = yield* openPostgres(name, Redacted.isRedacted(url) ? url : Redacted.make(url), entities)
        return EventStore.of({ name, orm, database: "postgres", tenantProperty, hasDurableSessions: true })
      }),
    )
  }

  /**
   * Uses the runtime's database for the program's entities. The program creates its tables in `prepare`, which runs
   * before any action (for example `orm.migrator.up()`). Its migrations are recorded in `program_migrations` unless
   * `migrations.tableName` is set, because the runtime uses the default table.
   *
   * Outside actions, read the entities through `runtime.orm.em.fork()`. A call to the runtime, such as `changeList`, is
   * not part of your transaction. On SQLite, make it outside `em.transactional`, which holds the file's only
   * connection.
   *
   * @example
   * ```ts
   * import { defineEntity, p } from "@mikro-orm/core"
   * import { Blockwatcher, EventStore, layerSqlite } from "blockwatcher"
   *
   * const Shipment = defineEntity({ name: "Shipment", properties: { order: p.text().primary() } })
   *
   * const runtime = Blockwatcher.layer({
   *   storage: layerSqlite({ path: "data/shop.db" }),
   *   eventStore: EventStore.layerRuntime({
   *     entities: [Shipment],
   *     prepare: (orm) => orm.schema.update({ safe: true }),
   *   }),
   * })
   * ```
   */
  static readonly layerRuntime = ({
    tenantProperty = "tenant",
    prepare = async () => {},
    ...options
  }: OrmOptions &
    Omit<EventStoreOptions, "name"> & {
      readonly prepare?: (orm: MikroORM) => Promise<unknown>
    }): Layer.Layer<EventStore, StorageError | PrepareFailed, Storage> => {
    // The other keys are MikroORM's.
    const keys = { ...KEYS, name: false, prepare: true, entities: true, entitiesTs: false }
    checkOptions(options, unknownOptions(options, keys, { hasOtherKeys: true }))
    return layerOf(
      { _tag: "Runtime" },
      Effect.gen(function* () {
        const storage = yield* Storage
        const migrations = { tableName: "program_migrations", ...options.migrations }
        const orm = yield* storage.orm({ ...options, migrations })
        hideTables(orm, RUNTIME_TABLES)
        const own = orm.em.getPlatform().getDefaultSchemaName() ?? "public"
        for (const { className, tableName, schema = own } of orm.getMetadata().getAll().values()) {
          if (!tableName || schema !== own || isForeign(tableName)) continue
          yield* Effect.logWarning(
            `entity ${className} uses the runtime's table "${tableName}", which schema tools ignore; give it another tableName`,
          )
        }
        yield* Effect.mapError(
          effectOf("prepare", async () => void (await prepare(orm)), { warning: awaitedEffectWarning("prepare") }),
          (cause) => new PrepareFailed({ reason: errorText(cause), cause }),
        )
        return EventStore.of({ name: RUNTIME, orm, database: storage.database, tenantProperty })
      }),
    )
  }
}

/** The program's `prepare` function failed. */
export class PrepareFailed extends Schema.TaggedError<PrepareFailed>()("PrepareFailed", {
  reason: Schema.String,
  cause: Schema.Defect(),
}) {
  override get message() {
    return `the program's tables in the runtime's database were not prepared: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
