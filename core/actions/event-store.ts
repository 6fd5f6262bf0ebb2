import type { MikroORM } from "@mikro-orm/core"
import { Context, Effect, Layer, Schema } from "effect"
import type { StorageError } from "../storage/error.ts"
import type { OrmOptions } from "../storage/orm-options.ts"
import { Storage } from "../storage/storage.ts"
import { DefinitionInvalid, nameProblems } from "./definition-invalid.ts"
import { createEventTables, type EventTablesError } from "./store/create-tables.ts"
import { RUNTIME } from "./store/store.ts"

export interface EventStoreOptions {
  /** Identifies this database among the program's stores, and is part of each delivery's id. Default: `program`. */
  readonly name?: string
  /** The entity property that holds the tenant. Entities without it are shared. Default: `tenant`. */
  readonly tenantProperty?: string
}

/** The database that a program's actions write to. */
export class EventStore extends Context.Service<
  EventStore,
  {
    readonly name: string
    readonly orm: MikroORM
    readonly database: "sqlite" | "postgres"
    readonly tenantProperty: string
  }
>()("blockwatcher/EventStore") {
  /**
   * Uses the program's own SQLite or PostgreSQL database, and creates or migrates the `blockwatcher_…` tables in it.
   * Open SQLite with `driverOptions: { timeout: 0 }`, so that waiting for a lock does not block the event loop.
   */
  static readonly layer = (
    orm: MikroORM<any, any, any>,
    { name = "program", tenantProperty = "tenant" }: EventStoreOptions = {},
  ): Layer.Layer<EventStore, EventTablesError | DefinitionInvalid> =>
    Layer.effect(
      EventStore,
      Effect.gen(function* () {
        const problems = [...nameProblems(name)]
        if (name === RUNTIME) problems.push({ path: "name", message: `"${RUNTIME}" is the runtime's own database` })
        if (problems.length > 0) return yield* new DefinitionInvalid({ what: `event store "${name}"`, problems })
        const database = yield* createEventTables(name, orm)
        return EventStore.of({ name, orm: orm as MikroORM, database, tenantProperty })
      }),
    )

  /**
   * Uses the runtime's database for the program's entities. The program creates its tables in `prepare`, which runs
   * before any action (for example `orm.migrator.up()`). Its migrations are recorded in `program_migrations` unless
   * `migrations.tableName` is set, because the runtime uses the default table.
   */
  static readonly layerRuntime = ({
    tenantProperty = "tenant",
    prepare = async () => {},
    ...options
  }: OrmOptions & {
    readonly tenantProperty?: string
    readonly prepare?: (orm: MikroORM) => Promise<unknown>
  }): Layer.Layer<EventStore, StorageError | PrepareFailed, Storage> =>
    Layer.effect(
      EventStore,
      Effect.gen(function* () {
        const storage = yield* Storage
        const migrations = { tableName: "program_migrations", ...options.migrations }
        const orm = yield* storage.orm({ ...options, migrations })
        yield* Effect.tryPromise({
          try: () => prepare(orm),
          catch: (cause) =>
            new PrepareFailed({ reason: cause instanceof Error ? cause.message : String(cause), cause }),
        })
        return EventStore.of({ name: RUNTIME, orm, database: storage.database, tenantProperty })
      }),
    )
}

/** The program's `prepare` function failed. */
export class PrepareFailed extends Schema.TaggedError<PrepareFailed>()("PrepareFailed", {
  reason: Schema.String,
  cause: Schema.Defect(),
}) {
  override get message() {
    return `the program's tables in the runtime's database were not prepared: ${this.reason}`
  }
}
