/* A consumer is deployed apart from the server, so the client of 0.13.0 must understand today's server. */
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import type { Change, FeedChange } from "../../client/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import { startFront, startMock, TOKEN, wordsOf } from "../client/follow/support.ts"
import { LEDGER_SECRET } from "../support/guide-receiver.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { startRuntime } from "../support/runtime.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitUntil } from "../support/wait.ts"
import { checkOut, isInHistory } from "./checkout.ts"

const releasedClient = Effect.flatMap(checkOut("0.13.0"), (folder) =>
  Effect.promise((): Promise<typeof import("../../client/index.ts")> => import(join(folder, "client/index.ts"))),
)

const networks = [{ id: "test", module: "scripted", config: {} }]

/** Checks that the third change retracts the second. */
const assertRetractsSecond = ([, applied, reverted]: ReadonlyArray<Change | FeedChange>) => {
  assert(applied?.type === "apply" && reverted?.type === "revert")
  assert.strictEqual(reverted.matchId, applied.match.id)
}

describe.runIf(isInHistory("0.13.0"))("the client of 0.13.0", () => {
  it.live("follows the feed through a lost connection and a retraction, and resumes from a saved position", () =>
    Effect.gen(function* () {
      const { follow } = yield* releasedClient
      const feed = new ScriptedFeed()
      const resources = { networks, monitors: [allTransfers([])] }
      const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources })
      const { url, serve, cut } = yield* startFront
      yield* serve(runtime)

      const subscribe = Effect.fnUntraced(function* (after: string) {
        const changes = follow({ url, token: TOKEN, after, onRetry: () => {} })
        yield* Effect.addFinalizer(() => Effect.promise(() => changes.return()))
        return (count: number) =>
          Effect.replicateEffect(
            Effect.promise(async () => (await changes.next()).value!),
            count,
          )
      })

      feed.append([transfer(1)], [transfer(2)])
      const changes = yield* Effect.scoped(
        Effect.gen(function* () {
          const take = yield* subscribe("0")
          const before = yield* take(2)
          cut()
          feed.fork(1, "b", [transfer(20)], [])
          return [...before, ...(yield* take(2))]
        }),
      )
      assert.deepStrictEqual(changes.map(wordsOf), ["test 1", "test 2", "revert", "test 20"])
      assertRetractsSecond(changes)

      feed.append([transfer(4)])
      yield* waitForCheckpoint(runtime, "test", feed.blocks.length)
      const saved = changes[2]!
      assert(saved.type === "revert")
      const take = yield* subscribe(saved.position)
      assert.deepStrictEqual((yield* take(2)).map(wordsOf), ["test 20", "test 4"])
    }),
  )

  it.live("receives each signed match and retraction once, although every first answer is lost", () =>
    Effect.gen(function* () {
      const { receive } = yield* releasedClient
      const store = new Map<string, string>()
      const changes: Array<Change> = []
      const refusals: Array<unknown> = []
      const attempted = new Set<unknown>()
      const url = yield* startMock(async (request, response) => {
        await receive(request, { secrets: LEDGER_SECRET, store }).then(
          (received) => changes.push(...received),
          (error) => refusals.push(error),
        )
        const id = request.headers["webhook-id"]
        response.writeHead(attempted.has(id) ? 204 : 503).end()
        attempted.add(id)
      })

      const feed = new ScriptedFeed()
      const config = { url, signing_secrets: ["env:LEDGER_SECRET"] }
      const sinks = [{ id: "ledger", module: "webhook", config, retry: { initialBackoffMs: 10 } }]
      const runtime = yield* startRuntime({
        plugins: [scriptedSource(feed), webhook],
        resources: { networks, monitors: [allTransfers(["ledger"])], sinks },
      }).pipe(Effect.provide(ConfigProvider.layer(ConfigProvider.fromUnknown({ LEDGER_SECRET }))))
      const untilReceived = (count: number) =>
        waitUntil(`${count} changes are received`, () => changes.length >= count || refusals.length > 0)

      feed.append([transfer(1)], [transfer(2)])
      yield* untilReceived(2)
      feed.fork(1, "b", [transfer(20)], [])
      yield* untilReceived(4)
      yield* waitForCheckpoint(runtime, "test", feed.blocks.length)

      assert.deepStrictEqual(refusals, [])
      assert.deepStrictEqual(changes.map(wordsOf), ["test 1", "test 2", "revert", "test 20"])
      assertRetractsSecond(changes)
    }),
  )
})
