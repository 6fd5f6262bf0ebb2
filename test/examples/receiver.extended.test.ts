import { text } from "node:stream/consumers"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher, layerSqlite } from "../../core/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { addressOf, TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import {
  type GuideReceiver,
  LEDGER_SECRET,
  startGuideReceiver,
  startReleasedReceiver,
} from "../support/guide-receiver.ts"
import { releaseNewDatabase } from "../support/hold.ts"
import { listen } from "../support/listen.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

/** A proxy that holds the payments of 1 and 2 back until `release`, and answers for them with 504. */
const startProxy = Effect.fnUntraced(function* (receiver: GuideReceiver) {
  const held: Array<Effect.Effect<number>> = []
  const proxy = { isHolding: true, held, release: Effect.suspend(() => Effect.all(held)) }
  const url = yield* listen(async (request, response) => {
    const body = await text(request).catch(() => null)
    if (body === null) return
    const forward = receiver.post(
      String(request.headers["webhook-id"]),
      body,
      String(request.headers["blockwatcher-context"]),
    )
    const isHeld = proxy.isHolding && /"value":"[12]"/.test(body)
    if (isHeld) held.push(forward)
    response.writeHead(isHeld ? 504 : await Effect.runPromise(forward)).end()
  })
  return Object.assign(proxy, { url })
})

/** The context of a match in its first life, or of its retraction. */
const FIRST_LIFE = '{"matches":[[1,1]],"life":1}'

const payments = (...values: ReadonlyArray<number>) => values.map((value) => transfer(1, 2, 3, value))

const matchOf = (id: string, amount: unknown = "5") => {
  const payment = { id, chain: "eip155:1", asset: null, to: "0x1", amount, transaction: null }
  return JSON.stringify({ type: "match", id, monitor: "m", network: "net", payment_id: id, event: { payment } })
}

describe("the receiver of the webhook ledger example", () => {
  it.live.each([
    { what: "a match", policies: {} },
    { what: "a digest", policies: { aggregate: { maxBatch: 2, windowMs: 60_000 } } },
  ])("ignores $what that a proxy held until it was orphaned, and credits its second life", ({ policies }) =>
    Effect.gen(function* () {
      const receiver = yield* startGuideReceiver
      const proxy = yield* startProxy(receiver)
      const chain = new SimulatedChain()
      chain.mine(2)
      chain.mine(1, payments(1, 2))
      const first = chain.fork()
      const { url } = yield* simulatedNode(chain)
      const config = { chain_id: 1, urls: [url], confirmations: 0, start: 1, poll_interval_ms: 20 }
      const selector = { kind: "event", address: addressOf(1), event: TRANSFER, include: ["payment"] }
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, { secret: LEDGER_SECRET })
      const runtime = yield* Layer.build(
        Blockwatcher.layer({
          storage: layerSqlite({ path: `${folder}/watcher.db` }),
          plugins: [evmRpc, webhook],
          resources: {
            networks: [{ id: "net", module: "evm-rpc", config }],
            sinks: [
              {
                id: "ledger",
                module: "webhook",
                buffer: "DURABLE",
                confirmations: 0,
                config: { url: proxy.url, signing_secrets: [`file:${folder}/secret`] },
                ...policies,
              },
            ],
            monitors: [{ id: "deposits", network: "net", selector, sinks: ["ledger"] }],
          },
        }),
      )
      yield* releaseNewDatabase(runtime)
      const amounts = Effect.map(receiver.deposits, (rows) => rows.map(({ amount }) => amount).toSorted())
      const untilCredited = (amount: string) => waitFor(`${amount} is credited`, amounts, (all) => all.includes(amount))

      yield* waitUntil("the proxy holds a request", () => proxy.held.length > 0)
      chain.reorg(1, { length: 1, logs: payments(3, 4) })
      chain.mine(1)
      yield* untilCredited("4")
      yield* proxy.release
      assert.deepStrictEqual(yield* amounts, ["3", "4"])

      proxy.isHolding = false
      chain.switchTo(first)
      chain.mine(2)
      assert.deepStrictEqual(yield* untilCredited("2"), ["1", "2"])
    }),
  )

  it.live("ends with the newest state of a match, in whatever order and however often its deliveries come", () =>
    Effect.gen(function* () {
      const receiver = yield* startGuideReceiver
      const random = new Random(1, "order")
      // The last two follow a restore.
      const history = ["", "-r", "-2", "-2-r", "-10", "-2-60000000-r", "-60000001"]
      for (let i = 0; i < 3 * history.length; i++) {
        const id = String(i).padStart(64, "0")
        const sent = history.slice(0, 1 + (i % history.length))
        for (const suffix of random.shuffle([...sent, random.pick(sent)])) {
          const life = Number(suffix.match(/\d+/g)?.at(-1) ?? 1)
          const [body, context] = suffix.endsWith("-r")
            ? [JSON.stringify({ type: "retracted", match_id: id }), { life }]
            : [matchOf(id), { matches: [[1, life]] }]
          assert.strictEqual(yield* receiver.post(id + suffix, body, JSON.stringify(context)), 200)
        }
        const isCredited = (yield* receiver.deposits).some((row) => row.id === id)
        assert.strictEqual(isCredited, !sent.at(-1)!.endsWith("-r"), sent.join())
      }
    }),
  )

  it.live("refuses what is unsigned or cannot be stored, and remembers nothing of it", () =>
    Effect.gen(function* () {
      const receiver = yield* startGuideReceiver
      const unsigned = yield* Effect.promise(() => fetch(receiver.url, { method: "POST", body: matchOf("a") }))
      assert.strictEqual(unsigned.status, 401)
      assert.strictEqual(yield* receiver.post("b", matchOf("b", {}), FIRST_LIFE), 500)
      assert.strictEqual(yield* receiver.post("b", matchOf("b"), FIRST_LIFE), 200)
      assert.deepStrictEqual(yield* receiver.deposits, [{ id: "b", amount: "5" }])
    }),
  )
})

it.live("the ledger takes simultaneous requests, and follows a reset", () =>
  Effect.gen(function* () {
    const { post, deposits } = yield* startGuideReceiver
    const send = (block: number) => post(`m${block}`, matchOf(`m${block}`), `{"matches":[[1,1,${block},0]]}`)
    const statuses = yield* Effect.forEach([8, 8, 8, 9, 9, 10, 10, 11], send, { concurrency: "unbounded" })
    assert.deepStrictEqual([...new Set(statuses)], [200])
    yield* post("m8-r", '{"type":"retracted","match_id":"m8"}', FIRST_LIFE)
    yield* post("reset", '{"type":"reset","network":"net","after":{"primary":9,"secondary":0}}', '{"generation":60}')
    yield* post("m11-61", matchOf("m11"), '{"matches":[[1,61,11,0]]}')
    assert.sameMembers(
      (yield* deposits).map(({ id }) => id),
      ["m9", "m11"],
    )
  }),
)

it.live(
  "the ledger of 0.9.0 books a log of EIP-7708 as the coin, unless a monitor of the coin reports that payment",
  () =>
    Effect.gen(function* () {
      const { post, totals } = yield* startReleasedReceiver
      const payment = { from: "0x2", to: "0x1", value: "5" }
      const transaction = { hash: "0xaa" }
      const address = "0xffffFFFfFFffffffffffffffFfFFFfffFFFfFFfE"
      const events = {
        coin: { ...payment, transaction },
        log: { address, args: payment, transaction },
        logOfOtherSender: { address, args: { ...payment, from: "0x3" }, transaction },
      }
      const after = Effect.fnUntraced(function* (id: string, body: object) {
        assert.strictEqual(yield* post(id, JSON.stringify(body), FIRST_LIFE), 200)
        return Object.fromEntries((yield* totals).balances)
      })
      const report = (id: string, form: keyof typeof events) =>
        after(id, { type: "match", id, monitor: form, network: "net", event: events[form] })
      const retract = (id: string) => after(`${id}-r`, { type: "retracted", match_id: id })

      // One transaction pays the same amount three times, and the monitor of the coin sees two of the payments.
      assert.deepStrictEqual(yield* report("a", "log"), { "0x1 null": 5n })
      assert.deepStrictEqual(yield* report("b", "coin"), { "0x1 null": 5n })
      assert.deepStrictEqual(yield* report("c", "coin"), { "0x1 null": 10n })
      assert.deepStrictEqual(yield* report("d", "log"), { "0x1 null": 10n })
      assert.deepStrictEqual(yield* report("e", "log"), { "0x1 null": 15n })
      for (const id of ["a", "b", "c", "d"]) yield* retract(id)
      assert.deepStrictEqual(yield* retract("e"), {})

      // The preset's monitors report a transaction's own value as the coin, and an equal payment of a contract as a log.
      yield* report("f", "coin")
      assert.deepStrictEqual(yield* report("g", "logOfOtherSender"), { "0x1 null": 10n })
    }),
)

it.live("the ledger keeps a payment whose matches and retractions arrive at once, until the last is retracted", () =>
  Effect.gen(function* () {
    const { post, deposits } = yield* startGuideReceiver
    const report = (id: string) => post(id, JSON.stringify({ ...JSON.parse(matchOf("paid")), id }), FIRST_LIFE)
    const retract = (id: string) => post(`${id}-r`, JSON.stringify({ type: "retracted", match_id: id }), FIRST_LIFE)
    const requests = [...["a", "b", "c", "d"].map(report), ...["a", "b", "d"].map(retract)]
    assert.deepStrictEqual([...new Set(yield* Effect.all(requests, { concurrency: "unbounded" }))], [200])
    assert.deepStrictEqual(yield* deposits, [{ id: "paid", amount: "5" }])
    yield* retract("c")
    assert.isEmpty(yield* deposits)
  }),
)
