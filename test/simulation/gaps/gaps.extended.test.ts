import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { ownMetrics } from "../../plugins/sources/evm-rpc/following/head-first/follower.ts"
import { isSoak, seed } from "../../support/seed.ts"
import { play } from "./play.ts"

/** The first is on a node without history, and the second on one with a low rate. Both must skip. */
const FIXED = [5, 6]
const SEEDS = isSoak ? [...FIXED, ...Array.from({ length: 10 }, (_, i) => seed + i)] : FIXED

describe("with limits, sleeps and forks", () => {
  for (const one of SEEDS) {
    it.effect(`the ledger equals the chain (seed ${one})`, () =>
      ownMetrics(Effect.map(play(one, false), (hasSkipped) => assert.isFalse(hasSkipped))),
    )
    it.effect(`with head_first, each event is delivered or lies in a reported gap (seed ${one})`, () =>
      ownMetrics(Effect.map(play(one, true), (hasSkipped) => assert.isTrue(hasSkipped || !FIXED.includes(one)))),
    )
  }
})
