/* What the gateways of providers do in front of their nodes. */
import { text } from "node:stream/consumers"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { faults } from "../../../core/index.ts"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { listen } from "../../support/listen.ts"
import { networkNow } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, NETWORK, scenario } from "./scenario.ts"
import { PAYMENTS } from "./traffic.ts"

/** A gateway that refuses each request unless `admits` accepts its headers. Returns its URL. */
const gateway = (node: string, admits: (headers: NodeJS.Dict<unknown>) => boolean) =>
  listen(async (request, response) => {
    if (!admits(request.headers)) return void response.writeHead(403).end("Forbidden")
    const headers = { "content-type": "application/json" }
    const answer = await fetch(node, { method: "POST", headers, body: await text(request) })
    response.writeHead(200, headers).end(await answer.text())
  })

it.live("a node behind a firewall that wants a User-Agent is read", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 10 })
    pool.config["urls"] = [yield* gateway(pool.nodes[0]!.url, (headers) => headers["user-agent"] === "blockwatcher")]
    yield* pool.caughtUp(yield* pool.start)
  }),
)

describe("a provider that takes its key in a header", () => {
  const setUp = Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 10, config: { headers: { "X-Api-Key": "the-key" } } })
    const { url } = pool.nodes[0]!
    const keysAtOther: Array<unknown> = []
    const own = yield* gateway(url, (headers) => headers["x-api-key"] === "the-key")
    const other = yield* gateway(url, (headers) => keysAtOther.push(headers["x-api-key"]) > 0)
    return { pool, own, other: other.replace("127.0.0.1", "localhost"), keysAtOther }
  })

  it.live("gets it", () =>
    Effect.gen(function* () {
      const { pool, own } = yield* setUp
      pool.config["urls"] = [own]
      yield* pool.caughtUp(yield* pool.start)
    }),
  )

  it.live("is refused beside another host, until credential_hosts says which one gets the key", () =>
    Effect.gen(function* () {
      const { pool, own, other, keysAtOther } = yield* setUp
      pool.config["urls"] = [other, own]
      assert.include(String(yield* Effect.flip(Effect.scoped(pool.start))), "credential_hosts")
      assert.isEmpty(keysAtOther)

      pool.config["credential_hosts"] = ["127.0.0.1"]
      yield* pool.caughtUp(yield* pool.start)
      assert.deepStrictEqual([...new Set(keysAtOther)], [undefined])
    }),
  )
})

/** Answers null to every fifth call for a block or receipts, as a gateway does if one of its machines lacks them. */
const deniesSome = (): NodeFault => {
  let calls = 0
  return {
    name: "denies-some",
    says: "denies some blocks that it has",
    answer: ({ method }, _, given) =>
      /^eth_get(Block|TransactionReceipt)/.test(method) && ++calls % 5 === 0 ? { result: null } : given(),
  }
}

scenario("a gateway denies one in five headers", { fault: deniesSome, lineups: ["alone"] })
scenario("a gateway denies one in five full blocks and receipts", {
  fault: deniesSome,
  traffic: PAYMENTS,
  lineups: ["alone"],
})

it.live("a quota that is used up is reported as one, although its HTTP 402 names it only in details", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 10 })
    const runtime = yield* pool.start
    yield* pool.caughtUp(runtime)
    const error = { code: -32005, message: "Payment Required", details: "You have reached your daily credit limit" }
    const body = JSON.stringify({ jsonrpc: "2.0", id: null, error })
    pool.nodes[0]!.misbehave({
      name: "spent",
      says: "has no quota left",
      respond: () => ({ http: { status: 402, body } }),
    })
    yield* waitFor("the error names the quota", networkNow(runtime, NETWORK), (now) =>
      /credit limit/.test(`${now.error}`),
    )
    const causes = Effect.map(Effect.provideContext(faults, runtime), (all) => all.map(({ cause }) => cause))
    assert.notInclude(yield* waitFor("it is a fault", causes, (all) => all.includes("node_rate_limited")), "node_down")
  }),
)
