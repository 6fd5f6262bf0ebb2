import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { checkpointOf, waitForState } from "../../../support/network.ts"
import { databaseFile, networkNow } from "../../../support/runtime.ts"
import { addressOf, SolanaLedger, transferSol } from "../../../support/solana-ledger.ts"
import { NodeError, type SolanaNode, solanaNode } from "../../../support/solana-node.ts"
import { waitUntil } from "../../../support/wait.ts"
import { alice, payAlice, toAlice, watch } from "./watch.ts"

/** Slots 1, 2, 5, 6 and 7 pay Alice their number. Slots 3 and 4 are skipped. */
const paid = () => {
  const ledger = new SolanaLedger()
  for (let slot = 1; slot <= 7; slot++) {
    if (slot === 3 || slot === 4) ledger.skip()
    else payAlice(ledger, slot)
  }
  return ledger
}
const ALL = [1, 2, 5, 6, 7]
const DEVNET = "EtWTRABZaYq6iMfeYKouRu166VU2xqa1wcaWoxPkrZBG"

type Fault = (node: SolanaNode) => void

const inBlock =
  (slot: number, change: (block: any) => void): Fault =>
  (node) => {
    node.alter = ({ method, params }, result) => {
      if (method === "getBlock" && params[0] === slot) change(result)
      return result
    }
  }

const failing = (code: number) =>
  inBlock(5, () => {
    throw new NodeError(code)
  })

const hole =
  (code: number | null): Fault =>
  (node) =>
    node.holes.set(5, code)

/** Each hides slot 5, and has the error that the network must show. */
const FAULTS: ReadonlyArray<readonly [string, Fault, RegExp]> = [
  ...[-32007, -32009, -32004, -32014, null].map(
    (code) => [`a hole with ${code}`, hole(code), /slot 5 was not skipped, because slot 6 names it/] as const,
  ),
  ...[-32001, -32005, -32011, -32016, -32019].map(
    (code) => [`error ${code}`, failing(code), new RegExp(`code ${code}`)] as const,
  ),
  ["no meta", inBlock(5, ({ transactions }) => transactions && (transactions[0].meta = null)), /not recorded/],
  ["another hash", inBlock(5, (block) => (block.blockhash = addressOf("other"))), /does not agree with slot 5/],
  ["another parent", inBlock(5, (block) => (block.previousBlockhash = alice)), /does not agree with slot 2/],
]

describe.each([
  ["whole blocks", { whole_blocks: true }],
  ["signatures", {}],
])("reading by %s", (_, mode) => {
  it.live.each([-32007, -32009, -32004, null])("passes slots that were skipped, with the answer %s", (code) =>
    Effect.gen(function* () {
      const ledger = paid()
      ledger.skip(150)
      const node = yield* solanaNode(ledger)
      node.skippedCode = code
      const watched = yield* watch({ ...node.config, ...mode }, { m: toAlice })
      yield* watched.reached(7)
      yield* watched.reached(payAlice(ledger, 8))
      assert.deepStrictEqual(watched.sol(), [...ALL, 8])
    }),
  )

  it.live.each(FAULTS.map(([name, inject]) => ({ name, inject })))(
    "uses another node after $name",
    ({ name, inject }) =>
      Effect.gen(function* () {
        const ledger = paid()
        const [faulty, good] = [yield* solanaNode(ledger), yield* solanaNode(ledger)]
        inject(faulty)
        const watched = yield* watch({ ...good.config, ...mode, urls: [faulty.url, good.url] }, { m: toAlice })
        yield* watched.reached(7)
        assert.deepStrictEqual(watched.sol(), ALL, name)
        assert.deepInclude(watched.eventsOf("m")[2].block, { hash: ledger.blocks.get(5)!.blockhash }, name)
      }),
  )

  it.live("waits before a block that its only node lacks or has changed, says why, and then goes on", () =>
    Effect.forEach(
      FAULTS,
      ([name, inject, error]) =>
        Effect.gen(function* () {
          const node = yield* solanaNode(paid())
          inject(node)
          const watched = yield* watch({ ...node.config, ...mode }, { m: toAlice })
          assert.isBelow(checkpointOf(yield* watched.stuck(error)), 5, name)
          assert.isEmpty(
            watched.sol().filter((slot) => slot >= 5),
            name,
          )
          node.holes.clear()
          node.alter = (_, result) => result
          assert.isNull((yield* watched.reached(7)).error, name)
          assert.deepStrictEqual(watched.sol(), ALL, name)
        }).pipe(Effect.scoped),
      { concurrency: "unbounded" },
    ),
  )

  it.live("does not take a long hole, or pruned slots, for skipped ones", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      for (let slot = 1; slot <= 50; slot++) payAlice(ledger, slot)
      const [pruned, holed] = [yield* solanaNode(ledger), yield* solanaNode(ledger)]
      pruned.first = 45
      for (let slot = 3; slot <= 46; slot++) holed.holes.set(slot, -32009)
      const watched = yield* watch({ ...holed.config, ...mode, urls: [pruned.url, holed.url] }, { m: toAlice })
      yield* watched.stuck(/^slot 3 and later ones cannot be read: .*cleaned up.*slot 46 was not skipped/)
      pruned.first = 3
      yield* watched.reached(50)
      assert.lengthOf(watched.sol(), 50)
    }),
  )

  it.live("stops at a newer version of transactions, and asks for an upgrade", () =>
    Effect.gen(function* () {
      const node = yield* solanaNode(paid())
      inBlock(5, ({ transactions }) => {
        if (transactions !== undefined) throw new NodeError(-32015)
      })(node)
      const { runtime, sol } = yield* watch({ ...node.config, ...mode }, { m: toAlice })
      yield* waitForState(runtime, "FAILED", "sol")
      assert.match((yield* networkNow(runtime, "sol")).error!, /code -32015.*need an upgrade of blockwatcher/)
      assert.isEmpty(sol().filter((slot) => slot >= 5))
    }),
  )

  it.live("does not follow a chain that changed while the server was down", () =>
    Effect.gen(function* () {
      const [ledger, path] = [paid(), yield* databaseFile]
      const node = yield* solanaNode(ledger)
      const start = watch({ ...node.config, ...mode }, { m: toAlice }, { path })
      yield* Effect.scoped(Effect.flatMap(start, ({ reached }) => reached(7)))
      inBlock(payAlice(ledger, 8), (block) => (block.previousBlockhash = alice))(node)
      const watched = yield* start
      yield* watched.stuck(/slot 8 does not agree with slot 7/)
      assert.isEmpty(watched.matches)
    }),
  )
})

describe("nodes", () => {
  it.live("passes over a node that lags and one of another chain, and refuses to run with only that one", () =>
    Effect.gen(function* () {
      const ledger = paid()
      const [other, lagging, good] = [yield* solanaNode(ledger), yield* solanaNode(ledger), yield* solanaNode(ledger)]
      other.genesisHash = DEVNET
      lagging.last = 2
      const watched = yield* watch({ ...good.config, urls: [other.url, lagging.url, good.url] }, { m: toAlice })
      yield* watched.reached(7)
      assert.deepStrictEqual(watched.sol(), ALL)
      assert.isEmpty(other.slotsRead)
      const refused = yield* watch({ chain: "mainnet", url: other.url }, { m: toAlice })
      yield* refused.stuck(/the node serves devnet, but chain is mainnet/)
    }),
  )

  it.live.each([
    { what: "about as long", skips: 0 },
    { what: "much longer", skips: 500 },
  ])("takes nothing from another chain that its URL serves for a while, which is $what", ({ skips }) =>
    Effect.gen(function* () {
      const [ledger, astray] = [paid(), new SolanaLedger()]
      for (let slot = 1; slot <= 7; slot++) payAlice(astray, 99)
      if (skips > 0) astray.skip(skips)
      if (skips > 0) payAlice(astray, 99)
      const [node, other] = [yield* solanaNode(ledger), yield* solanaNode(astray)]
      other.genesisHash = DEVNET
      const watched = yield* watch(node.config, { m: toAlice })
      yield* watched.reached(7)
      const { answer } = node
      node.answer = (call) => other.answer(call)
      yield* watched.stuck(/the node serves devnet/)
      node.answer = answer
      yield* watched.reached(payAlice(ledger, 8))
      assert.deepStrictEqual(watched.sol(), [...ALL, 8])
    }),
  )

  it.live("follows the first node's chain if none is named, but a public test chain only on a single node", () =>
    Effect.gen(function* () {
      const ledger = paid()
      const [devnet, good, other] = [yield* solanaNode(ledger), yield* solanaNode(ledger), yield* solanaNode(ledger)]
      ;[devnet.genesisHash, other.genesisHash] = [DEVNET, addressOf("other")]
      good.holes.set(5, -32007)
      const mixed = yield* watch({ urls: [devnet.url, good.url, other.url] }, { m: toAlice })
      yield* mixed.stuck(/slot 5 was not skipped/)
      assert.deepStrictEqual([devnet.slotsRead, other.slotsRead], [[], []])
      const unnamed = yield* watch({ urls: [devnet.url, `${devnet.url}/second`] }, { m: toAlice })
      yield* unnamed.stuck(/the node serves devnet; set chain/)
      yield* (yield* watch({ urls: [devnet.url] }, { m: toAlice })).reached(7)
    }),
  )

  it.live("has no error while a load balancer answers from a node that is a few slots behind", () =>
    Effect.gen(function* () {
      const node = yield* solanaNode(paid())
      const { runtime, reached } = yield* watch(node.config, { m: toAlice })
      yield* reached(7)
      node.last = 5
      const before = node.calls.length
      yield* waitUntil("it has polled three times", () => node.calls.length >= before + 3)
      assert.isNull((yield* networkNow(runtime, "sol")).error)
    }),
  )

  it.live("starts at the earliest slot that a node has, and not at a head that it cannot show", () =>
    Effect.gen(function* () {
      const ledger = paid()
      const [boasting, good] = [yield* solanaNode(ledger), yield* solanaNode(ledger)]
      boasting.alter = ({ method }, result) => (method === "getSlot" ? 1_000_000 : result)
      ;[boasting.first, good.first] = [6, 2]
      for (const [start, expected] of [
        ["latest-1", [6, 7]],
        ["earliest", [2, 5, 6, 7]],
      ] as const) {
        const watched = yield* watch({ ...good.config, start, urls: [boasting.url, good.url] }, { m: toAlice })
        yield* watched.reached(7)
        assert.deepStrictEqual(watched.sol(), [...expected])
      }
    }),
  )

  it.live("waits for token balances that a node has not recorded only if a monitor needs them", () =>
    Effect.gen(function* () {
      const node = yield* solanaNode(paid())
      inBlock(5, ({ transactions }) => transactions && (transactions[0].meta.postTokenBalances = null))(node)
      yield* (yield* watch(node.config, { m: toAlice })).reached(7)
      const tokens = yield* watch(node.config, { m: { kind: "token_balance", owner: alice } })
      yield* tokens.stuck(/has not recorded the token balances of transaction 0 in slot 5/)
    }),
  )
})

describe("signatures", () => {
  it.live("choose only the blocks of a few accounts, and give the ids that whole blocks give", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      const mint = ledger.createMint("mint", 6)
      const account = yield* Effect.promise(() => ledger.mintTo(mint, alice, 5n))
      const slots = [ledger.mine()]
      for (let i = 1; i <= 40; i++) {
        ledger.send([transferSol(ledger.payer, addressOf("other"), 10n ** 9n)])
        if (i % 7 === 0) ledger.mine()
        slots.push(payAlice(ledger, i))
      }
      const read = Effect.fnUntraced(function* (config: object, tokens: object) {
        const node = yield* solanaNode(ledger)
        const monitors = { m: toAlice, t: { kind: "token_balance", ...tokens } }
        const { reached, matches } = yield* watch({ ...node.config, ...config }, monitors)
        yield* reached(ledger.head)
        return { matches: matches.map(({ id, event }) => ({ id, event })), read: node.slotsRead }
      })
      const [few, whole] = [yield* read({}, { account }), yield* read({ whole_blocks: true }, { account })]
      assert.lengthOf(few.matches, 41)
      assert.deepStrictEqual(few.matches, whole.matches)
      assert.sameMembers([...few.read], slots)
      for (const tokens of [{ owner: alice }, { mint: mint.address }])
        assert.sameMembers([...(yield* read({}, tokens)).read], [...whole.read])
    }),
  )

  it.live("still choose the blocks if a load balancer sends each request to a lagging node first", () =>
    Effect.gen(function* () {
      const ledger = paid()
      const slot = ledger.mine()
      const [node, lagging] = [yield* solanaNode(ledger), yield* solanaNode(ledger)]
      lagging.last = 6
      const [asked, answer] = [new Set<string>(), node.answer.bind(node)]
      node.answer = (call) => {
        const text = JSON.stringify(call)
        if (call.method === "getSlot" || asked.has(text)) return answer(call)
        asked.add(text)
        return lagging.answer(call)
      }
      const watched = yield* watch(node.config, { m: toAlice })
      yield* watched.reached(slot)
      assert.deepStrictEqual(watched.sol(), ALL)
      assert.notInclude([...node.slotsRead, ...lagging.slotsRead], slot)
    }),
  )

  it.live("are paged back to the cursor, and replaced by whole blocks if the index fails", () =>
    Effect.gen(function* () {
      const ledger = paid()
      const busy = ledger.blocks.get(7)!.transactions[0]!
      const failed = { ...busy, json: { ...busy.json, meta: { ...busy.json.meta, err: "AccountInUse" } } }
      const spam = Array.from({ length: 1100 }, (_, i) => ({ ...failed, signature: addressOf(`${i}`).repeat(2) }))
      ledger.blocks.set(ledger.mine(), { ...ledger.blocks.get(8)!, transactions: spam })
      const failsWith = (code: number) => () => {
        throw new NodeError(code)
      }
      const indexes: ReadonlyArray<readonly [page: (all: Array<unknown>, options: any) => unknown, works: boolean]> = [
        [(page) => page, true],
        [(page) => page.slice(0, 300), true],
        [(page, { before }) => (before === undefined ? page : []), false],
        [failsWith(-32011), false],
        // A node asks its archive whenever a page is not full, even if it has all the blocks that are needed.
        [failsWith(-32019), false],
      ]
      for (const [pageOf, works] of indexes) {
        const node = yield* solanaNode(ledger)
        node.alter = ({ method, params }, result) =>
          method === "getSignaturesForAddress" ? pageOf(result, params[1]) : result
        const watched = yield* watch(node.config, { m: toAlice })
        yield* watched.reached(8)
        assert.deepStrictEqual(watched.sol(), ALL)
        assert.strictEqual(node.slotsRead.includes(8), !works)
      }
    }),
  )
})
