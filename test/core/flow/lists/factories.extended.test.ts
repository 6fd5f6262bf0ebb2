import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Match } from "../../../../core/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { callData, TRANSFER_CALL } from "../../../plugins/sources/evm-rpc/selectors/scanning.ts"
import { created, CREATED } from "../../../support/factory.ts"
import { waitUntil } from "../../../support/wait.ts"
import { addresses, makeListNetwork, monitor, pay, payments, timeOf, TRANSFERS } from "./list-network.ts"

/** Factory 1 made the contract 11, and factory 2 the contract 22. */
const made = () => new SimulatedChain().mine(1, [by(1, 11), by(2, 22)])
const by = (factory: number, child: number, token = 7) => created(child, { factory: addressOf(factory), token })

/** Each contract logs a transfer. The value is the block's number times 1,000 plus the contract. */
const moves =
  (...children: ReadonlyArray<number>) =>
  (block: number) =>
    children.map((child) => transfer(child, 800, 801, block * 1000 + child))

const factory = { address: { list: "factories" }, event: CREATED, param: "pool", start: 1 }
const pools = monitor("pool", { ...TRANSFERS, address: { factory } })

describe("a list of factories", () => {
  it.live("watches the children of a factory from its joining or `since` until its removal", () =>
    Effect.gen(function* () {
      const { chain, start, receives, storage } = yield* makeListNetwork({
        chain: made().mine(3, moves(11, 22)),
        lists: { factories: addresses(1) },
        monitors: [pools],
      })
      const first = yield* start()
      yield* receives("pool 2011", "pool 3011", "pool 4011")
      // Without their rows, only the lists tell that the matches of the first factory were sent.
      const nothing = { journalDepth: 0, feedRetention: 0, actionRetention: 0, limit: 1000 }
      yield* first.caughtUp
      while (yield* storage.prune({ network: "net", epoch: 1 }, nothing));
      yield* first.changeList("factories", { add: addresses(2), since: timeOf(3) })
      yield* receives("pool 3022", "pool 4022")
      chain.mine(1, (block) => [by(2, 23), ...moves(11, 22, 23)(block)])
      yield* receives("pool 5011", "pool 5022", "pool 5023")
      yield* first.changeList("factories", { remove: addresses(1) })
      yield* first.stop

      yield* start()
      chain.mine(1, moves(11, 22, 23))
      yield* receives("pool 6022", "pool 6023")
      chain.reorg(2, { length: 3, logs: moves(11, 22, 23) })
      yield* receives(...Array<string>(5).fill("retracted"), "pool 5011", "pool 5022", "pool 6022", "pool 7022")
    }),
  )

  it.live("holds up nothing while the past of a new factory cannot be read, and misses nothing of it", () =>
    Effect.gen(function* () {
      const { chain, node, start, receives } = yield* makeListNetwork({
        chain: made().mine(100).mine(1, pay(2)),
        lists: { factories: addresses(1), deposits: [] },
        monitors: [pools, payments],
      })
      const first = yield* start()
      yield* first.caughtUp
      node.fault = (method, [filter]) =>
        method === "eth_getLogs" && Number(filter.fromBlock) === 1
          ? { error: { code: -32_000, message: "try again" } }
          : undefined
      yield* first.changeList("factories", { add: addresses(2) })
      chain.mine(1, moves(11, 22))
      yield* receives("pool 103011")
      const errors = Effect.map(first.monitors, (all) => all.map(({ error }) => error).join())
      assert.include(yield* errors, `searching for the contracts that the factory ${addressOf(2)} made`)
      yield* first.changeList("deposits", { add: addresses(2), since: timeOf(102) })
      yield* receives("paid 102002")
      chain.reorg(2, { length: 3, logs: moves(22) })
      yield* receives("retracted", "retracted")
      yield* first.caughtUp
      yield* first.stop

      node.fault = () => undefined
      yield* start()
      yield* receives("pool 102022", "pool 103022", "pool 104022")
    }),
  )

  it.live("or of their arguments selects calls and the members of `each`, and ends their alerts", () =>
    Effect.gen(function* () {
      const calls = (block: number) =>
        [11, 12, 22].map((child) => ({ to: addressOf(child), input: callData(addressOf(1), block * 1000 + child) }))
      const listed = { factory: { ...factory, args: { token: { list: "tokens" }, fee: { list: "fees" } } } }
      const each = { kind: "state", every: 1, each: listed, reads: { gas: { balance: "$key" } } }
      const { chain, start, storage } = yield* makeListNetwork({
        chain: made().mine(1, [by(1, 12, 8)]),
        lists: { factories: addresses(1), tokens: addresses(7), fees: ["0x1f4"] },
        monitors: [
          monitor("call", { kind: "call", function: TRANSFER_CALL, address: listed }, "factory.args.fee == 500"),
          { ...monitor("each", each), gate: { type: "edge", by: "key" } },
        ],
      })
      const stored = Effect.map(Effect.orDie(storage.payloads("net", 0, 100)), (all) =>
        all.map((text) => JSON.parse(text) as Match),
      )
      const holds = Effect.fnUntraced(function* (...expected: ReadonlyArray<string>) {
        yield* waitUntil(
          expected.join(),
          Effect.map(stored, ({ length }) => length >= expected.length),
        )
        const shown = (yield* stored).map(({ alert, event }) =>
          alert === undefined ? (event["args"] as any).value : `${Number(alert.key)} ${alert.reason ?? alert.status}`,
        )
        assert.sameMembers(shown, [...expected])
      })
      const { changeList, caughtUp } = yield* start()
      yield* caughtUp
      chain.mine(1, [], calls)
      yield* holds("11 firing", "3011")
      assert.deepStrictEqual((yield* stored)[0]!.event["factory"], {
        address: addressOf(1),
        args: { token: addressOf(7), fee: "500" },
      })
      yield* changeList("tokens", { add: addresses(8) })
      yield* changeList("factories", { add: addresses(2) })
      yield* waitUntil(
        "the second factory is searched",
        Effect.map(Effect.orDie(storage.records("net", { after: null, limit: 100 })), (records) =>
          records.some(({ value }) => value.startsWith(addressOf(22))),
        ),
      )
      chain.mine(1, [], calls)
      const before = ["11 firing", "12 firing", "22 firing", "3011", "4011", "4012", "4022"]
      yield* holds(...before)
      yield* changeList("factories", { remove: addresses(1) })
      chain.mine(1, [], calls)
      yield* holds(...before, "11 key_removed", "12 key_removed", "5022")
    }),
  )
})
