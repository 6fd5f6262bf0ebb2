import { assert, it } from "@effect/vitest"
import { Effect, Logger, Redacted, Schema } from "effect"
import { Action, EventType, Provider } from "../../core/index.ts"
import { ONCE, setUpExchange } from "../core/actions/failures/exchange.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { BIN, launchNode, temporaryFolder } from "../support/process.ts"
import { transfer } from "../support/scripted-network.ts"
import { describeEachDatabase } from "../support/suites/databases.ts"
import { waitFor } from "../support/wait.ts"
import { type Answer, bearer, serveScopes, transports } from "./access/support.ts"

const Refund = Schema.Struct({ invoice: Schema.String, amount: Schema.BigInt, pin: Schema.Redacted(Schema.String) })
const Refunded = EventType.make({ name: "refunded", version: 1, schema: Refund })
const send = Provider.operation({
  name: "bank.refund",
  repeat: "never",
  input: Schema.String,
  output: Schema.Struct({ receipt: Schema.String, fee: Schema.BigInt }),
  refusal: Schema.Never,
  call: () => Effect.fail(new Error("no answer")),
})
const refund = Action.make({
  name: "refund",
  on: Refunded,
  calls: { send },
  retry: ONCE,
  run: ({ event, calls }) => calls.send(event.payload.invoice),
})

const splitInto = <A>(share: Schema.Codec<A>) =>
  EventType.make({ name: "split", version: 1, schema: Schema.Struct({ shares: Schema.Record(Schema.String, share) }) })
const share = Action.make({ name: "share", on: splitInto(Schema.Boolean), run: () => Effect.void })

/** The second has what clears a terminal, reverses its text and begins a line. */
const INVOICES = ["private-1", "private-2\u001b[2J\u009b2J\u202e\n<b>"]
const PAYLOADS = INVOICES.map((invoice) => ({ invoice, amount: `${2n ** 80n}`, pin: "***" }))
const FIELDS = "id reason resultSchema event { payload }"
const NEWEST = `query ($after: String) {
  actions { elsewhere eventTypes counts { deliveries } }
  page: actionDeliveries(newestFirst: true, first: 1, after: $after) { nodes { id } pageInfo { endCursor } }
}`

describeEachDatabase("the subject of a delivery on %s", (database) => {
  const parkRefunds = Effect.gen(function* () {
    const program = yield* (yield* setUpExchange(database)).start({ actions: [refund, share] })
    for (const invoice of INVOICES)
      yield* program.actions.emit(Refunded, { invoice, amount: 2n ** 80n, pin: Redacted.make("1234") })
    yield* program.untilStates("refund parked", "refund parked")
    return { ...program, url: yield* Effect.provideContext(serveScopes, program.runtime) }
  })

  it.live("is shown to admins, with the shape of the result, and stays text in a terminal", () =>
    Effect.gen(function* () {
      const { actions, url } = yield* parkRefunds
      const { deliveries } = yield* actions.list()
      assert.deepStrictEqual(
        deliveries.map(({ payload }) => payload),
        PAYLOADS,
      )
      const { id, reason, resultSchema } = yield* actions.get("runtime:1")
      assert.containSubset(resultSchema, { required: ["receipt", "fee"], properties: { fee: { type: "string" } } })
      const query = `{ actionDelivery(id: "${id}") { ${FIELDS} } }`
      assert.deepStrictEqual(yield* Effect.promise(() => graphqlData(url, query, {}, bearer("admin-token"))), {
        actionDelivery: { id, reason, resultSchema, event: { payload: PAYLOADS[0] } },
      })

      const newest = (after: string | null) =>
        Effect.promise(() => graphqlData(url, NEWEST, { after }, bearer("read-token")))
      const first = yield* newest(null)
      const second = yield* newest(first.page.pageInfo.endCursor)
      assert.deepStrictEqual([...first.page.nodes, ...second.page.nodes], [{ id: "runtime:2" }, { id }])
      assert.deepStrictEqual(first.actions[0], {
        elsewhere: false,
        eventTypes: ["refunded"],
        counts: [{ deliveries: 2 }],
      })

      const list = Effect.fnUntraced(function* (token: string, ...flags: ReadonlyArray<string>) {
        const options = { cwd: yield* temporaryFolder, env: { BLOCKWATCHER_API_TOKEN: token } }
        const { ended, output } = yield* launchNode([BIN, "actions", "list", "--url", url, ...flags], options)
        assert.strictEqual(yield* ended, 0, output.stderr)
        assert.notMatch(output.stdout.replaceAll("\n", ""), /[\p{Cc}\p{Cf}]/u)
        return output.stdout
      })
      const text = yield* list("admin-token")
      assert.deepStrictEqual(
        Array.from(text.matchAll(/^ +payload +(.*)$/gm), ([, json]) => JSON.parse(json!)),
        PAYLOADS,
      )
      assert.match(text, /result schema .*"receipt"/)
      assert.deepStrictEqual(JSON.parse(yield* list("admin-token", "--json")).deliveries[1].event.payload, PAYLOADS[1])
      assert.notMatch(yield* list("operate-token"), /private|receipt/)

      const resolved = yield* actions.resolve(id, { done: true, result: { receipt: "7", fee: "1" } })
      assert.deepInclude(resolved, { payload: PAYLOADS[0]!, resultSchema: null })
    }),
  )

  it.live("reaches no lower scope, fault, audit entry or log, even if it does not decode", () => {
    const seen: Array<unknown> = []
    return Effect.gen(function* () {
      const { actions, url, untilStates } = yield* parkRefunds
      yield* actions.emit(splitInto(Schema.String), { shares: { "private@example.com": "private" } })
      const untilParked = untilStates("refund parked", "refund parked", "share parked")
      yield* untilParked
      assert.match((yield* actions.get("runtime:3")).reason!, /^payload\.shares\.\*/)
      const keep = ({ data, errors = [] }: Answer) => {
        assert.deepStrictEqual(errors, [])
        seen.push(data)
      }
      const ask = (token: string, query: string) =>
        Effect.promise(() => graphql(url, query, {}, bearer(token)).then(keep))

      const list = {
        query: `{ actionDeliveries { nodes { ${FIELDS} } } actionDelivery(id: "runtime:1") { ${FIELDS} } }`,
      }
      for (const transport of Object.values(transports)) {
        assert.include(
          JSON.stringify(yield* Effect.promise<Answer>(() => transport(url, "admin-token", list))),
          "private@",
        )
        for (const token of ["read-token", "operate-token"])
          keep(yield* Effect.promise<Answer>(() => transport(url, token, list)))
      }

      const changes = { query: `subscription { actionDeliveryChanges { delivery { ${FIELDS} } } }` }
      const heard = new Map<string, Answer>()
      for (const scope of ["admin", "operate"])
        void transports.webSocket(url, `${scope}-token`, changes).then((answer) => heard.set(scope, answer))
      const retry = ask("operate-token", `mutation { retryActionDelivery(id: "runtime:3") { ${FIELDS} } }`)
      yield* waitFor("both have heard of a retry", Effect.andThen(untilParked, retry), () => heard.size === 2)
      assert.include(JSON.stringify(heard.get("admin")), "private@")
      keep(heard.get("operate")!)

      const result = `{ receipt: "private", fee: "1" }`
      yield* ask(
        "admin-token",
        `mutation { resolveActionDelivery(id: "runtime:1", done: true, result: ${result}) { id } }`,
      )
      yield* ask(
        "admin-token",
        "{ faults { text remedy } auditLog { nodes { operation arguments before after error } } }",
      )
      for (const part of ["resolveActionDelivery", "--state parked", "level="])
        assert.include(JSON.stringify(seen), part)
      assert.notMatch(JSON.stringify(seen), /private|receipt/)
    }).pipe(Effect.provide(Logger.layer([Logger.map(Logger.formatLogFmt, (line) => void seen.push(line))])))
  })

  it.live("reaches no lower scope through the reason of a failure", () =>
    Effect.gen(function* () {
      const decline = Action.make({
        name: "decline",
        on: Refunded,
        retry: { maxAttempts: 1_000_000, initialBackoffMs: 5, maxBackoffMs: 100 },
        run: ({ event }) => Effect.fail(new Error(`cannot refund ${event.payload.invoice}`)),
      })
      const { actions, runtime } = yield* (yield* setUpExchange(database)).start({ actions: [decline] })
      const url = yield* Effect.provideContext(serveScopes, runtime)
      yield* actions.emit(Refunded, { invoice: "private-1", amount: 1n, pin: Redacted.make("1234") })
      const query = `{ actionDelivery(id: "runtime:1") { reason } faults { code text remedy } }`
      const shownTo = (scope: string) =>
        Effect.promise(() => graphqlData(url, query, {}, bearer(`${scope}-token`)).then(JSON.stringify))
      const forAdmin = yield* waitFor("there is a fault", shownTo("admin"), (text) => text.includes("action_failing"))
      assert.include(forAdmin, "cannot refund private-1")
      for (const scope of ["read", "operate"]) assert.notInclude(yield* shownTo(scope), "private")
    }),
  )

  it.live("is masked if it is a secret as a whole", () =>
    Effect.gen(function* () {
      const on = EventType.make({ name: "pin", version: 1, schema: Schema.Redacted(Schema.String) })
      const { start } = yield* setUpExchange(database)
      const { actions } = yield* start({ actions: [Action.make({ name: "tell", on, run: () => Effect.void })] })
      yield* actions.emit(on, Redacted.make("1234"))
      assert.strictEqual((yield* actions.get("runtime:1")).payload, "***")
    }),
  )

  it.live("is the event of its match", () =>
    Effect.gen(function* () {
      const { start, feed, watching } = yield* setUpExchange(database)
      feed.append([transfer(4711)])
      const { actions, untilStates } = yield* start(watching({ id: "all" }))
      yield* untilStates("match failed")
      assert.nestedPropertyVal(yield* actions.get("runtime:1"), "payload.args.value", "4711")
    }),
  )
})
