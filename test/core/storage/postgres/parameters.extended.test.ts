import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { connection } from "../../../../core/storage/postgres/connection.ts"
import { open } from "../../../../core/storage/postgres/open.ts"
import { postgresServer } from "../../../support/postgres-server.ts"

const postgres = postgresServer()

describe("array parameters", () => {
  it.live("arrive unchanged", () =>
    Effect.gen(function* () {
      const session = yield* connection(yield* open(Redacted.make(yield* postgres.database))).session
      const echo = (type: string, items: ReadonlyArray<string | number | null>) =>
        Effect.map(session.all(`SELECT unnest($1::${type}[])`, [items]), (rows) => rows.flat())
      const texts = ["", null, "NULL", '{"a":"\\"}', " , ", "é€😀", "x".repeat(100_000)]
      const numbers = [0, null, -1, Number.MAX_SAFE_INTEGER]
      for (const items of [texts, [null], []]) assert.deepStrictEqual(yield* echo("text", items), items)
      for (const items of [numbers, [null], []]) assert.deepStrictEqual(yield* echo("bigint", items), items)
      assert.deepStrictEqual(yield* echo("varchar", texts), texts)
      assert.deepStrictEqual(yield* echo("text", ["a\ud800b", 1]), ["a\ufffdb", "1"])
      assert.include((yield* Effect.flip(echo("bigint", [Number.NaN]))).reason, "NaN")
    }),
  )
})
