import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { playWebhooks } from "./restore/webhooks.ts"

/*
 * Sends real webhooks to `receive`, through proxies that lose requests and answers, and later repeat all requests in any
 * order. Each seed plays forks and a rewind, restores a backup that has a backlog, and plays them again. The receivers
 * must equal the oracle after each round, and may never apply a match that they hold or revert one that they lack.
 */

it.live.each([1, 2, 3, 4, 5, 6])(
  "receive ends equal to the chain, with repeats, late requests, digests, forks and a restore (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      for (const { violations, resets } of yield* playWebhooks(seed)) {
        assert.deepStrictEqual(violations, [])
        assert.isAtLeast(resets, 1 + (seed % 2))
      }
    }),
  300_000,
)
