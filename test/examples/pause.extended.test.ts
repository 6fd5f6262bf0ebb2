import { randomUUID } from "node:crypto"
import { json } from "node:stream/consumers"
import { assert, it, vi } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import type { Address } from "viem"
import { Actions, Blockwatcher, layerSqlite } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { sql } from "../core/storage/backup/databases.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { listen } from "../support/listen.ts"
import { ACTION_RISKS, makeLog } from "../support/payment-risks.ts"
import { databaseFile, networkNow } from "../support/runtime.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

const LIMIT = 10n ** 12n

/** The route `write` of thirdweb's Engine. It queues a transaction, and answers a known key with its first id. */
const startRelayer = Effect.gen(function* () {
  const queue = new Map<unknown, { queueId: string; to: Address; functionName: string; args: Array<unknown> }>()
  const relayer = { queue, requests: 0, losesAnswers: true }
  const url = yield* listen(async (request, response) => {
    const { headers } = request
    const body: any = await json(request).catch(() => null)
    const to = /^\/contract\/1\/(0x\w{40})\/write$/.exec(request.url!)?.[1]
    if (headers.authorization !== "Bearer access-token") return response.writeHead(401).end()
    if (to === undefined || request.method !== "POST") return response.writeHead(404).end()
    if (headers["x-backend-wallet-address"] !== ACCOUNT || !Array.isArray(body?.args))
      return response.writeHead(400).end()
    const key = headers["x-idempotency-key"] ?? randomUUID()
    if (!queue.has(key)) queue.set(key, { ...body, to, queueId: randomUUID() })
    relayer.requests++
    if (relayer.losesAnswers) return response.destroy()
    return response.end(JSON.stringify({ result: { queueId: queue.get(key)!.queueId } }))
  })
  return Object.assign(relayer, { url })
})

it.live("examples/pause.ts pauses once, through lost answers, a long crash, a reorg and more alarms", () =>
  Effect.gen(function* () {
    const [node, relayer, path] = yield* Effect.all([anvil(), startRelayer, databaseFile])
    const chain = new StandardContracts(node)
    const token = yield* Effect.promise(() => chain.token())
    const mint = (value: bigint) => Effect.promise(() => chain.send(token, "mint(address,uint256)", ACCOUNT, value))
    const env = { TOKEN: token, RELAYER_URL: relayer.url, RELAYER_TOKEN: "access-token", RELAYER_WALLET: ACCOUNT }
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
    const { actions, eventStore } = yield* Effect.promise(() => import("../../examples/pause.ts"))
    vi.unstubAllEnvs()
    const config = { chain_id: 31337, urls: [node.url], start: 0, confirmations: 0, poll_interval_ms: 20 }
    const resources = { networks: [{ id: "mainnet", module: "evm-rpc", config }] }

    /** Returns a check of how many pauses are queued once the chain is read and all actions have run. */
    const start = Effect.gen(function* () {
      const storage = layerSqlite({ path })
      const log = makeLog()
      const runtime = yield* Layer.build(
        Blockwatcher.layer({ storage, plugins: [evmRpc], actions, eventStore, resources }),
      ).pipe(log.recorded)
      assert.isEmpty(log.take(ACTION_RISKS))
      const { count } = Context.get(runtime, Actions)
      return Effect.fnUntraced(function* (pauses: number) {
        const head = Number(yield* Effect.promise(() => node.client.getBlockNumber()))
        yield* waitFor("the head", networkNow(runtime, "mainnet"), (now) => now.checkpoint?.cursor.primary === head)
        const counts = Effect.all([count({ state: "succeeded" }), count({})])
        yield* waitFor("the actions have run", counts, ([succeeded, all]) => succeeded === all)
        assert.strictEqual(relayer.queue.size, pauses)
      })
    })

    yield* Effect.scoped(
      Effect.gen(function* () {
        const hasQueued = yield* start
        yield* Effect.andThen(mint(LIMIT), hasQueued(0))
        yield* Effect.andThen(mint(LIMIT + 1n), mint(LIMIT + 2n))
        yield* waitUntil("the request is repeated", () => relayer.requests >= 2)
      }),
    )
    relayer.losesAnswers = false
    // The database looks as after a crash a day ago, which must not keep the breaker from pausing.
    sql(path, "update blockwatcher_signs_of_life set has_stopped = 0, seen_at = seen_at - 86400000")
    const hasQueued = yield* start
    yield* hasQueued(1)

    yield* Effect.promise(() => node.reorg(2))
    yield* Effect.andThen(mint(LIMIT + 1n), hasQueued(1))

    const { to, functionName, args } = [...relayer.queue.values()][0]!
    yield* Effect.promise(() => chain.send(to, functionName.replace("function ", ""), ...args))
    yield* Effect.andThen(mint(LIMIT + 3n), hasQueued(1))

    // This reverts unless the token is paused.
    yield* Effect.promise(() => chain.send(token, "unpause()"))
    yield* hasQueued(1)
    yield* Effect.andThen(mint(LIMIT + 4n), hasQueued(2))
  }),
)
