import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { created } from "../../../../../support/factory.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { monitorOf, Receiver, watch } from "../../sampling/watch.ts"
import { moved, ofChildren } from "./children.ts"

it.live("a backfill that finds a contract from before the network's start asks for factory.start, which helps", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain().mine(1, [created(20), moved(20)]).mine(9)
    const { url } = yield* simulatedNode(chain)
    const receiver = new Receiver()
    const { resources, reached } = yield* watch(receiver, { url, start: 5 }, [monitorOf("pools", ofChildren())])
    const problemsOfBackfill = resources.backfillMonitor("pools", { from: 0, sinks: ["mine"] }).pipe(
      Effect.andThen(waitFor("it is done", Effect.orDie(resources.backfills), ([job]) => job?.state === "DONE")),
      Effect.map(([job]) => job!.problems.join()),
    )
    yield* reached(chain.mine(1, [moved(20)]).head.number)
    assert.match(yield* problemsOfBackfill, /in block 1, .* set factory\.start/)

    yield* resources.putMonitor(monitorOf("pools", ofChildren({ start: 1 })))
    assert.isEmpty(yield* problemsOfBackfill)
    chain.mine(1, [moved(20)])
    yield* waitUntil("all arrive", () => receiver.held.size === 3)
  }),
)
