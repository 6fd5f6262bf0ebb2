import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse, print, separateOperations } from "graphql"
import { EXAMPLES } from "../../../server/http/graphiql-examples.ts"
import { graphql, graphqlData } from "../../support/graphql.ts"
import { BIN, launchNode, newUser, startServe, temporaryFolder } from "../../support/process.ts"
import { waitFor } from "../../support/wait.ts"

const STEPS = separateOperations(parse(EXAMPLES.find((tab) => tab.includes("mutation Throttle"))!))

const RESOURCES = '{ networks { id } sinks { id } searchMonitors(text: "throttle") { totalCount } }'

it.live(
  "the demo needs no token, shows a gate and an action, and has no fault but the dead letters that GraphiQL's tab makes and replays",
  () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const { output, waitUntil } = yield* launchNode([BIN, "devnet"], {
        cwd,
        env: { ...newUser(cwd), BLOCKWATCHER_PORT: "0" },
      })
      yield* waitUntil("it is up", () => output.stdout.includes("to stop"))
      const url = /open (http\S+)/.exec(output.stdout)![1]!
      const ask = (query: string) => Effect.promise(() => graphqlData(url, query))
      const step = (name: string) => ask(print(STEPS[name]!))
      const faults = Effect.map(ask("{ faults { text } }"), (data) => data.faults as ReadonlyArray<unknown>)
      const isDelivered = (matchId: string) =>
        new RegExp(`^${matchId.slice(0, 6)} #\\d+ throttle-demo`, "m").test(output.stdout)
      const before = yield* ask(RESOURCES)

      for (let round = 0; round < 2; round++) {
        assert.deepStrictEqual(yield* faults, [])
        yield* step("Throttle")
        const listed = yield* waitFor(
          "a dead letter is a fault",
          step("DeadLetters"),
          (data) => data.deadLetters.nodes.length > 0 && data.faults.length > 0,
        )
        assert.lengthOf(listed.faults, 1)
        assert.include(listed.faults[0].remedy, "replay")
        const [{ matchId, reason }] = listed.deadLetters.nodes
        assert.include(reason, "throttled")
        assert.isFalse(isDelivered(matchId))

        assert.include((yield* step("Replay")).replayDeadLetters, { failed: 0, skipped: 0 })
        yield* waitUntil("the sink prints the dead letter", () => isDelivered(matchId))
        yield* waitFor("the fault ends", faults, (all) => all.length === 0)

        yield* step("CleanUp")
        assert.deepStrictEqual(yield* ask(RESOURCES), before)
      }

      yield* waitUntil("the gate passes a total", () => /^\[info\] Heavy sender: .*DEVD/m.test(output.stdout))
      yield* waitUntil("the action credits a deposit", () => /^The ledger credits \d+ DEVD/m.test(output.stdout))
      assert.deepStrictEqual(yield* faults, [])
    }),
)

it.live("another server refuses each step of that tab, and stores nothing", () =>
  Effect.gen(function* () {
    const { url } = yield* startServe({}, { cwd: yield* temporaryFolder })
    yield* Effect.promise(async () => {
      const before = await graphqlData(url, RESOURCES)
      for (const [name, step] of Object.entries(STEPS)) {
        const { errors } = await graphql(url, print(step))
        assert.include(errors?.[0]?.message, name === "Throttle" ? "BLOCKWATCHER_DEVNET_URL" : "throttle-demo")
        assert.deepStrictEqual(await graphqlData(url, RESOURCES), before)
      }
    })
  }),
)
