import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeHarness } from "../../core/cluster/harness.ts"
import { type Postgres, postgres } from "../../support/postgres.ts"
import { choices, isSoak, seed } from "../../system/seed.ts"
import { KINDS, playRounds } from "./rounds.ts"

/** Leases run on the database's clock, so a soak run plays its 200 rounds in several clusters at once. */
const SIZE = isSoak ? { clusters: 4, rounds: 50, longOutages: 0.25 } : { clusters: 1, rounds: 8, longOutages: 0 }

const simulate = Effect.fnUntraced(function* (server: Postgres, stream: number) {
  const harness = yield* makeHarness(server, 4)
  const random = choices(stream)
  const kinds = Array.from({ length: SIZE.rounds }, (_, i) => ({ kind: KINDS[i % KINDS.length]!, at: random.next() }))
    .toSorted((a, b) => a.at - b.at)
    .map(({ kind }) => kind)
  yield* Effect.annotateLogs(playRounds(harness, random, kinds, SIZE.longOutages), { cluster: stream })
  assert.deepStrictEqual(harness.violations, [])
}, Effect.scoped)

it.live(
  `a cluster delivers the chain from one owner at a time through joins, leaves, kills, freezes and cuts (seed ${seed})`,
  () =>
    Effect.flatMap(postgres, (server) =>
      Effect.all(
        Array.from({ length: SIZE.clusters }, (_, stream) => simulate(server, stream)),
        { concurrency: "unbounded" },
      ),
    ),
  600_000,
)
