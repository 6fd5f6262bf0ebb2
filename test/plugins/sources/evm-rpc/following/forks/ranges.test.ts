import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { endOf, type SourceEvent } from "../../../../../../core/plugin/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { answer } from "../../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../../../../server/devnet/simulated/view.ts"
import { created } from "../../../../../support/factory.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick, scan, watching } from "../../driver.ts"
import { live } from "../../live.ts"
import { moved, ofChildren } from "../../routing/factories/children.ts"

type Logs = (block: number) => ReadonlyArray<LogSpec>

const at =
  (wanted: number, ...logs: ReadonlyArray<LogSpec>): Logs =>
  (block) =>
    block === wanted ? logs : []

const blocksOf = (events: ReadonlyArray<SourceEvent>) => events.map(({ cursor }) => cursor.primary)

const covers = ({ fromBlock, toBlock }: any, block: number) => Number(fromBlock) < block && block < Number(toBlock)

/** The forks part after block 10. The first `eth_getLogs` for block 30 that `isHit` accepts comes from the orphaned one. */
const setUp = Effect.fnUntraced(function* (orphaned: Logs, canonical: Logs, isHit = (_filter: any) => true) {
  const chain = new SimulatedChain().mine(10, canonical).mine(170, orphaned)
  const other = yield* simulatedNode(chain.fork())
  chain.reorg(170, { logs: canonical })
  const node = yield* simulatedNode(chain)
  const seen = { lies: 0 }
  node.misbehave({
    name: "other-fork",
    says: "answers once from another fork",
    answer: ({ method, params }, _, honest) =>
      method === "eth_getLogs" && covers(params[0], 30) && isHit(params[0]) && seen.lies++ === 0
        ? answer(other, method, params)
        : honest(),
  })
  const source = yield* makeSource({ ...quick, url: node.url })
  const scanned = (interests?: Parameters<typeof scan>[3]) =>
    Effect.map(scan(source, 0, 99, interests), (batches) => batches.flatMap(({ events }) => events))
  return { node, other, source, seen, scanned }
})

const deposit = transfer(1, 2, 3, 4)

describe("logs of an orphaned fork inside a range", () => {
  live(
    "are replaced by the canonical ones while catching up",
    Effect.gen(function* () {
      const { source } = yield* setUp(at(30, deposit), at(31, deposit))
      const { driven } = yield* drive(source)
      yield* waitUntil("the head is reached", () => driven.upTo === 180)
      assert.deepStrictEqual(blocksOf(driven.events), [31])
    }),
  )

  live(
    "are found in one filter's answer, with a few headers for many blocks",
    Effect.gen(function* () {
      const busy: Logs = (block) => (block === 30 ? [] : [transfer(7, 8, 9, 1)])
      const { node, seen, scanned } = yield* setUp(at(30, deposit), busy, (filter: any) => !filter.address)
      const event = { kind: "event", event: TRANSFER } as const
      const interests = [
        { id: "busy", selector: { ...event, address: addressOf(7) } },
        { id: "deposits", selector: { ...event, args: { to: addressOf(3) } } },
      ]
      assert.lengthOf(yield* scanned({ version: 1, interests }), 98)
      assert.strictEqual(seen.lies, 2)
      assert.isBelow(node.counts.get("eth_getBlockByNumber")!, 30)
    }),
  )

  live(
    "are found if a request for part of the range reaches that fork, even without a log",
    Effect.gen(function* () {
      const { node, other, scanned } = yield* setUp(
        () => [],
        (block) => (block === 1 || block === 31 ? [deposit] : []),
        () => false,
      )
      let request: number | undefined
      node.fault = (method, params) => {
        if (method === "eth_getLogs" && params[0].toBlock - params[0].fromBlock >= 50)
          return { error: { code: -32005, message: "block range is too large" } }
        if (method === "eth_getLogs" && covers(params[0], 30)) request ??= node.requests
        return request === node.requests ? answer(other, method, params) : undefined
      }
      assert.deepStrictEqual(blocksOf(yield* scanned()), [1, 31])
    }),
  )

  live(
    "hide no contract of a factory",
    Effect.gen(function* () {
      const { scanned } = yield* setUp(at(30, created(1)), at(31, created(2), moved(1), moved(2)))
      const events = yield* scanned(watching(ofChildren()))
      assert.deepStrictEqual(
        events.map((event) => event.fields()["address"]),
        [moved(2).address],
      )
    }),
  )
})

live(
  "a fork inside a range is narrowed down by stored hashes, but not by those above a block that is known to be orphaned",
  Effect.gen(function* () {
    const chain = new SimulatedChain().mine(30)
    const anchorsAt = (...blocks: Array<number>) =>
      blocks.map((primary) => ({ primary, hash: chain.at(primary)!.hash }))
    const [anchors, storedAnchors] = [anchorsAt(30, 20, 10), anchorsAt(30, 25, 20, 17, 14, 10)]
    const orphaned = yield* simulatedNode(chain.fork())
    chain.reorg(15, { length: 16 })
    const node = yield* simulatedNode(chain)
    node.fault = (method, params) => (Number(params[0]) === 25 ? answer(orphaned, method, params) : undefined)
    const source = yield* makeSource({ ...quick, url: node.url })
    const { driven } = yield* drive(source, { cursor: endOf(30), anchors, storedAnchors })
    yield* waitUntil("the run ends", () => driven.exit !== undefined)
    assert.deepInclude(driven.outcome, { _tag: "Invalidated", from: endOf(14) })
  }),
)
