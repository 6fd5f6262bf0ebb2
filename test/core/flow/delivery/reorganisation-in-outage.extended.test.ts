import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, References } from "effect"
import { Transient } from "../../../../core/index.ts"
import { defaultRetry } from "../../../../core/model/policy.ts"
import { lettersIn } from "../../../support/dead-letters.ts"
import { listener } from "../../../support/host-sinks.ts"
import { startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { tick } from "../../../support/test-clock.ts"
import { waitUntil } from "../../../support/wait.ts"
import { isSoak } from "../../../support/seed.ts"

/** More than the four retractions that get attempts while a sink is down. */
const DEPTH = isSoak ? 10 : 5

const valuesFrom = (first: number) => Array.from({ length: DEPTH }, (_, i) => first + i)
const blocksOf = (values: ReadonlyArray<number>) => values.map((value) => [transfer(value)])
const orphaned = valuesFrom(100)
const replacements = valuesFrom(200)
const canonical = [1, ...replacements].map(String)

/** A sink with default retries whose outage begins at its nth request. */
const sinkDownAt = (nth: number, seconds: number, buffer: "MEMORY" | "DURABLE") => {
  const outage = { requests: 0, until: 0 }
  const before = Effect.fnUntraced(function* () {
    const now = yield* Clock.currentTimeMillis
    if (++outage.requests === nth) outage.until = now + seconds * 1_000
    if (now < outage.until) yield* new Transient({ reason: "down" })
  })
  const id = `down-at-${nth}`
  return { id, outage, ...listener(id, { buffer, retry: defaultRetry, before }) }
}

describe.each(["DURABLE", "MEMORY"] as const)("a %s sink that goes down at any point of a reorg", (buffer) => {
  for (const seconds of [1, 20, 300]) {
    it.effect(`holds no orphaned match and loses no match a minute after an outage of ${seconds} s`, () =>
      Effect.gen(function* () {
        // From the last match of the old fork to the last replacement. Each has its own network, so none waits for another.
        const sinks = Array.from({ length: 2 * DEPTH + 1 }, (_, i) => sinkDownAt(1 + DEPTH + i, seconds, buffer))
        const feed = new ScriptedFeed()
        feed.append(...blocksOf([1, ...orphaned]))
        const runtime = yield* startRuntime({
          plugins: [scriptedSource(feed)],
          resources: {
            networks: sinks.map(({ id }) => ({ id, module: "scripted", config: {} })),
            monitors: sinks.map(({ id }) => allTransfers([id], { id, network: id })),
            sinks: sinks.map(({ sink }) => sink),
          },
        })
        yield* waitUntil("the old fork is sent", () => sinks.every(({ outage }) => outage.requests > DEPTH))
        feed.fork(1, "x", ...blocksOf(replacements))
        yield* waitUntil("every sink is down", () => sinks.every(({ outage }) => outage.until > 0))
        for (let second = 0; second < seconds + 60; second++) yield* tick

        for (const { id, standing, words } of sinks) {
          assert.includeMembers(canonical, standing(), id)
          if (buffer === "MEMORY") yield* lettersIn(runtime).replayAll({ network: id }, 100)
          assert.deepStrictEqual(standing(), canonical, id)
          const lastRetraction = words().findLastIndex((word) => word.startsWith("-"))
          assert.strictEqual(words().length - 1 - lastRetraction, DEPTH, `${id}: ${words().join(" ")}`)
        }
      }).pipe(Effect.provideService(References.MinimumLogLevel, "None")),
    )
  }
})
