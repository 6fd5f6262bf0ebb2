import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { layerPostgres, layerSqlite } from "../../../../core/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { addresses, makeListNetwork, monitor, pay, payments, timeOf, TRANSFERS } from "./list-network.ts"

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i)

describeEachDatabase("changes of a list on %s", (name) => {
  const newStorage =
    name === "SQLite"
      ? Effect.sync(() => layerSqlite({ path: ":memory:" }))
      : Effect.map(newDatabase, (url) => layerPostgres({ url }))

  it.live("count from the next block, whichever process makes them, across a restart and a reorg", () =>
    Effect.gen(function* () {
      const { chain, start, receives } = yield* makeListNetwork({ database: yield* newStorage })
      const [first, other] = [yield* start(), yield* start(Effect.never)]
      chain.mine(1, pay(1, 2))
      yield* receives("paid 2001")
      yield* other.changeList("deposits", { add: addresses(2), remove: addresses(1) })
      chain.mine(1, pay(1, 2))
      yield* receives("paid 3002")
      assert.deepInclude(yield* first.recheckNetwork("net", { from: 1 }), { found: 0 })

      yield* first.stop
      chain.reorg(2, { length: 3, logs: pay(1, 2) })
      const second = yield* start()
      yield* receives("retracted", "retracted", "paid 2001", "paid 2002", "paid 3002", "paid 4002")

      const odd = ["it's ?", "a\\?b $1", "Zürich 🙂"]
      yield* other.putList({ id: "odd", values: odd })
      assert.deepStrictEqual((yield* second.lists).at(-1)!.values(), odd)
      yield* second.deleteList("odd")
      assert.lengthOf(yield* other.lists, 1)
    }),
  )

  it.live("move an address after the head with each payment in one list, across a restart and a reorg", () =>
    Effect.gen(function* () {
      const { chain, start, receives } = yield* makeListNetwork({
        database: yield* newStorage,
        chain: new SimulatedChain().mine(1).mine(3, pay(1)),
        config: { confirmations: 2 },
        lists: { deposits: addresses(1), frozen: [] },
        monitors: [payments, monitor("frozen", { ...TRANSFERS, args: { to: { list: "frozen" } } })],
      })
      const [first, other] = [yield* start(), yield* start(Effect.never)]
      yield* receives("paid 2001")
      const move = other.changeList("deposits", { remove: addresses(1), moveTo: "frozen", afterHead: true })
      yield* move
      yield* first.stop
      chain.mine(1, pay(1)).mine(2)
      yield* move
      const { runtime } = yield* start()
      yield* receives("paid 3001", "paid 4001", "frozen 5001")
      chain.reorg(4, { length: 5, logs: pay(1) })
      yield* waitForCheckpoint(runtime, "net", 6)
      yield* receives("retracted", "retracted", "paid 4001", "frozen 5001", "frozen 6001")
    }),
  )

  it.live("deliver each payment from their mark on once, while ranges are read ahead and the owner restarts", () =>
    Effect.gen(function* () {
      const [blocks, accounts] = [250, range(2, 9)]
      const paidIn = (block: number) => accounts.filter((account) => account % 10 === block % 10)
      const chain = new SimulatedChain().mine(blocks, (block) => pay(...paidIn(block))(block))
      const listNetwork = yield* makeListNetwork({
        database: yield* newStorage,
        chain,
        config: { max_block_range: 10 },
      })
      listNetwork.node.latencyMs = 10
      const other = yield* listNetwork.start(Effect.never)
      let owner = yield* listNetwork.start()
      for (const account of accounts) {
        const asked = listNetwork.node.requests
        yield* waitUntil("the network reads on", () => listNetwork.node.requests > asked + 1)
        yield* (account % 3 === 0 ? other : owner).changeList("deposits", { add: addresses(account) })
        if (account !== 6) continue
        yield* owner.stop
        owner = yield* listNetwork.start()
      }
      const expected = (yield* listNetwork.marks).flatMap(({ addsFrom }, i) =>
        range(Math.max(1, addsFrom), blocks)
          .filter((block) => paidIn(block).includes(accounts[i]!))
          .map((block) => `paid ${block * 1000 + accounts[i]!}`),
      )
      yield* waitUntil(
        "all marks are closed",
        Effect.map(listNetwork.marks, (marks) => chain.mine(1) && marks.every(({ isOpen }) => !isOpen)),
      )
      yield* owner.caughtUp
      yield* listNetwork.receives(...expected)
    }),
  )
})

describe("a change with since", () => {
  it.live("delivers earlier payments once, even where the rows of delivered ones are pruned", () =>
    Effect.gen(function* () {
      const tested = monitor("tested", TRANSFERS, 'args.to in list("deposits")')
      const chain = new SimulatedChain().mine(1300, (block) => ([9, 10, 1299].includes(block) ? pay(1, 2)(block) : []))
      const { start, receives, storage } = yield* makeListNetwork({ chain, monitors: [payments, tested] })
      const both = (...values: ReadonlyArray<number>) => values.flatMap((value) => [`paid ${value}`, `tested ${value}`])
      const first = yield* start()
      yield* receives(...both(9001, 10_001, 1_299_001))
      yield* first.caughtUp
      const nothing = { journalDepth: 5, feedRetention: 0, actionRetention: 0, limit: 1000 }
      while (yield* storage.prune({ network: "net", epoch: 1 }, nothing));
      assert.isEmpty(yield* storage.payloads("net", 0, 100))

      yield* first.changeList("deposits", { remove: addresses(1) })
      yield* first.changeList("deposits", { add: addresses(1, 2), since: timeOf(10) })
      yield* receives(...both(10_002, 1_299_002))

      yield* first.stop
      yield* (yield* start(Effect.never)).changeList("deposits", { add: addresses(2), since: new Date(0) })
      yield* start()
      yield* receives(...both(9002))
    }),
  )

  it.live("hides no payment of a fork that the network has yet to notice", () =>
    Effect.gen(function* () {
      const config = { max_block_range: 100, poll_interval_ms: 600_000 }
      const { chain, start, receives } = yield* makeListNetwork({ chain: new SimulatedChain().mine(300), config })
      const server = yield* start()
      yield* server.caughtUp
      chain.reorg(250, { logs: (block) => (block === 70 ? pay(1)(block) : block === 80 ? pay(2)(block) : []) })
      yield* server.changeList("deposits", { add: addresses(2), since: timeOf(30) })
      yield* waitFor("the other fork is noticed", server.monitors, ([paid]) => paid!.error !== null)
      yield* server.stop
      yield* (yield* start()).caughtUp
      yield* receives("paid 70001", "paid 80002")
    }),
  )

  it.live("steps back by the margin of a source whose times trail the clock, also if no block is later yet", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(10, pay(2, 3))
      const { start, receives } = yield* makeListNetwork({ chain, sinceMargin: 2 })
      const { changeList, caughtUp } = yield* start()
      yield* caughtUp
      yield* changeList("deposits", { add: addresses(2), since: timeOf(10) })
      yield* receives("paid 8002", "paid 9002", "paid 10002")
      yield* changeList("deposits", { add: addresses(3), since: timeOf(15) })
      yield* receives("paid 9003", "paid 10003")
    }),
  )

  it.live("shows blocks that cannot be read at the monitor, holds up nothing else, and delivers when they can", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, pay(2)).mine(8).mine(1, pay(3))
      const { start, receives, node, storage } = yield* makeListNetwork({ chain })
      const { changeList, caughtUp, monitors } = yield* start()
      yield* caughtUp
      node.fault = (method, [block]) =>
        method === "eth_getBlockByNumber" && block === "0x1" ? { result: null } : undefined
      yield* changeList("deposits", { add: addresses(2), since: timeOf(1) })
      yield* changeList("deposits", { add: addresses(3), since: timeOf(10) })
      const error = Effect.map(Effect.orDie(monitors), ([first]) => first!.error)
      yield* waitUntil("the error shows", Effect.map(error, Boolean))
      assert.include(yield* error, "'since' cannot be read again")
      const stored = Effect.orDie(storage.payloads("net", 10, 10))
      yield* waitUntil(
        "the other past is read",
        Effect.map(stored, ({ length }) => length > 0),
      )
      node.fault = () => undefined
      yield* receives("paid 1002", "paid 10003")
      yield* waitUntil(
        "the error clears",
        Effect.map(error, (text) => text === null),
      )
    }),
  )
})
