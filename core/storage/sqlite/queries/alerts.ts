import { alertSql, type Queries, type StatementName } from "../../alerts/sql.ts"
import type { Native, Value } from "../native.ts"

const sql = alertSql("sqlite")

/** The driver binds by position, so each `$n` becomes a `?` with its own copy of the value. */
const prepare = (native: Native, text: string) => {
  const order = Array.from(text.matchAll(/\$(\d)/g), ([, n]) => Number(n) - 1)
  const statement = native.prepare(text.replaceAll(/\$\d/g, "?"))
  return (values: ReadonlyArray<Value>): ReadonlyArray<unknown> => {
    const bound = order.map((i) => values[i]!)
    if (statement.reader) return statement.raw().all(...bound)
    statement.run(...bound)
    return []
  }
}

/** Returns a function that runs the queries for alerts. Each statement is prepared when it is first needed. */
export const makeRunQueries = (native: Native) => {
  const prepared: Partial<Record<StatementName, ReturnType<typeof prepare>>> = {}
  return <A>(queries: Queries<A>): A => {
    let step = queries.next()
    while (step.done !== true) {
      const [name, values] = step.value
      prepared[name] ??= prepare(native, sql[name])
      step = queries.next(prepared[name](values))
    }
    return step.value
  }
}
