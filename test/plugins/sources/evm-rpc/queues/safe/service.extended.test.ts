/* Which lists are asked, and how often. Nothing is sent: the `Egress` itself answers. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Redacted } from "effect"
import { TestClock } from "effect/testing"
import { type Address, zeroAddress, zeroHash } from "viem"
import { Egress, Secrets } from "../../../../../../core/plugin/index.ts"
import type { Config } from "../../../../../../plugins/sources/evm-rpc/config.ts"
import type { Reader } from "../../../../../../plugins/sources/evm-rpc/reading/questions.ts"
import { oldListWarnings } from "../../../../../../plugins/sources/evm-rpc/queues/safe/lists.ts"
import { makeSafeService } from "../../../../../../plugins/sources/evm-rpc/queues/safe/service.ts"
import { answerOf, type StoredProposal } from "../../../../../support/safe-service.ts"

const SAFES = Array.from({ length: 10 }, (_, i): Address => `0x${`${i}`.repeat(39)}1`)
const OWN_OLD_LIST = "https://api.safe.global/tx-service/eth"
const SAMPLES = 120

const facts = { nonce: 0n, threshold: 2n, owners: [], version: "1.4.1" }
const reader = { ask: () => Effect.succeed(facts) } as unknown as Reader

const proposalTo = (safe: Address, nonce: number): StoredProposal => ({
  safe,
  to: safe,
  value: 0n,
  data: "0x",
  operation: 0,
  nonce: BigInt(nonce),
  safeTxGas: 0n,
  baseGas: 0n,
  gasPrice: 0n,
  gasToken: zeroAddress,
  refundReceiver: zeroAddress,
  safeTxHash: zeroHash,
  proposer: safe,
  confirmations: [],
})

interface Setup {
  readonly service?: Config["safe_service"]
  readonly chain?: number
  readonly proposals?: ReadonlyArray<StoredProposal>
  readonly unknown?: ReadonlyArray<Address>
  readonly chains?: ReadonlyArray<number>
}

/** Samples ten Safes every 30 s for an hour. */
const anHourOf = Effect.fnUntraced(function* (setup: Setup) {
  const { service, chain = 1, proposals = [], unknown = [], chains = [chain] } = setup
  const sent: Array<{ readonly url: URL; readonly at: number; readonly status: number }> = []
  const egress = Layer.succeed(Egress, {
    openSocket: () => Effect.die("the client opens no socket"),
    request: ({ url }) =>
      Effect.map(Clock.currentTimeMillis, (at) => {
        const answer = answerOf({ proposals, unknown: new Set(unknown), chains }, url)
        sent.push({ url, at, status: answer.status })
        return {
          status: answer.status,
          headers: {},
          body: new TextEncoder().encode(JSON.stringify("page" in answer ? answer.page : {})),
        }
      }),
  })
  const secrets = Layer.mock(Secrets, { resolve: () => Effect.succeed(Redacted.make(OWN_OLD_LIST)) })
  const config = { chain_id: chain, ...(service && { safe_service: service }) }
  const { queueOf } = yield* Effect.provide(
    makeSafeService(() => reader, config),
    [egress, secrets],
  )
  for (let sample = 0; sample < SAMPLES; sample++) {
    yield* Effect.forEach(SAFES, queueOf)
    yield* TestClock.adjust(30_000)
  }
  const answered = sent.filter(({ status }) => status === 200)
  return {
    sent,
    known: yield* Effect.forEach(SAFES, queueOf),
    queueReads: (safe: Address) => answered.filter(({ url }) => url.search.includes(safe)).length,
    oldReads: (safe: Address) => answered.filter(({ url }) => url.pathname.includes(safe)).length,
  }
})

const FREE_KEY = { api_key: "KEY" }

it.effect("with a free key, ten Safes are each read about every minute, and their old lists less often", () =>
  Effect.gen(function* () {
    const { sent, known, queueReads, oldReads } = yield* anHourOf({ service: FREE_KEY })
    for (const safe of SAFES) {
      assert.isAtLeast(queueReads(safe), 52)
      assert.closeTo(oldReads(safe), 2, 1)
    }
    assert.isAtMost(sent.filter(({ at }) => at > 30_000).length, 50_000 / (31 * 24))
    assert.isTrue(sent.every(({ url }) => url.origin === "https://api.safe.global"))
    assert.isTrue(known.every(({ problem }) => problem === null))
  }),
)

it.effect("without a quota, each sample of ten Safes takes one request", () =>
  Effect.gen(function* () {
    const { sent } = yield* anHourOf({ service: { queue_url: "https://own.test/queue" } })
    const afterStart = sent.filter(({ at }) => at >= 30_000 && at < SAMPLES * 30_000)
    assert.lengthOf(afterStart, SAMPLES - 1)
  }),
)

it.effect("an unknown and a crowded Safe get a warning each, and the others are still read", () =>
  Effect.gen(function* () {
    const [unknown, crowded, ...others] = SAFES as [Address, Address, ...Array<Address>]
    const crowd = Array.from({ length: 501 }, (_, nonce) => proposalTo(crowded, nonce))
    const proposals = [...crowd, ...others.map((safe) => proposalTo(safe, 900))]
    const { known, queueReads } = yield* anHourOf({ service: FREE_KEY, proposals, unknown: [unknown] })
    assert.include(known[0]!.problem, "does not know it")
    assert.include(known[1]!.look!.lack, "more proposals than")
    assert.strictEqual(known[1]!.look!.proposals.size, 500)
    for (const { problem, look } of known.slice(2))
      assert.deepStrictEqual([problem, look!.lack, look!.proposals.size], [null, null, 1])
    for (const safe of others) assert.isAtLeast(queueReads(safe), 40)
  }),
)

it.effect("while the Queue Service fails, the old list gets the turns", () =>
  Effect.gen(function* () {
    const { known, oldReads } = yield* anHourOf({ service: FREE_KEY, chains: [] })
    assert.include(known[0]!.problem, "HTTP 503")
    for (const safe of SAFES) assert.isAtLeast(oldReads(safe), 6)
  }),
)

it.effect.each([
  ["no safe_service", {}, []],
  ["a local chain", { service: {}, chain: 31_337 }, []],
  ["a chain without an old list", { service: {}, chain: 999_999 }, ["https://api.safe.global/queue"]],
  ["url", { service: { url: "https://own.test/tx-service/eth" } }, ["https://own.test/tx-service/eth"]],
  ["queue_url", { service: { queue_url: "https://own.test/queue" } }, ["https://own.test/queue"]],
] as const)("with %s, nothing else is asked", ([, setup, bases]) =>
  Effect.gen(function* () {
    const { sent } = yield* anHourOf(setup)
    assert.deepStrictEqual([...new Set(sent.map(({ url }) => url.href.split("/api/v")[0]))], [...bases])
  }),
)

it.effect("Safe's own old list alone gets a warning, also behind a reference", () =>
  Effect.gen(function* () {
    const selector = { kind: "state", each: { queue: "safe" } }
    const warningsOf = (service: object) => oldListWarnings(selector, { safe_service: service })
    assert.include(warningsOf({ url: OWN_OLD_LIST })[0], "queue_url")
    assert.isEmpty(warningsOf({ url: OWN_OLD_LIST, queue_url: "env:QUEUE" }))
    assert.isEmpty(warningsOf({ url: "https://own.test" }))
    const { known } = yield* anHourOf({ service: { ...FREE_KEY, url: "env:URL" } })
    assert.include(known[0]!.problem, "queue_url")
  }),
)
