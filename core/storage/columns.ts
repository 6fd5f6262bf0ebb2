/*
 * Rows by name. One declaration gives a statement its select list, and the result its names and types:
 *
 *   const a = columnsOf(AnchorEntity)
 *   const ANCHOR = rowOf({ primary: a.primaryPos, hash: a.hash })
 *   const anchors = yield* ANCHOR.all(sql`SELECT ${ANCHOR} FROM anchors WHERE network = $1`, network)
 *
 * The types come from the entities, which tests keep equal to the tables.
 */
import type { InferEntity } from "@mikro-orm/core"
import { Record } from "effect"
import type { Cursor } from "../model/cursor.ts"
import { all, type Queries, type Value } from "./queries.ts"
import { type Sql, sql } from "./sql.ts"

/** A part of a select list, which is read as an `A`. */
export class Columns<A> implements Sql {
  readonly sqlite: string
  readonly postgres: string
  /** Reads an `A` from a row, taking one value for each of its columns. */
  readonly read: (values: Iterator<unknown>) => A

  constructor({ sqlite, postgres }: Sql, read: (values: Iterator<unknown>) => A) {
    this.sqlite = sqlite
    this.postgres = postgres
    this.read = read
  }

  map<B>(convert: (value: A) => B): Columns<B> {
    return new Columns(this, (values) => convert(this.read(values)))
  }

  /** States what the table's type does not, such as that the selected rows have no null here. */
  narrow<B extends A>(): Columns<B> {
    return this.map((value) => value as B)
  }

  /** Reads a row that the driver returned for exactly these columns. */
  decode(tuple: ReadonlyArray<unknown>): A {
    return this.read(tuple.values())
  }

  /** Returns the rows of a statement that selects exactly these columns. */
  *all(statement: Sql, ...values: ReadonlyArray<Value>): Queries<ReadonlyArray<A>> {
    return (yield* all<ReadonlyArray<unknown>>(statement, ...values)).map((tuple) => this.decode(tuple))
  }
}

export type RowOf<C> = C extends { readonly read: (values: never) => infer A } ? A : never

export const computed = <A>(expression: Sql | string): Columns<A> =>
  new Columns(sql`${expression}`, (values) => values.next().value as A)

type ColumnsOf<Row> = { readonly [K in keyof Row & string]: Columns<Exclude<Row[K], undefined>> }

/**
 * The columns of an entity's table, by the names of its properties.
 * @param alias the table's name in the statement, if it has one
 */
export const columnsOf = <Entity extends { readonly meta: { readonly properties: object } }>(
  entity: Entity,
  alias?: string,
) =>
  Record.map(entity.meta.properties as Record<string, { readonly fieldName?: string }>, ({ fieldName }, name) =>
    computed(`${alias === undefined ? "" : `${alias}.`}${fieldName ?? name}`),
  ) as ColumnsOf<InferEntity<Entity>>

export const rowOf = <Fields extends Record<string, Sql & Pick<Columns<unknown>, "read">>>(fields: Fields) => {
  const entries = Object.entries(fields)
  const list = entries.map(([, columns]): Sql => columns).reduce((before, next) => sql`${before}, ${next}`)
  return new Columns(list, (values) => {
    const row: Record<string, unknown> = {}
    for (const [name, columns] of entries) row[name] = columns.read(values)
    return row as { readonly [K in keyof Fields]: RowOf<Fields[K]> }
  })
}

export const cursorIn = (table: Record<"primaryPos" | "secondaryPos", Columns<number>>): Columns<Cursor> =>
  rowOf({ primary: table.primaryPos, secondary: table.secondaryPos })
