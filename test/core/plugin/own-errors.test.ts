import { assert, describe, it } from "@effect/vitest"
import { Data, Effect, Schema } from "effect"
import { SinkPlugin, SourcePlugin } from "../../../core/plugin/index.ts"
import { retryBriefly } from "../../../plugins/shared/json-rpc/api.ts"
import { fast } from "../../support/host-sinks.ts"
import { networkNow, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"

class Away extends Data.TaggedError("Away") {}

const config = Schema.Struct({})

describe("an Effect that fails with its author's tagged error", () => {
  it.live("is named and retried, in a source and in a sink", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      let isAway = true
      let attempts = 0
      const scripted = scriptedSource(feed)
      const source = SourcePlugin.make({
        ...scripted,
        make: (given) =>
          Effect.map(scripted.make(given), ({ start, scan, run: script }) => ({
            start,
            scan,
            run: (run) => (isAway ? Effect.fail(new Away()) : script(run)),
          })),
      })
      const deliver = () => Effect.suspend(() => (++attempts < 2 ? Effect.fail(new Away()) : Effect.void))
      const sink = SinkPlugin.make({ name: "mine", config, make: () => Effect.succeed({ timeoutMs: 1000, deliver }) })
      const runtime = yield* startRuntime({
        plugins: [source, sink],
        resources: {
          networks: [{ id: "test", module: "scripted", config: {} }],
          sinks: [{ id: "mine", module: "mine", config: {}, retry: fast }],
          monitors: [allTransfers(["mine"])],
        },
      })
      yield* waitFor("the network names it", networkNow(runtime, "test"), ({ error }) => /Away/.test(`${error}`))
      isAway = false
      yield* waitUntil("the second attempt is made", () => attempts === 2)
    }),
  )

  it.live("is named when it refuses a config", () =>
    Effect.gen(function* () {
      const sink = SinkPlugin.make({ name: "mine", config, make: () => Effect.fail(new Away()) })
      const { putSink } = resourcesOf(yield* startRuntime({ plugins: [sink] }))
      const { message } = yield* Effect.flip(putSink({ id: "mine", module: "mine", config: {} }))
      assert.include(message, "Away")
    }),
  )

  it.live("is retried as a read of the JSON-RPC kit", () =>
    Effect.gen(function* () {
      let attempts = 0
      const read = Effect.suspend(() => (++attempts < 2 ? Effect.fail(new Away()) : Effect.succeed("read")))
      assert.strictEqual(yield* retryBriefly(read), "read")
    }),
  )
})
