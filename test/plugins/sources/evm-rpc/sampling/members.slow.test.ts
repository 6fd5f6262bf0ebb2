import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { encodeAbiParameters, getAddress, parseAbiParameters, toEventSelector, toFunctionSelector } from "viem"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { StateSelector } from "../../../../../plugins/sources/evm-rpc/selectors/state.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { backtest, feedOf } from "../../../../core/history/backtest/support.ts"
import { FACTORY } from "../../../../support/factory.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { ATTEMPTS_OF_CLIENT } from "../../../../support/repeats.ts"
import { waitFor } from "../../../../support/wait.ts"
import { assetsOf, countStateRequests, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

const REGISTRY = addressOf(0x5afe)
const OWNERS = { address: REGISTRY, function: "function getOwners() view returns (address[])" }
const [A, B] = [0xaa, 0xbb].map((n) => getAddress(addressOf(n))) as [string, string]

const encoded = (types: string, ...values: ReadonlyArray<unknown>) =>
  encodeAbiParameters(parseAbiParameters(types), values)

/** The registry gives these owners in a block, or reverts. Every other read gives the block's number. */
const chainWith = (ownersAt: (block: number) => ReadonlyArray<string> | null) =>
  new SimulatedChain({
    state: ({ address }, { number }) => {
      if (address !== REGISTRY) return BigInt(number)
      const owners = ownersAt(number)
      return owners && encoded("address[]", owners)
    },
  })

const problemsOf = (more: Partial<StateSelector>) => {
  const described = evmRpc.describe(stateOf(more))
  return "problems" in described ? described.problems.map(({ path, message }) => `${path}: ${message}`).join("\n") : ""
}

describe("members from the chain", () => {
  it("are refused with the correct form", () => {
    const factory = { address: FACTORY, event: "event Proposed(uint256 id, address[] targets)" }
    const returning = (outputs: string) => ({ ...OWNERS, function: `function all() view returns (${outputs})` })
    for (const [each, expected] of [
      [{ address: REGISTRY }, /^each.function: is missing; .* returns \(address\[\]\)$/],
      [{ function: OWNERS.function }, /^each.address: expected .*address/],
      [
        { ...OWNERS, list: "owners" },
        /^each: expected a table, or either list, or factory, or address and function, or plugin$/,
      ],
      [{ ...OWNERS, address: "$key" }, /^each.address: '\$key' is not a placeholder/],
      [{ ...OWNERS, args: [1] }, /^each.args: expected one value for each parameter/],
      [{ ...OWNERS, function: "getOwners()" }, /^each.function: .* such as function getOwners\(\) view/],
      [returning("address"), /^each.function: must return exactly one array, as in function getOwners/],
      [returning("address[], uint256[]"), /^each.function: must return exactly one array/],
      [returning("(address a, bool b)[]"), /^reads.x.address: '\$key' has the type record, but address is needed$/],
      [returning("uint256[]"), /^reads.x.address: '\$key' has the type int, but address is needed$/],
      [{ factory: { ...factory, param: "id" } }, /^reads.x.address: '\$key' has the type int/],
      [{ factory: { ...factory, param: "target" } }, /^each.factory.param: .* its arguments are id, targets$/],
    ] as const)
      assert.match(problemsOf({ each }), expected)
  })

  it.live("come and go, count once, and keep their alerts while the call reverts", () =>
    Effect.gen(function* () {
      const owners = [[A, B, A], [A, B], null, null, [B], [], [], [A]]
      const chain = chainWith((block) => (block < owners.length ? (owners[block] ?? null) : [A]))
      const node = yield* simulatedNode(chain)
      const selector = stateOf({ each: OWNERS })
      const receiver = new Receiver()
      const { runtime, resources, reached, monitor } = yield* watch(receiver, { url: node.url }, [
        monitorOf("all", selector),
        monitorOf("edge", selector, { gate: { type: "edge", by: "key" } }),
        monitorOf("shared", selector, { gate: { type: "edge", by: "'all'" } }),
        monitorOf("silent", selector, {
          predicate: "reads.x < 2",
          gate: { type: "absence", window: "40s", by: "key" },
        }),
      ])
      yield* reached(chain.mine(3).head.number)
      const error = Effect.map(monitor("all"), (one) => one.error)
      yield* waitFor("the error shows", error, (text) => /each gives no members.*it reverted at 0x/.test(text ?? ""))
      yield* reached(chain.mine(4).head.number)
      yield* waitFor("the error ends", error, (text) => text === null)

      assert.deepStrictEqual(
        receiver.of("all").map(({ key, reads, previous }) => [key, reads.x, previous?.reads.x]),
        [
          [A, "0", undefined],
          [B, "0", undefined],
          [A, "1", "0"],
          [B, "1", "0"],
          [B, "4", "1"],
          [A, "7", undefined],
        ],
      )
      const alertsOf = (id: string) =>
        Effect.map(feedOf(runtime, id), (found) =>
          found.map(({ cursor, alert }) => `${cursor.primary} ${alert!.key} ${alert!.reason ?? alert!.status}`),
        )
      assert.deepStrictEqual(yield* alertsOf("edge"), [
        `0 ${A} firing`,
        `0 ${B} firing`,
        `4 ${A} key_removed`,
        `5 ${B} key_removed`,
        `7 ${A} firing`,
      ])
      assert.deepStrictEqual(yield* alertsOf("shared"), ["0 all firing", "4 all key_removed", "7 all firing"])
      assert.isEmpty(yield* alertsOf("silent"))
      const { skipped } = yield* backtest(resources, monitorOf("new", selector), { from: 0, to: 7 })
      assert.deepStrictEqual(
        skipped.map(({ from }) => from),
        [2, 3],
      )
      assert.include((yield* resources.explain("all", { block: 5 }))[0]!.text, "The member has left")
    }),
  )

  it.live("get no reminder once they leave, also in the block where it is due, and count anew when they return", () =>
    Effect.gen(function* () {
      const chain = chainWith((block) => (block === 5 ? [B] : block > 5 ? [A] : [A, B]))
      const node = yield* simulatedNode(chain)
      const gate = { type: "edge", by: "key", repeat: "1m" } as const
      const { runtime, reached } = yield* watch(new Receiver(), { url: node.url }, [
        monitorOf("edge", stateOf({ each: OWNERS }), { gate }),
      ])
      yield* reached(chain.mine(12).head.number)
      const found = yield* feedOf(runtime, "edge")
      assert.deepStrictEqual(
        found.map(({ cursor, alert }) => [cursor.primary, alert!.key, alert!.reason ?? alert!.reminder ?? 0]),
        [
          [0, A, 0],
          [0, B, 0],
          [5, A, "key_removed"],
          [5, B, 1],
          [6, A, 0],
          [6, B, "key_removed"],
          [11, A, 1],
        ],
      )
    }),
  )

  it.live("cost one more request for all monitors, unless the predicate rules out the block; ago costs none", () =>
    Effect.gen(function* () {
      const chain = chainWith(() => [A]).mine(2)
      const node = yield* simulatedNode(chain)
      const { reached } = yield* watch(new Receiver(), { url: node.url }, [
        monitorOf("plain", stateOf()),
        monitorOf("ago", stateOf({ ago: "24s" })),
        ...["a", "b"].map((id) =>
          monitorOf(id, stateOf({ each: OWNERS }), { predicate: "block.number < 6 && reads.x > 0" }),
        ),
      ])
      yield* reached(2)
      const counter = countStateRequests(node)
      yield* reached(chain.mine(3).head.number)
      assert.strictEqual(counter.requests, 2 * 3)
      yield* reached(chain.mine(4).head.number)
      assert.strictEqual(counter.requests, 2 * 3 + 4)
    }),
  )

  it.live("leave late if the call is deferred, and with the next sample if it cannot be read", () =>
    Effect.gen(function* () {
      const chain = chainWith((block) => [A, B].slice(Math.floor(block / 2))).mine(1)
      const node = yield* simulatedNode(chain)
      const receiver = new Receiver()
      const selector = stateOf({ each: OWNERS })
      const { runtime, reached, monitor } = yield* watch(receiver, { url: node.url, start: 1 }, [
        monitorOf("all", selector),
        monitorOf("edge", selector, { gate: { type: "edge", by: "key" } }),
      ])
      yield* reached(1)
      let failures = 0
      node.fault = (method, [, at]) => {
        const block = method === "eth_call" ? (chain.byHash(at.blockHash)?.number ?? Number(at)) : null
        const fails = block === 4 || (block === 2 && failures++ < ATTEMPTS_OF_CLIENT)
        return fails ? { error: { code: -32603, message: "internal error" } } : undefined
      }
      yield* reached(chain.mine(1).head.number)
      yield* reached(chain.mine(4).head.number)
      const found = yield* waitFor("both have left", feedOf(runtime, "edge"), ({ length }) => length === 4)
      assert.deepStrictEqual(
        found.slice(2).map(({ cursor, alert }) => [cursor.primary, alert!.key, alert!.reason]),
        [
          [2, A, "key_removed"],
          [5, B, "key_removed"],
        ],
      )
      yield* waitFor("the error shows", monitor("all"), ({ error }) => /block 4 .*no node answered/.test(error ?? ""))
      assert.deepStrictEqual(
        receiver.of("all").map(({ block, key }) => [block.number, key]),
        [
          [1, A],
          [1, B],
          [2, B],
          [3, B],
        ],
      )
    }),
  )

  it.live("show a wrong read before the first sample, and more members than the limit", () =>
    Effect.gen(function* () {
      const many = Array.from({ length: 10_001 }, (_, i) => BigInt(i))
      const chain = new SimulatedChain({
        state: ({ data }) =>
          data === toFunctionSelector("ids()")
            ? encoded("uint256[]", many)
            : data === toFunctionSelector("getOwners()")
              ? encoded("address[]", [A])
              : null,
      }).mine(1)
      const node = yield* simulatedNode(chain)
      const each = { address: REGISTRY, function: "function ids() view returns (uint256[])" }
      const { reached, monitor } = yield* watch(new Receiver(), { url: node.url, start: 1 }, [
        monitorOf("rare", stateOf({ every: 1000, each: OWNERS })),
        monitorOf("many", stateOf({ each, reads: { x: { balance: A } } }), { predicate: "key == 7" }),
      ])
      yield* reached(1)
      yield* waitFor(
        "the limit is reported",
        monitor("many"),
        ({ error }) => error?.includes("each has more than 10000 members") === true,
      )
      yield* waitFor(
        "the trial ends",
        monitor("rare"),
        ({ error }) => error?.includes("reads.x has no value for 1 of 1 member") === true,
      )
    }),
  )

  for (const [type, values, shown] of [
    ["uint256", [0n, 2n ** 200n], ["0", `${2n ** 200n}`]],
    ["int8", [-1, 5], ["-1", "5"]],
    ["bytes32", [`0x${"00".repeat(32)}`, `0x${"ab".repeat(32)}`]],
    ["string", ["followed", "a b\0é"]],
    ["bool", [false, true]],
    ["uint256[]", [[], [1n, 2n]], ["[]", '["1","2"]']],
    [
      "(address,(string,bool))",
      [
        [A, ["a b", true]],
        [B, ["", false]],
      ],
      [`["${A.toLowerCase()}",["a b",true]]`, `["${B.toLowerCase()}",["",false]]`],
    ],
  ] as const)
    it.live(`may have the type ${type}, from a function or a factory, also after a restart`, () =>
      Effect.gen(function* () {
        const event = `event Proposed(${type} id)`
        const callOf = (value: unknown) => toFunctionSelector(`state(${type})`) + encoded(type, value).slice(2)
        const chain = new SimulatedChain({
          state: ({ address, data }) =>
            address === REGISTRY
              ? encoded(`${type}[], address`, values, A)
              : BigInt(1 + values.map(callOf).indexOf(data)),
        })
        chain.mine(
          1,
          values.map((value) => ({ address: FACTORY, topics: [toEventSelector(event)], data: encoded(type, value) })),
        )
        const node = yield* simulatedNode(chain)
        const reads = { x: { address: A, function: `function state(${type}) view returns (uint8)`, args: ["$key"] } }
        const page = `function page(uint256 size) view returns (${type}[] ids, address next)`
        const receiver = new Receiver()
        const monitors = [
          monitorOf("call", stateOf({ each: { address: REGISTRY, function: page, args: [10] }, reads })),
          monitorOf(
            "factory",
            stateOf({ each: { factory: { address: FACTORY, event, param: "id", start: 1 } }, reads }),
          ),
        ]
        const start = watch(receiver, { url: node.url, start: 1 }, monitors, `${yield* temporaryFolder}/rows.db`)
        yield* Effect.scoped(Effect.flatMap(start, ({ reached }) => reached(1)))
        chain.mine(1)
        yield* (yield* start).reached(2)
        const [first, second] = shown ?? values
        for (const { id } of monitors)
          assert.deepStrictEqual(
            receiver.of(id).map(({ key, reads: { x }, previous }) => [key, x, previous?.reads.x]),
            [
              [first, "1", undefined],
              [second, "2", undefined],
              [first, "1", "1"],
              [second, "2", "2"],
            ],
          )
      }),
    )

  it.live("may be tuples, whose components are placeholders, and leave with their alerts", () =>
    Effect.gen(function* () {
      const type = "(string symbol, address token)[]"
      const tokens = [A, B].map((token, i) => ({ symbol: `T${i}`, token }))
      const chain = new SimulatedChain({
        state: ({ address }, { number }) =>
          address === REGISTRY ? encoded(type, tokens.slice(0, 2 - number)) : BigInt(address),
      }).mine(1)
      const node = yield* simulatedNode(chain)
      const each = { address: REGISTRY, function: `function all() view returns (${type})` }
      const { runtime, reached } = yield* watch(new Receiver(), { url: node.url }, [
        monitorOf("m", stateOf({ each, reads: { x: assetsOf("$key.token") } }), {
          predicate: `reads.x == ${BigInt(B)}`,
          gate: { type: "edge", by: "key" },
        }),
      ])
      yield* reached(1)
      assert.deepStrictEqual(
        (yield* feedOf(runtime, "m")).map(({ alert }) => `${alert!.key} ${alert!.reason ?? alert!.status}`),
        ["firing", "key_removed"].map((status) => `["T1","${B.toLowerCase()}"] ${status}`),
      )
    }),
  )

  it.live("report a key that is too long", () =>
    Effect.gen(function* () {
      const event = "event Named(string name)"
      const logs = ["é".repeat(2000), "short"].map((name) => ({
        address: FACTORY,
        topics: [toEventSelector(event)],
        data: encoded("string", name),
      }))
      const node = yield* simulatedNode(new SimulatedChain().mine(1, logs))
      const selector = stateOf({
        each: { factory: { address: FACTORY, event, param: "name", start: 1 } },
        reads: { x: { balance: A } },
      })
      const receiver = new Receiver()
      const { reached, monitor } = yield* watch(receiver, { url: node.url, start: 1 }, [monitorOf("m", selector)])
      yield* reached(1)
      assert.deepStrictEqual(
        receiver.of("m").map(({ key }) => key),
        ["short"],
      )
      assert.include((yield* monitor("m")).error, "the limit of 256 bytes")
    }),
  )
})
