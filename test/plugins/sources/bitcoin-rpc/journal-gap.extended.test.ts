import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { endOf } from "../../../../core/plugin/index.ts"
import { fastClock } from "../../../simulation/clock.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { paying, watch } from "./support.ts"

it.live("a fork of Bitcoin beyond the journal is a fault until a rewind", () =>
  Effect.gen(function* () {
    const shared = extended(undefined, paying(1))
    const node = yield* startBitcoinNode(extended(shared, paying(2), [], [], [], [], paying(3)))
    const started = watch([node], { network: { journalDepth: 2 }, config: { poll_interval_ms: 200 } })
    const { holds, reaches, faults, resources, storage } = yield* Effect.provideService(
      started,
      Clock.Clock,
      fastClock(10),
    )
    const gaps = Effect.map(faults, (all) => all.filter(({ cause }) => cause === "journal_gap"))
    yield* holds(1, 2, 3)
    yield* waitFor("the old anchors are pruned", storage.anchors("btc", 4, 1), ({ length }) => length === 0)
    node.state.chain = extended(shared, paying(20), [], [], [], [], [], paying(30))
    yield* reaches(8)
    assert.lengthOf(yield* gaps, 1)
    yield* resources.rewindNetwork("btc", endOf(1))
    yield* holds(1, 20, 30)
    assert.isEmpty(yield* gaps)
  }),
)
