import { assert, it } from "@effect/vitest"
import { Effect, Layer, Redacted } from "effect"
import { zeroAddress, zeroHash } from "viem"
import { Egress, Secrets } from "../../../../../../core/plugin/index.ts"
import { makeSafeClient } from "../../../../../../plugins/sources/evm-rpc/queues/safe/client.ts"
import { startSafeService, type StoredProposal } from "../../../../../support/safe-service.ts"

const SAFE = "0x5afe5afE5afE5afE5afE5aFe5aFe5Afe5Afe5AfE"
const KEY = "eyJhbGciOiJIUzI1NiJ9.k3y0fTh3T3st"

const proposal = (nonce: number, more: Partial<StoredProposal> = {}): StoredProposal => ({
  safe: SAFE,
  to: SAFE,
  value: 2n ** 200n,
  data: "0x",
  operation: 0,
  safeTxGas: 0n,
  baseGas: 0n,
  gasPrice: 0n,
  gasToken: zeroAddress,
  refundReceiver: zeroAddress,
  nonce: BigInt(nonce),
  safeTxHash: zeroHash,
  proposer: SAFE,
  confirmations: [],
  ...more,
})

const secrets = Layer.mock(Secrets, { resolve: () => Effect.succeed(Redacted.make(`${KEY}\n`)) })

/** The service, and a request for the Safe's proposals from nonce 3 on. Each has a new quota, and so does not wait. */
const start = Effect.gen(function* () {
  const service = yield* startSafeService(KEY)
  const list = (changes: object = {}, loopback = true) =>
    makeSafeClient({ chain_id: 1, safe_service: { url: service.url, api_key: "env:KEY", ...changes } }, "old").pipe(
      Effect.flatMap((client) => client.listOld(SAFE.toLowerCase(), 3n)),
      Effect.provide([Egress.layer({ loopback, allow: [] }), secrets]),
    )
  const listQueued = (safes: ReadonlyArray<string>) =>
    makeSafeClient({ chain_id: 1, safe_service: { queue_url: service.queueUrl, api_key: "env:KEY" } }, "queue").pipe(
      Effect.flatMap((client) => client.listQueued(safes, false)),
      Effect.provide([Egress.layer({ loopback: true, allow: [] }), secrets]),
    )
  const failureOf = (...given: Parameters<typeof list>) => Effect.map(Effect.flip(list(...given)), (e) => e.message)
  return { ...service, list, listQueued, failureOf }
})

it.live("lists the signed proposals that can still run, over several pages, and sends the key to no other place", () =>
  Effect.gen(function* () {
    const { proposals, list, state, asked } = yield* start
    const other = yield* startSafeService()
    proposals.push(proposal(2), proposal(3, { executed: true }), proposal(4, { trusted: false }))
    proposals.push(...Array.from({ length: 120 }, (_, i) => proposal(124 - i)))
    state.tamper = (page) => ({
      ...page,
      next: page.next && `${other.url}/api/v2/safes/${SAFE}/multisig-transactions/`,
    })

    const listing = yield* list()
    assert.isNull(listing.lack)
    assert.deepStrictEqual(
      listing.proposals.map(({ nonce }) => Number(nonce)),
      Array.from({ length: 120 }, (_, i) => 5 + i),
    )
    assert.deepInclude(listing.proposals[0]!.call, { value: 2n ** 200n, input: "0x" })
    assert.lengthOf(asked, 2)
    assert.isEmpty(other.asked)
  }),
)

it.live("a malformed proposal hides no other, and the list counts as incomplete", () =>
  Effect.gen(function* () {
    const { proposals, list, state } = yield* start
    proposals.push(proposal(3))
    const flaws = [
      { to: "<!channel>" },
      { value: "-1" },
      { nonce: `${2n ** 256n}` },
      { operation: 2 },
      { data: "0x123" },
      { data: `0x${"00".repeat(128 * 1024 + 1)}` },
      { proposer: "{{ 7 * 7 }}" },
    ]
    state.tamper = ({ next, results: [one] }) => ({
      next,
      results: [null, ...flaws.map((flaw) => ({ ...one, ...flaw })), { ...one, confirmations: [{ owner: 1 }] }],
    })
    const listing = yield* list()
    assert.lengthOf(listing.proposals, 1)
    assert.include(listing.lack, "malformed")
  }),
)

it.live("each row of the Queue Service counts only for its own Safe and chain, and may have no target", () =>
  Effect.gen(function* () {
    const { proposals, listQueued, state } = yield* start
    const [safe, other, delegate] = [SAFE.toLowerCase(), `0x${"1".repeat(40)}`, `0x${"2".repeat(40)}`] as const
    proposals.push(proposal(3, { to: zeroAddress, proposedByDelegate: delegate }))
    state.tamper = ({ next, results: [row] }) => ({
      next,
      results: [row, { ...row, chainId: "137" }, { ...row, safe: delegate }, { ...row, safe: other, value: "-1" }],
    })
    const listings = yield* listQueued([safe, other])
    assert.isNull(listings.get(safe)!.lack)
    assert.deepStrictEqual(
      listings.get(safe)!.proposals.map(({ call, claimedSender }) => [call.to, claimedSender]),
      [[zeroAddress, delegate]],
    )
    assert.include(listings.get(other)!.lack, "malformed")
  }),
)

it.live("a list without an end is cut off", () =>
  Effect.gen(function* () {
    const { list, state, asked } = yield* start
    state.tamper = () => ({ next: "more", results: [] })
    assert.include((yield* list()).lack, "more proposals than")
    assert.lengthOf(asked, 1)
  }),
)

it.live("a failure says what to do, and shows neither the key nor any text of the service", () =>
  Effect.gen(function* () {
    const { url, failureOf, state, asked } = yield* start
    assert.include(yield* failureOf({ api_key: "wrong" }), "HTTP 401; check safe_service.api_key")
    assert.include(yield* failureOf({ url: `${url}/wrong` }), "HTTP 404; check safe_service.url")
    const count = asked.length
    assert.include(yield* failureOf({ api_key: "a\nb" }), "safe_service.api_key cannot be used")
    assert.include(yield* failureOf({}, false), "gave no answer")
    assert.lengthOf(asked, count)

    const other = yield* startSafeService()
    const answers: ReadonlyArray<readonly [status: number, body: string, expected: string]> = [
      [500, `<!channel> ${KEY}`, "HTTP 500"],
      [302, "", "HTTP 302"],
      [200, `<!channel> ${KEY}`, "no list of transactions"],
      [200, "[".repeat(100_000), "no list of transactions"],
      [200, " ".repeat(9 * 2 ** 20), "gave no answer"],
    ]
    for (const [status, body, expected] of answers) {
      state.failure = (response) => response.writeHead(status, { location: other.url }).end(body)
      const failure = yield* failureOf()
      assert.include(failure, expected)
      assert.notMatch(failure, /channel|k3y/)
    }
    assert.isEmpty(other.asked)
  }),
)
