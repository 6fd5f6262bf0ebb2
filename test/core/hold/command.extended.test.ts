/* The command `release` without a server. The tests of the guide to backups run it against one. */
import { existsSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { freePort } from "../../support/free-port.ts"
import { BIN, launchNode, temporaryFolder } from "../../support/process.ts"
import { wait } from "../../support/wait.ts"
import { backUp, newPath, sql } from "../storage/backup/databases.ts"
import { makeService } from "./service.ts"

const release = Effect.fnUntraced(function* (path: string, ...flags: ReadonlyArray<string>) {
  const env = { BLOCKWATCHER_DATABASE_URL: `sqlite:${path}`, BLOCKWATCHER_PORT: `${yield* wait(freePort)}` }
  const { ended, output } = yield* launchNode([BIN, "release", ...flags], { cwd: yield* temporaryFolder, env })
  return { code: yield* ended, text: output.stdout + output.stderr }
})

it.live("ends the hold of a long crash before the next start, and only if nothing is said to be lost", () =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite")
    service.advance(-3_600_000)
    yield* (yield* service.open(100)).kill
    service.advance(3_600_000)

    const refused = yield* release(service.place)
    assert.strictEqual(refused.code, 1)
    assert.match(refused.text, /--nothing-lost[^]*restore --new-generation/)
    assert.include((yield* release(service.place, "--nothing-lost")).text, "you have stated that the books are right")
    const audit = sql(
      service.place,
      "select operation, outcome from blockwatcher_audit where actor = 'the command line'",
    )
    assert.deepEqual(audit, [{ operation: "releaseHold", outcome: "SUCCEEDED" }])
    assert.deepInclude(yield* (yield* service.start()).withdraw("first", 10), { paid: [10] })
  }),
)

it.live("lets the networks of a program without an API read after a restore, but does not release its payouts", () =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite")
    const lost = yield* service.open(100)
    const restoreAll = yield* service.backUpAll
    service.deposit(50)
    yield* Effect.andThen(lost.kill, restoreAll)
    const path = service.database().name
    const restored = yield* service.start()
    yield* restored.untilPaused

    assert.include(
      (yield* release(path, "--nothing-lost")).text,
      "payouts can only be released while your program runs",
    )
    assert.include((yield* release(path, "--reading")).text, "Still, payouts wait")
    yield* restored.until({ balance: 150 })
    assert.deepEqual(yield* restored.hold, { cause: "restored", payouts: true, networks: [] })
  }),
)

it.live("keeps since when a copy lacks records, although a refused release has written to it", () =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite")
    service.advance(-3_600_000)
    yield* (yield* service.open(100)).kill
    service.advance(3_600_000)
    assert.strictEqual((yield* release(service.place)).code, 1)
    const { hold } = yield* service.restore(yield* backUp(service.database()), "new-generation")
    assert.isBelow(hold!.missingSince!, Date.now() - 3_000_000)
  }),
)

it.live("creates no database", () =>
  Effect.gen(function* () {
    const path = yield* newPath
    assert.include((yield* release(path)).text, `no server answers, and there is no blockwatcher database at ${path}`)
    assert.isFalse(existsSync(path))
  }),
)
