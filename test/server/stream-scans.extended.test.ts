import { assert, expect, it } from "@effect/vitest"
import { Effect, Latch, Option, Stream } from "effect"
import { Feed } from "../../core/index.ts"
import { readStatus } from "../../server/cli/commands/status/read.ts"
import { screenOf } from "../../server/cli/commands/status/screen.ts"
import { makeService, range, transfersOf } from "../core/streams/service.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { wait, waitFor } from "../support/wait.ts"
import { bearer, serve, serveScopes } from "./access/support.ts"

const SCANS = "{ streamScans { network monitors block to } }"

it.live("GraphQL and status show a scan while it lasts, except to a token that may only subscribe", () =>
  Effect.gen(function* () {
    const { start, pay, chain } = yield* makeService({ config: { max_block_range: 1 } })
    const tokens = transfersOf("tokens", [1])
    pay(1, range(1, 200))
    const server = yield* start([tokens])
    const url = yield* server.run(serveScopes)
    const openUrl = yield* server.run(serve({}))
    const scans = wait(async () => (await graphqlData(url, SCANS, {}, bearer("read-token"))).streamScans)
    const screen = Effect.map(readStatus(Option.some(openUrl)), (status) => screenOf(status, Date.now()))

    // A handler that waits keeps the scan where it is.
    const mayGoOn = yield* Latch.make()
    yield* Effect.forkChild(server.run(Stream.runForEach(Feed.batches(tokens, { from: 1 }), () => mayGoOn.await)))
    const [scan] = yield* waitFor("the scan has read some blocks", scans, ([one]) => one?.block > 0)
    const head = chain.head.number
    expect(scan).toMatchObject({ network: "eth", monitors: "tokens", to: String(head) })
    assert.isBelow(Number(scan.block), head)
    assert.match(
      yield* screen,
      new RegExp(`STREAM READING HISTORY +NETWORK +BLOCK +UP TO\ntokens +eth +[1-9]\\d* +${head}\n`),
    )

    const refused = yield* wait(() => graphql(url, SCANS, {}, bearer("subscribe-token")))
    expect(refused.errors).toMatchObject([{ extensions: { code: "FORBIDDEN" } }])
    assert.notExists(refused.data)

    yield* mayGoOn.open
    yield* waitFor("the scan has ended", scans, (all) => all.length === 0)
    assert.notInclude(yield* screen, "STREAM READING HISTORY")
  }),
)
