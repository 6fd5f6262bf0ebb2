import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Action, Match } from "../../../../core/index.ts"
import { GraphqlServer } from "../../../../server/index.ts"
import { graphqlData } from "../../../support/graphql.ts"
import { BIN, launchNode, temporaryFolder } from "../../../support/process.ts"
import { transfer } from "../../../support/scripted-network.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { setUpExchange, WEEK_MS } from "./exchange.ts"

const on = Match.of("all", Schema.Unknown)
const retry = { initialBackoffMs: WEEK_MS / 7, maxBackoffMs: WEEK_MS / 7 }
const others = [
  Action.make({ name: "notify", on, run: () => Effect.void }),
  Action.make({ name: "audit", on: Match.of("all", Schema.Struct({ memo: Schema.String })), run: () => Effect.void }),
  Action.make({ name: "mail", on, retry, run: () => Effect.fail(new Error("no mail today")) }),
  Action.make({ name: "settle", on, confirmations: 9, run: () => Effect.void }),
]

describeEachDatabase("a match's deliveries to actions on %s", (database) => {
  it.live("are explained and listed, each with its state and reason", () =>
    Effect.gen(function* () {
      const { start, feed, watching } = yield* setUpExchange(database)
      feed.append([transfer(1)], [transfer(2)])
      const program = watching({ id: "all" })
      const { runtime, actions } = yield* start({ ...program, actions: [...program.actions, ...others] })
      const { deliveries } = yield* waitFor("all have run", actions.list(), (page) => {
        return page.deliveries.filter(({ state, reason }) => state === "succeeded" || reason !== null).length === 8
      })
      const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 })
      const { url } = Context.get(yield* Effect.provide(Layer.build(server), runtime), GraphqlServer)
      const ask = (query: string) => Effect.promise(() => graphqlData(url, query))

      const command = [BIN, "explain", "all", "--block", "2", "--json", "--url", url]
      const { ended, output } = yield* launchNode(command, { cwd: yield* temporaryFolder, env: {} })
      assert.strictEqual(yield* ended, 0, output.stderr)
      const [{ text, matchId }] = JSON.parse(output.stdout)
      const own = deliveries.filter((one) => one.matchId === matchId)
      assert.notInclude(text, "Delivered")
      assert.match(text, /Action "credit" has failed after 1 attempt \(.*the ledger is down/)
      assert.include(text, `\`blockwatcher actions retry ${own[0]!.id}\``)
      assert.include(text, 'Action "notify" has succeeded.')
      assert.match(text, /Action "audit" is parked \(.*memo/)
      assert.match(text, /Action "mail" is waiting after 1 attempt \(.*no mail today/)
      assert.include(text, 'Unconfirmed at "actions/settle"')

      const { explain, listed, failed } = yield* ask(`{
        explain(monitor: "all", block: 2) { deliveries { reason actions { id action state reason } } }
        listed: actionDeliveries(matchId: "${matchId}") { totalCount nodes { id action state reason } }
        failed: actionDeliveries(matchId: "${matchId}", state: FAILED) { totalCount nodes { action } }
      }`)
      const nodes = own.map(({ id, action, state, reason }) => ({ id, action, state: state.toUpperCase(), reason }))
      assert.deepStrictEqual(listed, { totalCount: 4, nodes })
      assert.deepStrictEqual(failed, { totalCount: 1, nodes: [{ action: "credit" }] })
      assert.deepStrictEqual(explain[0].deliveries, [
        { reason: 'action "credit" has failed; action "audit" is parked', actions: nodes },
        { reason: "its block is not confirmed yet", actions: null },
      ])

      const first = yield* actions.list({ matchId, limit: 3 })
      assert.deepStrictEqual(first.deliveries, own.slice(0, 3))
      assert.deepStrictEqual(yield* actions.list({ matchId, after: first.next }), { deliveries: [own[3]!], next: null })
      assert.strictEqual(yield* actions.count({ matchId, action: "mail" }), 1)
      for (const unknown of ["", "other", "\0"]) assert.isEmpty((yield* actions.list({ matchId: unknown })).deliveries)
    }),
  )

  it.live("show a failed revert, also in a process without actions, and are not guessed once they are removed", () =>
    Effect.gen(function* () {
      const { start, feed, ledger, storage, watching } = yield* setUpExchange(database)
      yield* Effect.gen(function* () {
        ledger.isDown = false
        feed.append([transfer(1)], [transfer(2)])
        const { untilStates } = yield* start(watching({ id: "all" }))
        yield* untilStates("match succeeded", "match succeeded")
        ledger.isDown = true
        feed.fork(1, "other", [], [])
        yield* untilStates("match succeeded", "match succeeded", "retracted failed")
      }).pipe(Effect.scoped)
      const { resources } = yield* start({})
      const explain = (block: number) =>
        Effect.map(resources.explain("all", { block }), (all) => all.map(({ text }) => text).join())
      assert.match(yield* explain(2), /has succeeded\. The retraction at action "credit" has failed .*ledger is down/)
      assert.notInclude(yield* explain(2), "delivered")

      const { em } = yield* storage.orm({ entities: [], discovery: { warnWhenNoEntities: false } })
      yield* Effect.promise(() => em.getConnection().execute("delete from blockwatcher_action_deliveries"))
      assert.include(yield* explain(1), "No delivery to an action is stored")
    }),
  )
})
