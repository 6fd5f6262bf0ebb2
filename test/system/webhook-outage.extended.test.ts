import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher, layerPostgres, layerSqlite } from "../../core/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import { lettersIn } from "../support/dead-letters.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { type Received, respond, startReceiver } from "../support/receiver.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { postgresServer } from "../support/postgres-server.ts"

const tenFrom = (first: number) => Array.from({ length: 10 }, (_, i) => first + i)
const blocksOf = (values: ReadonlyArray<number>) => values.map((value) => [transfer(value)])

const heldAfter = (requests: ReadonlyArray<Received>): Array<number> => {
  const held = new Map<string, number>()
  for (const { answer, body } of requests) {
    if (answer.kind !== "respond" || answer.status !== 200) continue
    const json = JSON.parse(body.toString())
    if (json.type === "match") held.set(json.id, Number(json.event.args.value))
    else held.delete(json.match_id)
  }
  return [...held.values()].toSorted((a, b) => a - b)
}

describe.concurrent("a webhook with default policies that is down during a ten-block reorg", () => {
  const postgres = postgresServer()
  for (const database of ["SQLite", "PostgreSQL"]) {
    // The retries of one delivery may outlast 20 s, but never 30 s.
    for (const seconds of [20, 30]) {
      it.live(
        `ends up with the canonical chain after ${seconds} s (${database})`,
        () =>
          Effect.gen(function* () {
            const receiver = yield* startReceiver()
            const feed = new ScriptedFeed()
            feed.append(...blocksOf([1, ...tenFrom(100)]))
            const runtime = yield* Layer.build(
              Blockwatcher.layer({
                storage:
                  database === "SQLite"
                    ? layerSqlite({ path: ":memory:" })
                    : layerPostgres({ url: yield* postgres.database }),
                plugins: [scriptedSource(feed), webhook],
                resources: {
                  networks: [{ id: "test", module: "scripted", config: {} }],
                  monitors: [allTransfers(["a"])],
                  sinks: [{ id: "a", module: "webhook", config: { url: receiver.origin } }],
                },
              }),
            )
            yield* waitForCheckpoint(runtime, "test", 11)
            const backAt = Date.now() + seconds * 1_000
            receiver.always(() => respond(Date.now() < backAt ? 503 : 200))
            feed.fork(1, "x", ...blocksOf(tenFrom(200)))
            yield* receiver.waitUntil((requests) => heldAfter(requests).includes(209), (seconds + 60) * 1_000)
            yield* waitForCheckpoint(runtime, "test", 11)
            yield* lettersIn(runtime).replayAll({ network: "test" }, 100)
            assert.deepStrictEqual(heldAfter(receiver.requests), [1, ...tenFrom(200)])
          }),
        { tags: [database] },
      )
    }
  }
})
