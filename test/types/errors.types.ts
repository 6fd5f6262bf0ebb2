/* The errors and selectors of hooks that are written with Effect. Only the compiler reads this file. */
import { Data, Effect, Schema, Stream } from "effect"
import { Blockwatcher, layerSqlite } from "blockwatcher"
import { endOf, SinkPlugin, SourcePlugin } from "blockwatcher/plugin"
import { pollNodes, retryBriefly } from "blockwatcher/plugin/json-rpc"

class Away extends Data.TaggedError("Away")<{ readonly status: number }> {}

declare const away: Effect.Effect<never, Away | "gone">
declare const build: Effect.Effect<void, Away>

const named = { name: "mine", config: Schema.Struct({ url: Schema.String }) }
const described = { ...named, selector: Schema.Struct({ least: Schema.Int }), describe: () => ({ problems: [] }) }

// Every hook may fail with its author's own error.
SinkPlugin.make({
  ...named,
  make: () =>
    Effect.as(build, {
      timeoutMs: 1,
      deliver: () => away,
      deliverMany: () => away,
      ready: away,
      check: away,
      reset: () => away,
    }),
})
SourcePlugin.make({
  ...described,
  presets: away,
  recognise: () => away,
  make: (_config) =>
    Effect.as(build, {
      start: away,
      head: away,
      blockAt: () => retryBriefly(away),
      locate: () => away,
      run: () => away,
      scan: () => Stream.fromEffect(away),
      recheck: () => Stream.fromEffect(away),
    }),
})
SourcePlugin.make({
  ...described,
  resumable: false,
  make: async (_config) => ({ start: away, run: (run) => pollNodes({ list: [] }, run, 1, away) }),
})
Blockwatcher.layer({
  storage: layerSqlite({ path: ":memory:" }),
  resources: { sinks: [{ id: "mine", deliver: () => build }] },
})

// If both `make` and its hooks are written with `Effect.fn`, the selector is inferred from a schema that is a constant.
const Selector = Schema.Struct({ least: Schema.Int })
SourcePlugin.make({
  name: "mine",
  config: named.config,
  selector: Selector,
  describe: () => ({ problems: [] }),
  make: Effect.fn("make")(function* ({ url }) {
    yield* Effect.log(url.length)
    return {
      start: Effect.succeed(endOf(0)),
      run: Effect.fn("run")(function* (run) {
        const { interests } = yield* run.interests
        yield* Effect.log(interests[0]!.selector.least.toFixed())
        // @ts-expect-error The selector has no such key.
        yield* Effect.log(interests[0]!.selector.most)
        return yield* away
      }),
      scan: ({ interests }) => Stream.die(interests.interests[0]!.selector.least.toFixed()),
    }
  }),
})
SourcePlugin.make({
  ...described,
  resumable: false,
  make: Effect.fn(function* () {
    yield* build
    return {
      start: Effect.succeed(endOf(0)),
      run: Effect.fn(function* (run) {
        const { interests } = yield* run.interests
        return yield* Effect.die(interests[0]!.selector.least.toFixed())
      }),
    }
  }),
})
