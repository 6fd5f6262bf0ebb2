import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { newPath, onSqlite, sql } from "./backup/databases.ts"

const ELSEWHERE = "old-host boot namespace 4242 1 id"
const YEAR_MS = 365 * 86_400_000

it.live(
  "an upgrade stops waiting for a worker that has crashed elsewhere, however long its deliveries would wait",
  () =>
    Effect.gen(function* () {
      const path = yield* newPath
      const { storage, makeOld } = onSqlite(path)
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      const start = Effect.scoped(Layer.build(Layer.fresh(storage)))
      yield* Effect.andThen(start, makeOld("0029-owed-work"))
      sql(
        path,
        `INSERT INTO blockwatcher_known_actions VALUES ('process lease', '${ELSEWHERE}', ${Date.now() + YEAR_MS})`,
      )

      yield* Effect.provide(start, logger)
      assert.match(lines[0]!, /waits until .*: process 4242 on old-host runs actions/)
      assert.match(lines.at(-1)!, /^upgraded /)
    }),
)
