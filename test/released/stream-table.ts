/* The table that "Consume matches" of 0.13.0 keeps with `Feed.stream`. programs.slow.test.ts runs it on that guide's files. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { assertShows, makeProject } from "../manual/guide.ts"
import { BOB } from "../manual/support/addresses.ts"
import { chainWithToken, CONSUMING } from "../manual/support/consuming.ts"
import { untilPrinted } from "../manual/support/program-output.ts"

it.live("the balances stay right through a kill, a reorg and a restore", () =>
  Effect.gen(function* () {
    const { node, payBob, reorg } = yield* chainWithToken
    const { start, run } = yield* makeProject([CONSUMING], { env: { RPC_URL: node.url } })
    const startMain = start("exec node main.ts 2>&1")
    const database = { env: { BLOCKWATCHER_DATABASE_URL: "sqlite:data/watch.db" } }

    yield* payBob(400n)
    const first = yield* startMain
    yield* untilPrinted(first, "now has 400")
    yield* first.kill
    assertShows(first.output.stdout, "match: 1000 to 0x7099…, who now has 1000\nmatch: 400 to 0x3C44…, who now has 400")
    assert.notMatch(first.output.stdout, /WARN|ERROR/)

    yield* payBob(100n)
    const second = yield* startMain
    yield* untilPrinted(second, "now has 500")
    yield* reorg
    yield* untilPrinted(second, "retracted: 100")
    assertShows(
      second.output.stdout,
      "match: 100 to 0x3C44…, who now has 500\nretracted: 100 to 0x3C44…, who now has 400",
    )
    assert.notInclude(second.output.stdout, "match: 400")

    // The backup knows neither transfer. A reorg removes the second while the program is down.
    yield* run("npx blockwatcher backup backup.db", database)
    yield* payBob(7n)
    yield* payBob(20n)
    yield* untilPrinted(second, "now has 427")
    yield* second.stop
    yield* reorg
    yield* run("npx blockwatcher restore backup.db", database)
    yield* payBob(1n)
    const third = yield* startMain
    yield* untilPrinted(third, "match: 1 to")
    assert.include(third.output.stdout, `match: 1 to ${BOB}, who now has 408`)
  }),
)
