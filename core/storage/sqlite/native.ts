/** A value that can be bound. */
export type Value = string | number | null

/** The part of better-sqlite3's statements that is used. */
export interface Statement<Row = unknown> {
  /** Whether it returns rows. */
  readonly reader: boolean
  run(...values: ReadonlyArray<Value>): { readonly changes: number; readonly lastInsertRowid: number | bigint }
  get(...values: ReadonlyArray<Value>): Row | undefined
  all(...values: ReadonlyArray<Value>): Array<Row>
  iterate(...values: ReadonlyArray<Value>): Iterable<Row>
  raw(): Statement<Row>
}

/** The part of better-sqlite3's connections that is used. */
export interface Native {
  readonly inTransaction: boolean
  prepare<Row>(sql: string): Statement<Row>
  exec(sql: string): unknown
  pragma(text: string): unknown
}

/** The driver's own connection, which can also copy its database. `progress` returns how many pages to copy next. */
export interface Driver extends Native {
  backup(file: string, options: { readonly progress: () => number }): Promise<unknown>
}

/** Prepares a read whose rows are arrays in the order of its columns. */
export const rows = <Row extends ReadonlyArray<Value>>(native: Native, sql: string): Statement<Row> =>
  native.prepare<Row>(sql).raw()

class LazyStatement<Row> implements Statement<Row> {
  readonly #prepare: () => Statement<Row>
  #prepared: Statement<Row> | undefined

  constructor(prepare: () => Statement<Row>) {
    this.#prepare = prepare
  }

  get #statement(): Statement<Row> {
    return (this.#prepared ??= this.#prepare())
  }

  get reader() {
    return this.#statement.reader
  }

  run(...values: ReadonlyArray<Value>) {
    return this.#statement.run(...values)
  }

  get(...values: ReadonlyArray<Value>) {
    return this.#statement.get(...values)
  }

  all(...values: ReadonlyArray<Value>) {
    return this.#statement.all(...values)
  }

  iterate(...values: ReadonlyArray<Value>) {
    return this.#statement.iterate(...values)
  }

  raw(): Statement<Row> {
    return new LazyStatement(() => this.#statement.raw())
  }
}

/** Compiles each statement at its first use. A process never uses most of them. */
export const preparingLazily = (native: Native): Native => ({
  get inTransaction() {
    return native.inTransaction
  },
  prepare: <Row>(sql: string) => new LazyStatement(() => native.prepare<Row>(sql)),
  exec: (sql) => native.exec(sql),
  pragma: (text) => native.pragma(text),
})
