import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { assertShows, makeProject } from "./guide.ts"
import { startDemo, withAnyTraffic } from "./support/demo.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/quickstart.md"

const { command, shown } = pageBlocks(PAGE, withAnyTraffic)

it.live("the demo and a server with the quickstart's files show a match and its retraction", () =>
  Effect.gen(function* () {
    const demo = yield* startDemo()
    const project = yield* makeProject([PAGE], {
      env: { BLOCKWATCHER_LOG_FORMAT: "pretty" },
      adapt: [
        ["http://127.0.0.1:8545", demo.rpcUrl],
        ["PORT=4001", "PORT=0"],
      ],
    })
    const server = yield* project.start(command("blockwatcher serve"))

    yield* server.waitUntil("a match is retracted", () => /"type":"retracted".*\n/.test(server.output.stdout))
    const log = server.output.stdout
    assertShows(log, shown('"type":"match"'))
    assertShows(log, shown('"type":"retracted"'))
    assert.include(log, `"id":"${/"match_id":"(\w+)"/.exec(log)![1]}"`)
    assert.notMatch(log + server.output.stderr, /ERROR|WARN (?!everything after)/)

    yield* demo.waitUntil("the demo retracts one", () => /Large transfer: Removed.*\n/.test(demo.output.stdout))
    assertShows(demo.output.stdout, shown("blockwatcher is up"))
    assertShows(demo.output.stdout, shown("Removed by"))
  }),
)
