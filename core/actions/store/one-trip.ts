import type { Session, Value } from "./session.ts"

interface Statement {
  readonly sql: string
  readonly values: ReadonlyArray<Value>
  readonly resolve: (rows: Promise<ReadonlyArray<any>>) => void
}

/**
 * Runs statements one after another, and none after a failure. If the disk is full, SQLite rolls the whole transaction
 * back, and each later statement would commit on its own.
 */
const untilFailure = (session: Session): Session => {
  let last: Promise<unknown> = Promise.resolve()
  const next = <A>(statement: () => Promise<A>): Promise<A> => {
    const result = last.then(statement)
    last = result
    return result
  }
  return {
    ...session,
    all: (sql, values) => next(() => session.all(sql, values)),
    run: (sql, values) => next(() => session.run(sql, values)),
  }
}

/**
 * Sends the statements that `work` starts before its first `await` to PostgreSQL as one, because a round trip costs more
 * than most of them. They run in order but share a snapshot: none sees what another one writes or has waited for. All
 * rows come back in one value, so it is not for large results.
 */
export const inOneTrip = <A>(session: Session, work: (session: Session) => Promise<A>): Promise<A> => {
  if (session.database === "sqlite") return work(untilFailure(session))
  const statements: Array<Statement> = []
  let isSent = false
  const all: Session["all"] = (sql, values = []) =>
    new Promise((resolve) => {
      if (isSent) throw new Error("a statement was started after its round trip")
      statements.push({ sql, values, resolve })
    })
  const result = work({ ...session, all, run: async (sql, values) => (await all(`${sql} returning 1`, values)).length })
  isSent = true
  // As text, because a program's connection may parse JSON in its own way.
  const answer = session.all<Readonly<Record<string, string | null>>>(
    `with ${statements.map(({ sql }, i) => `part_${i} as materialized (${sql})`).join(", ")}
      select ${statements.map((_, i) => `(select cast(json_agg(r) as text) from part_${i} r) as rows_${i}`).join(", ")}`,
    statements.flatMap(({ values }) => values),
  )
  statements.forEach(({ resolve }, i) => resolve(answer.then(([row]) => JSON.parse(row![`rows_${i}`] ?? "[]"))))
  return result
}
