import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Actions, EventStore } from "../../../../core/index.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { startRuntime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { evm, standingAction } from "../../services/moves/service.ts"

const postgres = postgresServer()

it.live("a container without a volume, beside the program's PostgreSQL, reports what its start at the head skips", () =>
  Effect.gen(function* () {
    const [url, { chain, plugin, config, selector, pay }] = [yield* postgres.database, yield* evm()]
    const start = (first: number | "latest") =>
      startRuntime({
        eventStore: Layer.orDie(EventStore.postgres(url, [])),
        plugins: [plugin],
        actions: [standingAction("credit", ["deposits"])],
        resources: {
          networks: [{ id: "eth", module: plugin.name, config: { ...config, start: first } }],
          monitors: [
            { id: "deposits", network: "eth", selector: { ...selector, include: ["payment"] }, sinks: ["actions"] },
          ],
        },
      }).pipe(Effect.tap(releaseNewDatabase), Effect.map(Context.get(Actions)))
    const oldest = pay(1)
    chain.mine(200)
    const newest = pay(2)
    yield* Effect.scoped(
      Effect.flatMap(start(oldest), ({ count }) =>
        waitFor("both are credited", count({ state: "succeeded" }), (all) => all === 2),
      ),
    )
    const skipped = pay(3)
    chain.mine(2)

    const actions = yield* start("latest")
    const [fault] = yield* waitFor("it has a fault", actions.stuck, ({ length }) => length > 0)
    const [, from] = /reconcile --network eth --action credit --from (\d+)`/.exec(fault!.remedy)!
    assert.strictEqual(Number(from), newest - 128)
    assert.isAbove(Number(/at block (\d+)/.exec(fault!.text)![1]), skipped)
    yield* actions.dismiss("credit")
    assert.isEmpty(yield* actions.stuck)
  }),
)
