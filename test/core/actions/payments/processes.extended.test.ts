import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Actions, Blockwatcher, layerPostgres } from "../../../../core/index.ts"
import { newPool } from "../../../support/pool.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { launchNode, temporaryFolder } from "../../../support/process.ts"
import { ScriptedFeed } from "../../../support/scripted-source.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { actionsOf, eventStore, monitorsOf, WAYS } from "./ledger.ts"
import { payingSource } from "./source.ts"

const postgres = postgresServer()

it.live("two processes that each run a match of one payment apply it once, and revert it once", () =>
  Effect.gen(function* () {
    const [url, cwd, feed] = [yield* postgres.database, yield* temporaryFolder, new ScriptedFeed()]
    const pool = newPool(url)
    yield* Effect.addFinalizer(() => wait(() => pool.end()))
    // This process reads the chain, and leaves the runs to the others.
    const runtime = Blockwatcher.layer({
      storage: layerPostgres({ url }),
      eventStore,
      plugins: [payingSource(feed, "name")],
      actions: actionsOf(pool, async () => {}),
      settings: { actionConcurrency: 0 },
      resources: {
        networks: [{ id: "test", module: "scripted", config: {} }],
        monitors: WAYS.flatMap((name) =>
          monitorsOf(name).map((id) => ({ id, network: "test", selector: { name }, sinks: ["actions"] })),
        ),
      },
    })
    const actions = Context.get(yield* Layer.build(runtime), Actions)
    const launch = launchNode([join(import.meta.dirname, "ledger.ts"), url], { cwd, env: {} })
    const runners = [yield* launch, yield* launch]

    /** Lets the runs commit once both processes have written in every way, and expects each amount once. */
    const race = Effect.fnUntraced(function* (...amounts: ReadonlyArray<string>) {
      for (const { waitUntil, output } of runners)
        yield* waitUntil("it has written", () => WAYS.every((way) => output.stdout.includes(`${way} ${amounts[0]}`)))
      for (const runner of runners) yield* runner.thaw
      const handled = 2 * WAYS.length * amounts.length
      yield* waitFor("all are handled", actions.count({ state: "succeeded" }), (count) => count === handled)
      const { rows } = yield* wait(() => pool.query("select tenant, amount from credits"))
      assert.sameDeepMembers(
        rows,
        WAYS.flatMap((tenant) => amounts.map((amount) => ({ tenant, amount }))),
      )
    })
    feed.append(
      [],
      WAYS.map((name) => ({ name, value: 1n })),
    )
    yield* race("1")
    feed.fork(1, "other", [], [])
    yield* race("-1", "1")
  }),
)
