import { type Bulk, callBulk } from "../../bulk.ts"
import type { Queries, Query, Writes } from "../../queries.ts"
import type { Native, Statement, Value } from "../native.ts"

/**
 * Turns each `$n` of a statement into a `?`, because the driver binds by position. `order` has the index of the value
 * for each.
 */
export const byPosition = (text: string): { readonly text: string; readonly order: ReadonlyArray<number> } => ({
  // SQLite compiles a statement again for every run if its limit is a bare parameter.
  text: text.replaceAll(/\$\d+/g, "?").replaceAll("LIMIT ?", "LIMIT +?"),
  order: Array.from(text.matchAll(/\$(\d+)/g), ([, n]) => Number(n) - 1),
})

/** The values of each run of a statement: one run, or one for each position in its lists. */
const runsOf = (values: Query["values"], order: ReadonlyArray<number>): ReadonlyArray<ReadonlyArray<Value>> => {
  const bound = order.map((i) => values[i]!)
  const list: ReadonlyArray<unknown> | undefined = values.find((value) => Array.isArray(value))
  if (list === undefined) return [bound as ReadonlyArray<Value>]
  return list.map((_, i) => bound.map((value) => (Array.isArray(value) ? value[i] : value)))
}

/** Runs the logic that both databases share. Each statement is prepared when it is first needed. */
export const makeRunner = (native: Native) => {
  const prepared = new Map<string, { readonly statement: Statement; readonly order: ReadonlyArray<number> }>()

  const prepare = (numbered: string) => {
    if (!prepared.has(numbered)) {
      const { text, order } = byPosition(numbered)
      const statement = native.prepare(text)
      prepared.set(numbered, { statement: statement.reader ? statement.raw() : statement, order })
    }
    return prepared.get(numbered)!
  }

  const execute = (query: Query): unknown => {
    const { statement, order } = prepare(query.statement.sqlite)
    const runs = runsOf(query.values, order)
    if (query.method === "all" && runs.length === 1) return statement.all(...runs[0]!)
    return query.method === "all"
      ? runs.flatMap((values) => statement.all(...values))
      : runs.reduce((changed, values) => changed + statement.run(...values).changes, 0)
  }

  return {
    runQueries: <A>(queries: Queries<A>): A => resume(queries, execute),
    runWrites: <A>(members: Bulk, writes: Writes<A>): A =>
      resume(writes, (step) => (step.method === "bulk" ? callBulk<unknown>(members, step) : execute(step))),
  }
}

const resume = <Step, A>(steps: Generator<Step, A, unknown>, resultOf: (step: Step) => unknown): A => {
  let next = steps.next()
  while (next.done !== true) next = steps.next(resultOf(next.value))
  return next.value
}
