import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { Egress, Secrets } from "../../../../../../core/plugin/index.ts"
import { makeSafeClient } from "../../../../../../plugins/sources/evm-rpc/queues/safe/client.ts"
import { HOUR_MS } from "../../../../../support/constants.ts"

const EMPTY = new TextEncoder().encode('{"next":null,"results":[]}')

type Answer = (now: number, sent: number) => { readonly status?: number; readonly headers?: Record<string, string> }

/** Reads five Safes on Ethereum and five on Polygon as often as allowed. Nothing is sent: the `Egress` itself answers. */
const requestsIn = Effect.fnUntraced(function* (ms: number, key: string | undefined, answer: Answer = () => ({})) {
  const sent: Array<{ readonly at: number; readonly url: URL }> = []
  // `Layer.mock` would invent a new `base` for each client, and so give each a quota of its own.
  const egress = Layer.succeed(Egress, {
    openSocket: () => Effect.die("the client opens no socket"),
    request: ({ url }) =>
      Effect.map(Clock.currentTimeMillis, (at) => {
        sent.push({ at, url })
        return { status: 200, headers: {}, body: EMPTY, ...answer(at, sent.length) }
      }),
  })
  const read = Effect.fnUntraced(function* (i: number) {
    const client = yield* makeSafeClient(
      { chain_id: i < 5 ? 1 : 137, safe_service: key ? { api_key: key } : {} },
      "old",
    )
    for (let isFirst = true; ; isFirst = false) {
      yield* client.quota.awaitTurn(isFirst ? "first" : "full")
      yield* Effect.ignore(client.listOld(`0x${`${i}`.repeat(40)}`, 0n))
    }
  })
  const all = Effect.forEach(Array(10).keys(), read, { concurrency: "unbounded" })
  yield* Effect.forkScoped(Effect.provide(all, [egress, Layer.mock(Secrets, {})]))
  yield* TestClock.adjust(ms)
  return sent
})

it.effect.each([
  ["a key", "KEY", 50_000],
  ["no key", undefined, 5_000],
] as const)("with %s, all Safes and chains together keep to the published quota, and take turns", ([, key, quota]) =>
  Effect.gen(function* () {
    const sent = yield* requestsIn(4 * HOUR_MS, key)
    const first = sent.slice(0, 10)
    assert.strictEqual(new Set(first.map(({ url }) => url.pathname)).size, 10)
    assert.deepStrictEqual(
      first.map(({ at }) => at),
      Array.from({ length: 10 }, (_, i) => 500 * i),
    )
    assert.deepStrictEqual([...new Set(first.map(({ url }) => url.href.split("/api/v2")[0]))].toSorted(), [
      "https://api.safe.global/tx-service/eth",
      "https://api.safe.global/tx-service/pol",
    ])
    const share = Math.floor((quota * 4) / (31 * 24))
    assert.isAtMost(sent.length - 10, share + 1)
    assert.isAtLeast(sent.length - 10, share - 1)
    const turns = Array.from(Map.groupBy(sent, ({ url }) => url.pathname).values(), ({ length }) => length)
    assert.isAtMost(Math.max(...turns) - Math.min(...turns), 1)
  }),
)

it.effect("what the service says is left lasts until it is renewed", () =>
  Effect.gen(function* () {
    const sent = yield* requestsIn(HOUR_MS - 1000, "KEY", (now, count) => ({
      headers: {
        "x-ratelimit-remaining": `${30 - count}`,
        "x-ratelimit-reset": `${Math.ceil((HOUR_MS - now) / 1000)}`,
      },
    }))
    assert.lengthOf(sent, 29)
  }),
)

it.effect("a quota that is used up is tried once an hour, however long the service asks to wait", () =>
  Effect.gen(function* () {
    const headers = { "x-ratelimit-remaining": "0", "x-ratelimit-reset": "999999999" }
    const sent = yield* requestsIn(2.5 * HOUR_MS, "KEY", () => ({ status: 429, headers }))
    assert.deepStrictEqual(
      sent.map(({ at }) => at / HOUR_MS),
      [0, 1, 2],
    )
  }),
)
