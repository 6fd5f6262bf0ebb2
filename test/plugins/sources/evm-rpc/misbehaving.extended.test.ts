import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { isSoak } from "../../../support/seed.ts"
import { playMisbehaving } from "./misbehaving.ts"

/** Seeds that found faults once. */
const KEPT = [40, 85]

const from = (first: number, length: number) => Array.from({ length }, (_, i) => first + i)

const { BLOCKWATCHER_TEST_SEED: FIRST, BLOCKWATCHER_TEST_SEEDS: COUNT } = process.env

const seeds =
  (FIRST ?? COUNT) === undefined
    ? [...KEPT, ...from(111, 8)]
    : from(Number(FIRST ?? 111), Number(COUNT ?? (isSoak ? 8 : 1)))

describe.concurrent("three providers of which two at most misbehave, each in its own way", () => {
  for (const seed of seeds)
    it.live(`hand over what is on the chain, and the run keeps up (BLOCKWATCHER_TEST_SEED=${seed})`, () =>
      Effect.gen(function* () {
        const lines: Array<string> = []
        const problems = yield* playMisbehaving(seed, (line) => void lines.push(line))
        assert.deepStrictEqual([...problems], [], lines.join("\n"))
      }),
    )
})
