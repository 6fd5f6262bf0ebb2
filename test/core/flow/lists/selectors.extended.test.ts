import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { encodeEventTopics, encodeFunctionData, parseAbi, toHex } from "viem"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { created, CREATED, FACTORY } from "../../../support/factory.ts"
import { waitUntil } from "../../../support/wait.ts"
import { addresses, DEPOSITS, makeListNetwork, monitor, pay, payments, timeOf, TRANSFERS } from "./list-network.ts"

const NAMED = "event Named(string indexed name, int64 indexed id, bytes4 indexed tag, uint256 value)"
const SET = "function set(uint256 value)"

const named = (name: string, id: bigint, tag: `0x${string}`, value: number) => ({
  address: addressOf(900),
  topics: encodeEventTopics({ abi: parseAbi([NAMED]), args: { name, id, tag } }) as ReadonlyArray<string>,
  data: toHex(value, { size: 32 }),
})

const send = (from: number, to: number, value: number) => ({
  from: addressOf(from),
  to: addressOf(to),
  value,
  input: encodeFunctionData({ abi: parseAbi([SET]), args: [BigInt(value)] }),
})

describe("a list", () => {
  it.live.each([0, 2000])("selects by every kind of address, at once or late, next to %i other values", (others) =>
    Effect.gen(function* () {
      const factory = { address: FACTORY, event: CREATED, param: "pool", start: 1 }
      const { chain, start, receives } = yield* makeListNetwork({
        lists: { deposits: addresses(1, ...Array.from({ length: others }, (_, i) => 10_000 + i)) },
        monitors: [
          monitor("contract", { ...TRANSFERS, address: DEPOSITS }),
          monitor("child", { ...TRANSFERS, address: { factory }, args: { to: DEPOSITS } }),
          monitor("call", { kind: "call", address: DEPOSITS, function: SET }),
          monitor("sender", { kind: "transaction", from: DEPOSITS }),
          monitor("coin", { kind: "native_transfer", to: DEPOSITS, depth: "any" }),
          monitor("included", { ...TRANSFERS, include: ["transaction"] }, 'args.to in list("deposits")'),
        ],
      })
      const { changeList } = yield* start()
      const inner = (to: number) => ({ ...send(8, 9, 0), calls: [{ to: addressOf(to), value: 10 + to }] })
      chain.mine(1, [created(700)]).mine(
        1,
        [1, 2, 3].flatMap((n) => [transfer(n, 8, 9, n), transfer(700, 8, n, n)]),
        [1, 2, 3].flatMap((n) => [send(8, n, n), send(n, 9, n), inner(n)]),
      )
      const of = (n: number) => [
        ...["contract", "child", "call", "sender", "coin", "included"].map((id) => `${id} ${n}`),
        `coin ${10 + n}`,
      ]
      yield* receives(...of(1))
      yield* changeList("deposits", { add: addresses(2), since: timeOf(3) })
      yield* receives(...of(2))
    }),
  )

  it.live("holds strings, integers and bytes for indexed arguments and predicates", () =>
    Effect.gen(function* () {
      const selector = { kind: "event", event: NAMED }
      const { chain, start, receives } = yield* makeListNetwork({
        lists: { name: ["Alice"], id: ["-5", "0x10"], tag: ["0xAABBCCDD"] },
        monitors: [
          ...["name", "id", "tag"].map((list) => monitor(list, { ...selector, args: { [list]: { list } } })),
          monitor("tested", selector, 'args.id in list("id") && !(args.tag in list("tag"))'),
        ],
      })
      yield* start()
      chain.mine(1, [
        named("Alice", 5n, "0x00000000", 1),
        named("alice", -5n, "0xaabbccdd", 2),
        named("", 16n, "0x00000000", 3),
      ])
      yield* receives("name 1", "id 2", "tag 2", "id 3", "tested 3")
    }),
  )

  it.live("asks the node for no logs while it is empty, and has its current members in a monitor's test", () =>
    Effect.gen(function* () {
      const { chain, node, start } = yield* makeListNetwork({ lists: { deposits: [] } })
      const { changeList, testMonitor, caughtUp } = yield* start()
      chain.mine(1, pay(1, 2))
      yield* caughtUp
      assert.strictEqual(node.count("eth_getLogs"), 0)
      yield* changeList("deposits", { add: addresses(2) })
      const found = yield* testMonitor(payments, 2)
      assert.lengthOf(found, 1)
      assert.deepInclude(found[0]!.event["args"] as object, { value: "2002" })
    }),
  )

  it.live("selects pending transactions", () =>
    Effect.gen(function* () {
      const { chain, node, start, receives } = yield* makeListNetwork({ monitors: [] })
      const { putNetwork, putMonitor, changeList } = yield* start()
      yield* putNetwork({
        id: "pool",
        module: "evm-mempool",
        config: { chain_id: 1, url: node.url, poll_interval_ms: 20 },
      })
      yield* putMonitor({ ...monitor("pending", { kind: "transaction", to: DEPOSITS }), network: "pool" })
      yield* waitUntil("the source polls", () => node.count("eth_getFilterChanges") > 0)
      yield* changeList("deposits", { add: addresses(2), remove: addresses(1) })
      for (const to of [1, 3, 2]) chain.pool.add(send(8, to, to))
      yield* receives("pending 2")
    }),
  )
})
