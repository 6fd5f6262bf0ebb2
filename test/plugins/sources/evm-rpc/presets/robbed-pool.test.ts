import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { type Address, getAddress, parseEther } from "viem"
import { Feed } from "../../../../../core/index.ts"
import { TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { THIEF, WALLET } from "../../../../support/constants.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

const [POOL, OTHER_POOL, QUIET, COLD] = ["a1", "b2", "c3", "d4"].map((byte) => getAddress(`0x${byte.repeat(20)}`)) as [
  Address,
  Address,
  Address,
  Address,
]

it.live("a match is found by the address that it is about, although its event lacks it, and has its amount", () =>
  Effect.gen(function* () {
    const { node, chain, runtime, resources, catchUp } = yield* startInspector
    const feed = Context.get(runtime, Feed)
    const token = yield* wait(() => chain.token())
    const fund = (address: Address, ether: string) =>
      wait(() => node.client.setBalance({ address, value: parseEther(ether) }))
    yield* Effect.all([fund(POOL, "10"), fund(OTHER_POOL, "10"), fund(QUIET, "10")])
    yield* wait(() => chain.send(token, "mint(address,uint256)", WALLET, 9_000_000n))
    yield* catchUp
    const put = (id: string, selector: object, more: object = {}) =>
      resources.putMonitor({ id, network: "local", selector, sinks: [], ...more })
    const falls = { predicate: "reads.balance < highest.balance.value", gate: { type: "edge" } }
    const state = { kind: "state", every: 1, window: "1h" }
    yield* put("coin", { ...state, reads: { balance: { balance: POOL, trusted: [COLD] } } }, falls)
    const balanceOf = { address: token, function: "function balanceOf(address) returns (uint256)", args: [WALLET] }
    yield* put("token", { ...state, reads: { balance: { ...balanceOf, decimals: 6, unit: "USD" } } }, falls)
    const each = [
      { key: "robbed", pool: OTHER_POOL },
      { key: "quiet", pool: QUIET },
    ]
    const byKey = { ...falls, gate: { type: "edge", by: "key" } }
    yield* put("table", { ...state, each, reads: { balance: { balance: "$pool" } } }, byKey)
    yield* put("logs", { kind: "event", address: [token, QUIET], event: TRANSFER, include: ["token"] })
    yield* put("paid", { kind: "transaction", from: ACCOUNT, to: THIEF })
    yield* Effect.andThen(catchUp, catchUp)

    yield* Effect.all([fund(POOL, "2.5"), fund(OTHER_POOL, "1")])
    const data = callData("transfer(address,uint256)", THIEF, 1_234_567n)
    yield* wait(() => chain.transact({ account: WALLET, to: token, data }))
    yield* wait(() => chain.transact({ account: ACCOUNT, to: THIEF, value: parseEther("1.5") }))
    const { items } = yield* waitFor("five matches", feed.matches({}), (page) => page.items.length === 5, 30_000)

    const found = (search: string) =>
      Effect.map(feed.matches({ search }), (page) =>
        [...new Set(page.items.map(({ match }) => match.monitor))].toSorted(),
      )
    const expected = [["coin"], ["table"], [], [], ["logs", "token"], ["logs", "token"]]
    const searched = Effect.forEach([POOL.toLowerCase(), OTHER_POOL, QUIET, COLD, WALLET, token], found)
    assert.deepStrictEqual(yield* searched, expected)

    // The past stays as it was.
    yield* put("coin", { ...state, reads: { balance: { balance: QUIET } } }, falls)
    for (const id of ["token", "table"]) yield* resources.deleteMonitor(id)
    assert.deepStrictEqual(yield* searched, expected)

    const amounts = yield* Effect.forEach(items, ({ match }) =>
      Effect.map(resources.message(match), ({ amount }) => [match.monitor, amount] as const),
    )
    assert.deepInclude(Object.fromEntries(amounts), {
      coin: { value: "7.5", asset: "ETH", token: null },
      token: { value: "1.234567", asset: "USD", token },
      logs: { value: "1.234567", asset: "USD", token },
      paid: { value: "1.5", asset: "ETH", token: null },
    })
  }),
)
