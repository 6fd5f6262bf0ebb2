import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../core/model/cursor.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { anvil, type Anvil } from "../../support/anvil.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { BIN, launchNode, startServe } from "../../support/process.ts"
import { networkNow, resourcesOf, type Runtime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, NETWORK, type NodePool } from "./scenario.ts"
import { PAYMENTS, TOKEN } from "./traffic.ts"

const genesis = (timestamp: number) => ["--timestamp", `${timestamp}`]

/** anvil at block 9, and a network that starts there. */
const setUp = Effect.fnUntraced(function* (confirmations = 0) {
  const node = yield* anvil(genesis(1000))
  yield* Effect.promise(() => node.mine(9))
  const config = { chain_id: 31_337, urls: [node.url], start: "latest", poll_interval_ms: 50, confirmations }
  return { node, pool: yield* makeNodePool(0, { config, traffic: PAYMENTS, blocks: 0 }) }
})

const pay = (node: Anvil, value: bigint) =>
  Effect.promise(() => node.send([{ to: addressOf(TOKEN) as `0x${string}`, value }]))

const holds = (pool: NodePool, value: number) =>
  waitFor(
    `the webhook holds only the payment of ${value}`,
    Effect.sync(pool.held),
    (held) => held.length === 1 && held[0]!.endsWith(` ${value}`),
  )

const errorOf = (runtime: Runtime, text: RegExp) =>
  waitFor(`the error matches ${text}`, networkNow(runtime, NETWORK), ({ error }) => text.test(error ?? ""))

describe("an idle anvil", () => {
  it.live("shows the missing confirmations, as an error once it stands still", () =>
    Effect.gen(function* () {
      const { node, pool } = yield* setUp(12)
      pool.config["poll_interval_ms"] = 250
      const runtime = yield* pool.start
      const view = networkNow(runtime, NETWORK)
      const waiting = yield* waitFor("it waits", view, ({ waitingFor }) => waitingFor !== null)
      assert.include(waiting.waitingFor, "block 9 has 0 of 12 confirmations")
      assert.isNull(waiting.error)
      yield* pay(node, 1n)
      yield* errorOf(runtime, /stands still at block 10: block 9 has 1 of 12 .* set confirmations to 0/)
      yield* Effect.promise(() => node.mine(12))
      yield* holds(pool, 1)
      yield* waitFor("the error ends", view, ({ error }) => error === null)
    }),
  )
})

describe("an anvil that restarts with an empty chain", () => {
  it.live("with another genesis, while the network is down: a plain rewind to 0 replaces the matches", () =>
    Effect.gen(function* () {
      const { node, pool } = yield* setUp()
      yield* Effect.scoped(
        Effect.gen(function* () {
          const runtime = yield* pool.start
          yield* waitForCheckpoint(runtime, NETWORK, 9)
          yield* pay(node, 1n)
          yield* holds(pool, 1)
          const refusal = yield* Effect.flip(resourcesOf(runtime).rewindNetwork(NETWORK, endOf(0)))
          assert.include(refusal.message, "--to 0 --move-start")
        }),
      )
      const restarted = yield* anvil(genesis(2000))
      pool.config["urls"] = [restarted.url]
      yield* pay(restarted, 2n)
      const runtime = yield* pool.start
      yield* errorOf(runtime, /is at block 1; .*rewindNetwork/)
      assert.lengthOf(pool.receiver.requests, 1)
      yield* resourcesOf(runtime).rewindNetwork(NETWORK, endOf(0))
      yield* holds(pool, 2)
      assert.deepInclude(yield* networkNow(runtime, NETWORK), { error: null, warning: null })
    }),
  )

  it.live("with the same genesis, under a running server: the commands in the error work as they stand", () =>
    Effect.gen(function* () {
      const { node, pool } = yield* setUp()
      const { url } = yield* startServe({ DATABASE_URL: "memory:" })
      const ask = (query: string, variables = {}) =>
        Effect.promise(async () => {
          const headers = { "content-type": "application/json" }
          const response = await fetch(url, { method: "POST", headers, body: JSON.stringify({ query, variables }) })
          const { data, errors }: any = await response.json()
          assert.deepStrictEqual(errors, undefined)
          return data
        })
      const cli = Effect.fnUntraced(function* (command: string) {
        const env = { BLOCKWATCHER_PORT: new URL(url).port }
        const child = yield* launchNode([BIN, ...command.split(" ").slice(1)], { cwd: import.meta.dirname, env })
        assert.strictEqual(yield* child.ended, 0, child.output.stderr)
        return child.output.stdout
      })
      yield* ask(
        `mutation ($sink: JSON!, $network: JSON!, $selector: JSON!) {
          putSink(input: { id: "hook", module: "webhook", config: $sink }) { id }
          putNetwork(input: { id: "net", module: "evm-rpc", config: $network }) { id }
          putMonitor(input: { id: "all", network: "net", selector: $selector, sinks: ["hook"] }) { id }
        }`,
        { sink: { url: pool.receiver.origin }, network: pool.config, selector: PAYMENTS.selector },
      )
      const view = Effect.map(ask(`{ network(id: "net") { state error } }`), ({ network }) => network)
      yield* waitFor("it runs", view, ({ state }) => state === "RUNNING")
      yield* pay(node, 1n)
      yield* holds(pool, 1)

      yield* Effect.promise(() => node.stop())
      yield* pay(yield* anvil([...genesis(1000), "--port", new URL(node.url).port]), 2n)
      const { error } = yield* waitFor("the remedy is named", view, (network) => /rewind/.test(network.error))
      const [, command, , mutation] = error.split("`")
      yield* cli(command)
      yield* holds(pool, 2)
      assert.include(yield* cli("blockwatcher recheck --network net --last 5"), "blocks 1 to 1: 1 checked, 0 missed")
      yield* ask(mutation)
      yield* waitFor(
        "the payment is retracted and delivered again",
        Effect.sync(() => pool.receiver.requests.length),
        (requests) => requests === 5,
      )
    }),
  )
})
