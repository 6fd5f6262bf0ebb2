/* A source that is no chain, and whose positions are milliseconds, far above 2^31. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { endOf, type InterestSet, SourcePlugin, startOf } from "../../../core/plugin/index.ts"
import { textOf } from "../../core/flow/message/rendering.ts"
import { commandsIn, faultsIn, runPrinted, serveRuntime } from "../../support/advice.ts"
import { graphqlData } from "../../support/graphql.ts"
import { waitForEnd } from "../../support/network.ts"
import { startRuntime } from "../../support/runtime.ts"

const [FIRST, LAST] = [1_700_000_000_000, 1_800_000_000_000]

/** It has a reading at each end of its range. The values are read from `levels` each time. */
const gauges = (levels: ReadonlyArray<number>) => {
  const batchOf = (from: number, to: number, { interests, version }: InterestSet<unknown>) => ({
    upTo: endOf(to),
    resume: [],
    interests: version,
    events: [FIRST, LAST]
      .map((primary, i) => ({
        cursor: { primary, secondary: 0 },
        index: 0,
        time: primary,
        interests: interests.map(({ id }) => id),
        fields: () => ({ cm: levels[i]! }),
      }))
      .filter(({ time }) => from <= time && time <= to),
  })
  return SourcePlugin.make({
    name: "gauges",
    config: Schema.Struct({}),
    selector: Schema.Struct({}),
    describe: () => ({ fields: { kind: "record", fields: { cm: { kind: "number" } } }, identity: [] }),
    make: async (_config) => ({
      start: Effect.succeed(startOf(FIRST)),
      head: Effect.succeed({ latest: LAST, confirmed: LAST }),
      run: Effect.fnUntraced(function* (run) {
        yield* run.head(endOf(LAST))
        yield* run.emit(batchOf(FIRST, LAST, yield* run.interests))
        return yield* Effect.never
      }),
      scan: ({ from, to, interests }) => Stream.succeed(batchOf(from, to, interests)),
    }),
  })
}

describe("a stream with positions above 2^31", () => {
  it.live("is repaired by its fault's command, and no text calls a position a block", () =>
    Effect.gen(function* () {
      const levels = [2.5, 3.5]
      const runtime = yield* startRuntime({
        plugins: [gauges(levels)],
        resources: {
          networks: [{ id: "test", module: "gauges", config: {} }],
          monitors: [{ id: "all", network: "test", selector: {}, sinks: [] }],
        },
      })
      yield* waitForEnd(runtime, LAST)
      const url = yield* serveRuntime(runtime)
      const { text, remedy } = (yield* faultsIn(runtime))[0]!
      levels.splice(0, 2, 2, 3)
      const commands = [commandsIn(remedy)[0]!, `blockwatcher backtest all --from ${FIRST} --to ${LAST}`]
      const [recheck, backtest] = yield* Effect.forEach(commands, (command) => runPrinted(url, command))
      assert.deepStrictEqual(recheck, {
        code: 0,
        output: `positions ${FIRST} to ${LAST}: ${LAST - FIRST + 1} checked, 2 missed matches found and queued for delivery\n`,
      })
      assert.include(backtest!.output, `all: positions ${FIRST} to ${LAST}`)
      assert.notMatch([text, remedy, backtest!.output].join(), /\bblocks?\b/i)
      assert.isEmpty(yield* faultsIn(runtime))

      const query = `mutation ($last: Int, $from: BigInt) {
        some: recheckNetwork(id: "test", last: $last) { checked }
        all: recheckNetwork(id: "test", from: $from) { checked checkedCount }
      }`
      assert.deepStrictEqual(yield* Effect.promise(() => graphqlData(url, query, { last: 5, from: `${FIRST}` })), {
        some: { checked: 5 },
        all: { checked: 2 ** 31 - 1, checkedCount: `${LAST - FIRST + 1}` },
      })
    }),
  )

  it("words a retraction as a correction, unless the source is a chain", () => {
    const source = gauges([])
    const retraction = (event: {}, over = {}) => textOf(event, { source: { ...source, ...over }, retracted: true })
    assert.strictEqual(retraction({ cm: 1 }), "Removed by a correction: A match with cm 1")
    assert.match(retraction({ block: 1 }, { isChain: false }), /^Removed by a correction/)
    assert.match(retraction({ block: 1 }), /^Removed by a reorg/)
    assert.match(retraction({ cm: 1 }, { isChain: true }), /^Removed by a reorg/)
  })
})
