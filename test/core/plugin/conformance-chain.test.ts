import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import {
  endOf,
  type Source,
  type SourcePlugin,
  sourceConformance,
  SourceUnavailable,
} from "../../../core/plugin/index.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

const PAID = [{ name: "paid", value: 1n }]
const GAP = 3

type Change = (source: Source<unknown>) => Partial<Source<unknown>>

/** The reasons of the checks that fail for a chain whose third primary has no block. */
const failures = Effect.fnUntraced(function* (name: RegExp, change: Change = () => ({})) {
  const feed = new ScriptedFeed()
  feed.append(PAID, PAID, [], PAID, PAID)
  const scripted: SourcePlugin = scriptedSource(feed)
  const batch = feed.batch.bind(feed)
  feed.batch = (...range) => {
    const read = batch(...range)
    return { ...read, resume: read.resume.filter(({ primary }) => primary !== GAP) }
  }
  const blockAt = (primary: number) => {
    const block = primary === GAP ? GAP - 1 : primary
    return Effect.succeed({ primary, hash: feed.anchor(block).hash, time: block * 1000 })
  }
  const checks = sourceConformance({
    plugin: {
      ...scripted,
      blockTimes: true,
      make: (config) =>
        Effect.map(scripted.make(config), (source) => ({ ...source, blockAt, ...change({ ...source, blockAt }) })),
    },
    config: {},
    refusedConfigs: [],
    selectors: [{ name: "paid" }],
    refusedSelectors: [],
    range: { from: 1, to: 5 },
    grow: Effect.sync(() => {
      const from = feed.blocks.length + 1
      feed.append(PAID, PAID, PAID)
      return { from, to: from + 2, fork: Effect.sync(() => feed.fork(from, `f${from}`, [], PAID, PAID)) }
    }),
  }).filter((check) => name.test(check.name))
  assert.isNotEmpty(checks)
  const results = yield* Effect.forEach(checks, ({ effect }) => Effect.result(effect))
  return results.filter(Result.isFailure).map(({ failure }) => failure.reason)
})

const noBlock = new SourceUnavailable({ reason: "no such block" })

describe("sourceConformance on a chain", () => {
  it.live("passes a source with gaps and forks", () =>
    Effect.map(failures(/./), (found) => assert.deepStrictEqual(found, [])),
  )

  const faults: ReadonlyArray<readonly [string, RegExp, Change, RegExp]> = [
    [
      "a scan that steps over the block after a gap",
      /without a block/,
      ({ scan }) => ({ scan: (range) => scan(range.from === GAP + 1 ? { ...range, from: GAP + 2 } : range) }),
      /cut at 3 differ/,
    ],
    [
      "no time for a gap",
      /time/,
      ({ blockAt }) => ({ blockAt: (primary) => (primary === GAP ? Effect.fail(noBlock) : blockAt!(primary)) }),
      /no such block/,
    ],
    [
      "another primary for a gap",
      /time/,
      ({ blockAt }) => ({ blockAt: (primary) => blockAt!(primary === GAP ? GAP - 1 : primary) }),
      /answers with the primary 2/,
    ],
    [
      "a time that goes back",
      /time/,
      ({ blockAt }) => ({
        blockAt: (primary) => Effect.map(blockAt!(primary), (at) => ({ ...at, time: primary === 4 ? 0 : at.time })),
      }),
      /time of 4 is before/,
    ],
    [
      "stored hashes that are not verified",
      /stopped/,
      ({ run }) => ({ run: (given) => run({ ...given, resume: { ...given.resume, anchors: [] } }) }),
      /on top of orphaned primaries/,
    ],
    [
      "a fork that is reported too late",
      /while it runs/,
      ({ run }) => ({
        run: (given) =>
          Effect.map(run(given), (outcome) =>
            outcome._tag === "Invalidated" ? { ...outcome, from: endOf(outcome.from.primary + 1) } : outcome,
          ),
      }),
      /is reported at/,
    ],
  ]
  for (const [fault, check, change, reason] of faults)
    it.live(`finds ${fault}`, () => Effect.map(failures(check, change), (found) => assert.match(found.join(), reason)))
})
