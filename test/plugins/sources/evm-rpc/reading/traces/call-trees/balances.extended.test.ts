import { afterAll, assert, beforeAll, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { Random } from "../../../../../../../server/devnet/simulated/random.ts"
import { Anvil } from "../../../../../../support/anvil.ts"
import { rpcProxy } from "../../../../../../support/rpc-proxy.ts"
import { isLong, seed } from "../../../../../../support/seed.ts"
import { monitor, watch } from "../../details/watch.ts"
import { makeSource, quick, scan, watching } from "../../../driver.ts"
import { inRealTime } from "../../../live.ts"
import { TRANSFERS } from "../payments.ts"
import { answering, askOnce, inDialect, METHODS, withOnlyCallTracer } from "./answers.ts"
import { DIALECTS } from "./dialects.ts"
import { type MinedBlock, type MinedTree, mineTrees, type Movement, netOf } from "./ledger.ts"
import { showTree } from "./trees.ts"

/** Since Cancun, a self-destruct deletes only a contract that its transaction created. Each gets half of the trees. */
const HARDFORKS = ["shanghai", "prague"]
const TREES = (isLong ? 2000 : 400) / HARDFORKS.length

vi.setConfig({ testTimeout: 1_800_000, hookTimeout: 1_800_000 })

/** Each dialect with each method, except that ZKsync and Nitro have no `trace_block`. */
const NODES = Object.entries({ anvil: null, ...DIALECTS }).flatMap(([name, dialect]) =>
  Object.entries(METHODS)
    .filter(([method]) => method !== "trace_block" || !/ZKsync|Nitro/.test(name))
    .map(([method, allowed]) => ({ name, dialect, method, allowed })),
)

const movementOf = ({ via, from, to, value }: any): Movement => ({
  // The contract logs a creation as any other payment.
  via: via === "create" ? "call" : via,
  from: from.toLowerCase(),
  to: to.toLowerCase(),
  value: BigInt(value),
})

const deliveredIn = ({ hash }: MinedTree, events: ReadonlyArray<any>) =>
  events.filter(({ transaction }) => transaction.hash === hash).map(movementOf)

const linesOf = (movements: ReadonlyArray<Movement>) =>
  movements.map(({ via, from, to, value }) => `${via} ${from} ${to} ${value}`).toSorted()

const withoutZeros = (sums: ReadonlyMap<string, bigint>) =>
  Object.fromEntries([...sums].filter(([, sum]) => sum !== 0n))

const show = (block: number, trees: ReadonlyArray<MinedTree>) =>
  `BLOCKWATCHER_TEST_SEED=${seed}, block ${block}\n${trees.map(({ hash, tree }) => `${hash}\n${showTree(tree)}\n`).join("")}`

/** Checks each transaction against its logs first, because that names the tree, and errors cannot cancel each other. */
const check = ({ number, trees, changes }: MinedBlock, events: ReadonlyArray<any>) => {
  for (const one of trees)
    assert.deepStrictEqual(linesOf(deliveredIn(one, events)), linesOf(one.logged), show(number, [one]))
  assert.deepStrictEqual(withoutZeros(netOf(events.map(movementOf))), withoutZeros(changes), show(number, trees))
}

describe.each(HARDFORKS)(`the transfers of ${TREES} random call trees on %s`, (hardfork) => {
  let node: Anvil
  let ask: ReturnType<typeof askOnce>
  let blocks: ReadonlyArray<MinedBlock>
  /** The ids of the matches from the first node. */
  let ids: ReadonlyArray<string> | undefined

  beforeAll(async () => {
    node = await Anvil.start(["--no-mining", "--hardfork", hardfork, "--gas-limit", "1000000000"])
    blocks = await mineTrees(node, new Random(seed, hardfork), TREES)
    ask = askOnce(node.url)
  })

  afterAll(() => node.stop())

  it("include every kind of transfer", () => {
    const vias = blocks.flatMap(({ trees }) => trees.flatMap(({ logged }) => logged.map(({ via }) => via)))
    assert.hasAllKeys(new Set(vias), ["transaction", "call", "selfdestruct"])
  })

  for (const { name, dialect, method, allowed } of NODES)
    it.live(`add up to the change of every balance: ${name}, by ${method}`, () =>
      Effect.gen(function* () {
        const { url } = yield* rpcProxy(node.url, answering(dialect === null ? ask : inDialect(ask, dialect), allowed))
        const { reach, events, matches } = yield* watch({ url, chain_id: 31_337 }, [monitor("all", TRANSFERS)])
        for (const { number } of blocks) yield* reach(number)
        const byBlock = Map.groupBy(events("all"), ({ block }) => block.number)
        for (const block of blocks) check(block, byBlock.get(block.number) ?? [])
        const own = matches("all").map(({ id }) => id)
        assert.deepStrictEqual(own.toSorted(), (ids ??= own.toSorted()), `BLOCKWATCHER_TEST_SEED=${seed}`)
      }),
    )

  inRealTime(
    "are never invented, and missed only in reported blocks, if the node has no state diffs",
    Effect.gen(function* () {
      const { url } = yield* rpcProxy(node.url, answering(withOnlyCallTracer(ask), METHODS.debug_traceTransaction))
      const source = yield* makeSource({ ...quick, url, chain_id: 31_337 })
      const batches = yield* scan(source, 1, blocks.length, watching(TRANSFERS))
      const found = batches.flatMap(({ events }) => events).map((event): any => event.fields())
      const byBlock = Map.groupBy(found, ({ block }) => Number(block.number))
      const skipped = batches.flatMap((batch) => batch.skipped ?? [])
      for (const block of blocks) {
        const events = byBlock.get(block.number) ?? []
        if (!skipped.some(({ from, to }) => from <= block.number && block.number <= to)) check(block, events)
        for (const one of block.trees) {
          const logged = linesOf(one.logged)
          for (const line of linesOf(deliveredIn(one, events))) {
            assert.include(logged, line, show(block.number, [one]))
            logged.splice(logged.indexOf(line), 1)
          }
        }
      }
    }),
  )
})
