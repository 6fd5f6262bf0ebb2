import {
  DatabaseSchema,
  MikroORM,
  SchemaComparator,
  type SchemaDifference,
  type SqlSchemaGenerator,
  type TableDifference,
} from "@mikro-orm/postgresql"
import { Effect, Redacted, Struct } from "effect"
import type { OrmOptions } from "../../storage/orm.ts"
import { databaseName } from "../../storage/postgres/address.ts"
import { closeOrm } from "../../storage/postgres/orm.ts"
import { openEndpoint } from "../../storage/postgres/endpoint.ts"
import { inSchema } from "../../storage/postgres/schema.ts"
import { clientOptions } from "../../storage/postgres/session.ts"
import { describeError } from "../model/describe-error.ts"
import { createEventTables, MIGRATING } from "./create-tables.ts"
import { EventStoreUnusable } from "./error.ts"
import { hideTables, STORE_TABLES } from "./hide-tables.ts"

const tableAdditions = (table: TableDifference): TableDifference => {
  const { name, fromTable, toTable, addedIndexes, addedChecks, addedTriggers, addedPolicies, addedForeignKeys } = table
  // MikroORM takes a new column for a renamed one if a similar one has gone. Another release may still use that one.
  const renamed = Object.values(table.renamedColumns).map((column) => [column.name, column] as const)
  return {
    name,
    fromTable,
    toTable,
    addedIndexes,
    addedChecks,
    addedTriggers,
    addedColumns: { ...table.addedColumns, ...Object.fromEntries(renamed) },
    addedPolicies: without(addedPolicies, table.removedPolicies),
    addedForeignKeys: without(addedForeignKeys, table.removedForeignKeys),
    changedColumns: {},
    removedColumns: {},
    renamedColumns: {},
    changedIndexes: {},
    removedIndexes: {},
    renamedIndexes: {},
    changedChecks: {},
    removedChecks: {},
    changedTriggers: {},
    removedTriggers: {},
    removedPolicies: {},
    changedForeignKeys: {},
    removedForeignKeys: {},
  }
}

const without = <A>(added: Record<string, A>, removed: Record<string, A>): Record<string, A> =>
  Struct.omit(added, Object.keys(removed))

/**
 * Keeps only the additions of a schema difference. MikroORM's safe mode is not enough: it still renames columns,
 * changes their types and drops indexes.
 */
const additions = (difference: SchemaDifference): SchemaDifference => ({
  ...difference,
  changedViews: {},
  changedTables: Object.fromEntries(
    Object.entries(difference.changedTables).map(([name, table]) => [name, tableAdditions(table)]),
  ),
})

/** Adds what the entities need, in one transaction. Returns the columns and checks that differ and were left alone. */
const addMissing = (orm: MikroORM): Promise<ReadonlyArray<string>> =>
  orm.em.fork().transactional(async (em) => {
    await em.execute(`select pg_advisory_xact_lock(${MIGRATING})`)
    const generator = orm.schema as SqlSchemaGenerator
    const wanted = generator.getTargetSchema()
    const found = await DatabaseSchema.create(
      em.getConnection(),
      em.getPlatform(),
      orm.config,
      undefined,
      wanted.getNamespaces(),
    )
    const difference = new SchemaComparator(em.getPlatform()).compare(found, wanted)
    const sql = generator.diffToSQL(additions(difference), { safe: true, dropTables: false, wrap: false })
    if (sql.trim() !== "") await em.execute(sql)
    return Object.values(difference.changedTables).flatMap(({ name, changedColumns, changedChecks }) =>
      Object.keys({ ...changedColumns, ...changedChecks }).map((part) => `${name}.${part}`),
    )
  })

/** Opens a program's PostgreSQL database until the scope closes, and adds the missing tables and columns. */
export const openPostgres = Effect.fnUntraced(function* (
  store: string,
  url: Redacted.Redacted,
  entities: NonNullable<OrmOptions["entities"]>,
) {
  const { Client, schema } = yield* openEndpoint(url)
  const attempt = <A>(work: () => Promise<A>, advice: string) =>
    Effect.tryPromise({
      try: work,
      catch: (cause) => new EventStoreUnusable({ store, reason: describeError(cause), advice, cause }),
    })
  const connect = (use: "migrations" | "program") => {
    const options = {
      entities,
      discovery: { warnWhenNoEntities: false },
      dbName: databaseName(Redacted.value(url)),
      driverOptions: { ...clientOptions(use), Client },
    }
    return Effect.acquireRelease(
      attempt(async () => inSchema(await MikroORM.init(options), schema), "Check its entities."),
      closeOrm,
    )
  }

  // Migrations have their own connections, without timeouts.
  yield* Effect.scoped(
    Effect.gen(function* () {
      const orm = yield* connect("migrations")
      yield* createEventTables(store, orm)
      const differing = yield* attempt(
        () => addMissing(orm),
        "Your tables are unchanged. A new column needs a default or must be nullable; make other changes yourself.",
      )
      if (differing.length === 0) return
      yield* Effect.logWarning(
        `event store ${store} differs from its entities in ${differing.join(", ")}; EventStore.postgres only adds, so alter these yourself`,
      )
    }),
  )
  const orm = yield* connect("program")
  hideTables(orm, [STORE_TABLES])
  return orm
})
