import { assert, it } from "@effect/vitest"
import { Context, Effect, Stream } from "effect"
import { encodeFunctionData, type Hex, keccak256, parseAbi, parseUnits, toHex } from "viem"
import { Feed } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { documentedResource } from "../support/code-blocks.ts"
import standard from "../support/contracts/Standard.json" with { type: "json" }
import { waitForCheckpoint } from "../support/network.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"

const abi = parseAbi([
  "function initialize(string symbol)",
  "function mint(address to, uint256 value)",
  "function approve(address spender, uint256 value)",
  "function pause()",
  "function unpause()",
  "function grantRole(bytes32 role, address account)",
  "function update(int256 answer)",
] as Array<string>)

const deployToken = Effect.gen(function* () {
  const { client, url } = yield* anvil()
  const mined = (sending: () => Promise<Hex>) =>
    Effect.promise(async () => client.waitForTransactionReceipt({ hash: await sending(), pollingInterval: 10 }))
  const token = yield* mined(() => client.sendTransaction({ account: ACCOUNT, data: standard.Token.bytecode as Hex }))
  const callAs = Effect.fnUntraced(function* (account: Hex, functionName: string, ...args: ReadonlyArray<unknown>) {
    const data = encodeFunctionData({ abi, functionName, args })
    const receipt = yield* mined(() => client.sendTransaction({ account, to: token.contractAddress!, data }))
    return Number(receipt.blockNumber)
  })
  const config = { url, chain_id: 31337, poll_interval_ms: 20, confirmations: 0, start: 1 }
  const call = (name: string, ...args: ReadonlyArray<unknown>) => callAs(ACCOUNT, name, ...args)
  return { client, mined, token, call, callAs, config }
})

it.live("the manual's monitors fire on their incidents, and not on near misses", () =>
  Effect.gen(function* () {
    const { token, call, config } = yield* deployToken
    const sender = documentedResource("heavy-sender")
    sender["selector"].address = token.contractAddress
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [{ id: "mainnet", module: "evm-rpc", config }],
        sinks: [{ id: "alerts", deliver: () => Effect.void }],
        monitors: [documentedResource("new-minter"), documentedResource("bursts"), sender],
      },
    })

    yield* call("initialize", "USDC")
    yield* call("grantRole", keccak256(toHex("PAUSER_ROLE")), ACCOUNT)
    const granted = yield* call("grantRole", keccak256(toHex("MINTER_ROLE")), ACCOUNT)
    const atLimit = yield* call("mint", ACCOUNT, 500_000_000_000n)
    yield* waitForCheckpoint(runtime, "mainnet", atLimit)
    const [held] = yield* resourcesOf(runtime).explain("heavy-sender", { block: atLimit })
    assert.include(held!.text, "within 1 h, and must be above 500000000000")
    const over = yield* call("mint", ACCOUNT, 1n)
    const large = yield* Effect.replicateEffect(call("mint", ACCOUNT, 10n ** 12n), 3)

    yield* waitForCheckpoint(runtime, "mainnet", large.at(-1)!)
    const { items } = yield* Context.get(runtime, Feed).matches({ first: 100, after: "0" })
    const found = items.map(({ match }: any) => [match.monitor, match.event.block.number])
    assert.sameDeepMembers(found, [
      ["new-minter", granted],
      ...[over, ...large].map((block) => ["heavy-sender", block]),
      ...large.map((block) => ["bursts", block]),
    ])
  }),
)

it.live("the manual's monitor fires when two feeds deviate either way or are too high, and not at the bounds", () =>
  Effect.gen(function* () {
    const { client, mined, config } = yield* deployToken
    const monitor = documentedResource("feeds-deviate")
    const feeds: Array<Hex> = []
    for (const name of ["a", "b"]) {
      const feed = yield* mined(() => client.sendTransaction({ account: ACCOUNT, data: standard.Feed.bytecode as Hex }))
      feeds.push((monitor["selector"].reads[name].address = feed.contractAddress!))
    }
    let minute = ((yield* Effect.promise(() => client.getBlock())).timestamp / 60n + 10n) * 60n
    /** Returns the first block of the next minute, which is sampled. */
    const quote = Effect.fnUntraced(function* (prices: ReadonlyArray<string>) {
      for (const [i, to] of feeds.entries()) {
        const data = encodeFunctionData({ abi, functionName: "update", args: [parseUnits(prices[i]!, 8)] })
        yield* mined(() => client.sendTransaction({ account: ACCOUNT, to, data }))
      }
      yield* Effect.promise(() => client.setNextBlockTimestamp({ timestamp: (minute += 60n) }))
      yield* Effect.promise(() => client.mine({ blocks: 1 }))
      return Number(yield* Effect.promise(() => client.getBlockNumber({ cacheTime: 0 })))
    })
    // So that no minute begins between the updates of the two feeds.
    yield* Effect.promise(() => client.setBlockTimestampInterval({ interval: 1 }))
    const start = yield* quote(["2000", "2000"])
    const steps = [
      [["2040", "2000"], undefined],
      [["2000", "2040"], undefined],
      [["2000", "2040.01"], "firing"],
      [["2000", "2000"], "resolved"],
      [["2040.01", "2000"], "firing"],
      [["9999", "10000"], "resolved"],
      [["9999", "10000.01"], "firing"],
    ] as const
    const blocks = yield* Effect.forEach(steps, ([prices]) => quote(prices))
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [{ id: "mainnet", module: "evm-rpc", config: { ...config, start } }],
        sinks: [{ id: "alerts", deliver: () => Effect.void }],
        monitors: [monitor],
      },
    })

    yield* waitForCheckpoint(runtime, "mainnet", blocks.at(-1)!)
    const { items } = yield* Context.get(runtime, Feed).matches({ first: 100, after: "0" })
    assert.deepStrictEqual(
      items.map(({ match }) => [match.cursor.primary, match.alert?.status]),
      steps.flatMap(([, status], i) => (status === undefined ? [] : [[blocks[i], status]])),
    )
  }),
)

it.live("the manual's monitors count different holders and remind of a pause, live as in a backtest", () =>
  Effect.gen(function* () {
    const { client, token, call, callAs, config } = yield* deployToken
    const start = (yield* call("initialize", "USDC")) + 1
    const paused = documentedResource("still-paused")
    paused["selector"].reads.paused.address = token.contractAddress
    const monitors = [documentedResource("many-approvals"), paused]
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [{ id: "mainnet", module: "evm-rpc", config: { ...config, start } }],
        sinks: [{ id: "alerts", deliver: () => Effect.void }],
        monitors,
      },
    })
    const { explain, backtest } = resourcesOf(runtime)
    const explained = Effect.fnUntraced(function* (monitor: string, block: number) {
      yield* waitForCheckpoint(runtime, "mainnet", block)
      return (yield* explain(monitor, { block })).map(({ text }) => text).join(" ")
    })
    const afterHours = (hours: number) =>
      Effect.promise(async () => {
        await client.increaseTime({ seconds: hours * 3600 })
        await client.mine({ blocks: 1 })
        return Number(await client.getBlockNumber())
      })

    const holders = yield* Effect.promise(() => client.getAddresses())
    const approve = (holder: number, spender = 9) => callAs(holders[holder]!, "approve", holders[spender], 1n)
    const approvals = yield* Effect.forEach([0, 0, 0, 1, 2, 3], (holder) => approve(holder))
    yield* approve(4, 8)
    assert.include(yield* explained("many-approvals", approvals[5]!), "4 of 5 different values")
    assert.include(yield* explained("many-approvals", approvals[1]!), "has the same value of distinct")
    approvals.push(yield* approve(4))

    const fired = yield* call("pause")
    yield* afterHours(23)
    const [first, second] = [yield* afterHours(2), yield* afterHours(100)]
    assert.include(yield* explained("still-paused", second), "Reminder 2")
    const resolved = yield* call("unpause")
    const last = yield* afterHours(48)

    yield* waitForCheckpoint(runtime, "mainnet", last)
    const { items } = yield* Context.get(runtime, Feed).matches({ first: 100, after: "0" })
    const matches = items.map(({ match }) => match)
    assert.deepStrictEqual(
      matches.map(({ cursor, alert }) => [cursor.primary, alert?.reminder ?? alert?.status]),
      [
        ...approvals.slice(2).map((block) => [block, undefined]),
        [fired, "firing"],
        [first, 1],
        [second, 2],
        [resolved, "resolved"],
      ],
    )
    const tested = yield* Stream.runCollect(backtest(monitors, { from: start, to: last }))
    assert.deepStrictEqual(
      tested.flatMap((item) => (item._tag === "BacktestMatch" ? [item.match.id] : [])),
      matches.map(({ id }) => id),
    )
  }),
)
