import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseEther } from "viem"
import { feedOf } from "../../../../core/history/backtest/support.ts"
import { ACCOUNT, type Anvil } from "../../../../support/anvil.ts"
import { THIEF, usd, USDC, WALLET } from "../../../../support/constants.ts"
import market from "../../../../support/contracts/Market.json" with { type: "json" }
import { waitForCheckpoint } from "../../../../support/network.ts"
import { type RpcCall, rpcProxy } from "../../../../support/rpc-proxy.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

const COLD = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"

/** The URL of a node like anvil that answers some calls with an error. */
const refusing = (node: Anvil, errorOf: (call: RpcCall) => Promise<object | false> | object | false) =>
  rpcProxy(node.url, async (call, forward) => {
    const error = await errorOf(call)
    return error ? { error } : forward()
  }).pipe(Effect.map(({ url }) => url))

const withoutTraces = ({ method }: RpcCall) =>
  /^(debug|trace)_/.test(method) && { code: -32_601, message: `the method ${method} does not exist/is not available` }

const start = Effect.gen(function* () {
  const inspector = yield* startInspector
  const { node, chain, runtime, resources } = inspector
  // Only `after` moves the clock, so the test decides which transactions share a sample.
  yield* wait(() => node.client.setBlockTimestampInterval({ interval: 0 }))
  const token = yield* wait(() => chain.token())
  const ids: Array<string> = []
  const seen = new Set<string>()
  const head = wait(async () => Number(await node.client.getBlockNumber()))
  const news = Effect.map(
    Effect.forEach(ids, (id) => feedOf(runtime, id)),
    (all) => all.flat().filter(({ id }) => !seen.has(id)),
  )

  const add = Effect.fnUntraced(function* (address: string, preset: string, values: object = {}) {
    yield* inspector.catchUp
    for (const { definition } of yield* inspector.generate(address, preset, values)) {
      yield* resources.putMonitor({ ...definition, sinks: [] })
      if (!ids.includes(definition.id)) ids.push(definition.id)
    }
    yield* inspector.catchUp
  })

  /** Lets time pass, and expects exactly these new messages. */
  const after = Effect.fnUntraced(function* (seconds: number, ...says: ReadonlyArray<RegExp>) {
    const { timestamp } = yield* wait(() => node.client.getBlock())
    yield* wait(() =>
      node.client.setNextBlockTimestamp({ timestamp: timestamp + BigInt(seconds) }).then(() => node.mine(1)),
    )
    yield* waitForCheckpoint(runtime, "local", yield* head)
    const matches = yield* waitFor(`it says ${says.join()}`, news, ({ length }) => length >= says.length, 60_000)
    const texts = (yield* Effect.forEach(matches, (match) => resources.message(match))).map(({ text }) => text)
    for (const { id } of matches) seen.add(id)
    assert.strictEqual(texts.length, says.length, texts.join("\n"))
    for (const [i, pattern] of says.entries()) assert.match(texts[i]!, pattern)
  })

  return {
    ...inspector,
    token,
    add,
    after,
    mint: (to: Address, amount: number, at = token) =>
      wait(() => chain.send(at, "mint(address,uint256)", to, usd(amount))),
    send: (to: Address, amount: number) =>
      wait(() =>
        chain.transact({ account: WALLET, to: token, data: callData("transfer(address,uint256)", to, usd(amount)) }),
      ),
    pay: (account: Address, to: Address, ether: string) =>
      wait(() => chain.transact({ account, to, value: parseEther(ether) })),
    fund: (address: Address, ether: string) =>
      wait(() => node.client.setBalance({ address, value: parseEther(ether) })),
  }
})

it.live("a theft alarms from the first block on, at once or in steps, and its end is no recovery", () =>
  Effect.gen(function* () {
    const { add, after, mint, send } = yield* start
    yield* mint(WALLET, 1000)
    yield* add(WALLET, "funds-leaving")
    yield* send(THIEF, 250)
    yield* after(
      30,
      /^The balance of 0x7099…79C8 fell 25 % in 30 s, from 1,000 USD to 750 USD \(token .*\); 250 USD went to 0x90F7…b906 in a transaction by 0x7099…79C8\.$/,
    )
    yield* send(THIEF, 680)
    yield* after(210, /fell 93 % in 4 min, from 1,000 USD to 70 USD/)
    yield* mint(WALLET, 30)
    yield* after(3660, /^(?!.*(resolved|recover))/i)

    for (let step = 0; step < 3; step++) yield* Effect.andThen(send(THIEF, 6), after(600))
    yield* send(THIEF, 2)
    yield* after(600, /fell 20 % in 40 min, from 100 USD to 80 USD .*; of that, 2 USD went to 0x90F7…b906/)
    yield* mint(WALLET, 20)
    yield* after(60, /^Resolved after 1 min: .* rose .* to 100 USD/)

    for (let step = 0; step < 4; step++) yield* Effect.andThen(send(THIEF, 8), after(2400))
    yield* send(THIEF, 68)
    yield* after(3 * 86_400, /fell 100 % in 3 d, from 68 USD to 0 USD/)
    yield* after(3660, /is 0 USD/)
    yield* Effect.andThen(mint(WALLET, 0.001), after(30))
    yield* Effect.andThen(send(THIEF, 0.001), after(30))
  }),
)

it.live("an open alert neither hides a slow drain nor ends because the token stops answering", () =>
  Effect.gen(function* () {
    const { node, token, add, after, mint, send } = yield* start
    yield* Effect.andThen(mint(WALLET, 1000), add(WALLET, "funds-leaving"))
    yield* Effect.andThen(send(COLD, 600), after(30, /fell 60 %/))
    yield* Effect.andThen(send(THIEF, 100), after(30))
    yield* Effect.andThen(send(THIEF, 60), after(30, /^New since.*fell 76 %/))
    yield* wait(() => node.client.setCode({ address: token, bytecode: "0x5f5ffd" }))
    yield* after(30)
  }),
)

it.live("every=1s sees funds that stay for one block, and a theft outlasts the loss of the block that showed it", () =>
  Effect.gen(function* () {
    const { node, token, add, after, mint, send } = yield* start
    yield* add(WALLET, "funds-leaving", { every: "1s", tokens: token })
    yield* Effect.andThen(mint(WALLET, 1000), after(1))
    yield* send(THIEF, 1000)
    const id = yield* wait(() => node.client.snapshot())
    yield* after(1, /fell 100 % in 1 s/)
    yield* wait(() => node.client.revert({ id }))
    yield* after(2, /fell 100 % in 2 s/)
  }),
)

it.live("transfers to trusted receivers neither count nor hide a theft", () =>
  Effect.gen(function* () {
    const { add, after, mint, send, pay, fund } = yield* start
    yield* Effect.all([mint(WALLET, 1000), fund(WALLET, "100")])
    yield* add(WALLET, "funds-leaving", { trusted: ` ${COLD.toLowerCase()}, ${USDC},` })
    // The receiver passes the coin on at once.
    yield* Effect.all([send(COLD, 900), pay(WALLET, COLD, "90"), pay(COLD, ACCOUNT, "90")])
    yield* after(30)
    // A deposit is swept, and somebody else pays the receiver.
    yield* Effect.all([
      mint(WALLET, 500),
      send(COLD, 520),
      send(THIEF, 50),
      pay(ACCOUNT, COLD, "5"),
      pay(WALLET, THIEF, "5"),
    ])
    yield* after(
      30,
      /fell 50(\.\d+)? % in 30 s, from 9\.99\d+ ETH to 4\.99\d+ ETH; 5 ETH went to 0x90F7…b906/,
      /fell 50 % in 30 s, from 100 USD to 30 USD, not counting 20 USD to trusted receivers .*; 50 USD went to 0x90F7…b906/,
    )
    yield* send(COLD, 30)
    yield* after(30)
    // Trusting the receiver afterwards ends the alerts for good.
    yield* add(WALLET, "funds-leaving", { trusted: [COLD, THIEF] })
    yield* after(30, /monitor was edited/, /monitor was edited/)
    yield* after(30)
  }),
)

it.live("a sweep to a trusted receiver is no part of a slow drain, and hides none", () =>
  Effect.gen(function* () {
    const { add, after, mint, send } = yield* start
    yield* Effect.andThen(mint(WALLET, 1000), add(WALLET, "funds-leaving", { trusted: COLD }))
    yield* Effect.andThen(send(THIEF, 10), after(30))
    yield* Effect.andThen(send(COLD, 890), after(30))
    for (const amount of [15, 14, 12]) yield* Effect.andThen(send(THIEF, amount), after(3660))
    yield* Effect.andThen(
      send(THIEF, 9),
      after(3660, /fell 15\.25 %.*In all, it fell 50 % in 4 h.*from 100 USD to 50 USD/),
    )
  }),
)

for (const hasTraces of [true, false])
  it.live(`a Safe's coin is followed ${hasTraces ? "with" : "without"} traces`, () =>
    Effect.gen(function* () {
      const { node, chain, configure, add, after, pay, fund } = yield* start
      if (!hasTraces) yield* configure({ url: yield* refusing(node, withoutTraces) })
      const safe = yield* wait(() => chain.safe("1.4.1"))
      yield* fund(safe, "100")
      yield* add(safe, "funds-leaving", { trusted: COLD })
      yield* wait(() => chain.execute(safe, COLD, "0x", parseEther("90")))
      yield* after(30)
      yield* pay(WALLET, COLD, "7")
      yield* wait(() => chain.execute(safe, THIEF, "0x", parseEther("7")))
      const receiver = hasTraces ? "; 7 ETH went to 0x90F7…b906" : ","
      yield* after(30, new RegExp(`fell 70 % in 30 s, from 10 ETH to 3 ETH${receiver} in a transaction by 0xf39F…2266`))
    }),
  )

it.live("a node without old state is enough, and transfers that cannot be read hide nothing", () =>
  Effect.gen(function* () {
    const { node, configure, add, after, mint, send, pay, fund } = yield* start
    let hasLogs = true
    // So that a read which a slow machine has to repeat still gets its answer.
    const askedInTime = new Set<bigint>()
    const url = yield* refusing(node, async (call) => {
      if (/^eth_get(Logs|BlockReceipts)$/.test(call.method) && !hasLogs)
        return { code: -32_601, message: "method not found" }
      const at = /^eth_(call|getBalance|getCode)$/.test(call.method) ? call.params[1] : "latest"
      if (at === "latest") return withoutTraces(call)
      const number = at.blockHash ? (await node.client.getBlock(at).catch(() => null))?.number : BigInt(at)
      if (number == null) return false
      if ((await node.client.getBlockNumber()) - number <= 3n) askedInTime.add(number)
      return !askedInTime.has(number) && { code: -32_000, message: "missing trie node" }
    })
    yield* configure({ url })
    yield* Effect.all([mint(WALLET, 1000), fund(WALLET, "100")])
    yield* add(WALLET, "funds-leaving", { trusted: COLD })
    yield* after(30)
    yield* Effect.all([pay(WALLET, COLD, "90"), send(COLD, 900), wait(() => node.mine(12))])
    yield* after(30)
    yield* Effect.all([pay(WALLET, THIEF, "9"), wait(() => node.mine(12))])
    yield* after(30, /fell 90(\.\d+)? % .*; 9 ETH went to 0x90F7…b906/)
    hasLogs = false
    yield* send(THIEF, 100)
    yield* after(30, /fell 100 % .*its transfers could not be read/)
  }),
)

it.live("holdings come from transfers, getters and major tokens, without dust and forgeries", () =>
  Effect.gen(function* () {
    const { node, chain, token, resources, inspect, generate, mint, send } = yield* start
    yield* wait(async () =>
      node.client.setCode({ address: USDC, bytecode: (await node.client.getCode({ address: token }))! }),
    )
    yield* wait(() => chain.send(USDC, "initialize(string)", "USDC"))
    yield* Effect.all([mint(WALLET, 5, USDC), mint(WALLET, 1000), send(COLD, 1000)])
    yield* Effect.all([mint(WALLET, 1000), send(COLD, 500), send(THIEF, 250), send(THIEF, 250)])
    const others = yield* Effect.forEach(["GOLD", "DUST", "usdc", "USDС", "claim.example.com"], (symbol) =>
      Effect.tap(
        wait(() => chain.token(symbol)),
        (at) => mint(WALLET, symbol === "DUST" ? 0.0001 : 77, at),
      ),
    )
    const wallet = yield* inspect(WALLET)
    assert.deepStrictEqual(wallet.holdings!.slice(1), [
      `5 USDC (token ${USDC})`,
      `0 USD (token ${token})`,
      `77 GOLD (token ${others[0]})`,
    ])
    for (const text of [...others.slice(1), "acquires later"]) assert.include(wallet.blindSpots!.join(), text)
    assert.deepStrictEqual((yield* resources.advise(wallet, "funds-leaving", []))?.values, { trusted: COLD })

    const goldOf = (values: object) =>
      Effect.map(generate(wallet.address, "funds-leaving", values), (all) =>
        all
          .map(({ definition }) => definition.title)
          .filter((title) => title.includes("GOLD") || title.includes("unverified")),
      )
    assert.match((yield* goldOf({})).join(), /^GOLD is leaving \S+ \(unverified token\)$/)
    assert.match((yield* goldOf({ tokens: others[0] })).join(), /^GOLD is leaving \S+$/)

    const vault = yield* wait(() => chain.deploy("Vault", "address", token))
    const titles = (yield* generate(vault, "funds-leaving", { tokens: `${others[1]} ${token}` })).map(
      (one) => one.definition.title,
    )
    assert.deepStrictEqual(titles, [
      "ETH is leaving vUSD",
      "USD is leaving vUSD",
      "DUST is leaving vUSD",
      "Assets are leaving vUSD",
    ])
    const { message } = yield* Effect.flip(generate(vault, "funds-leaving", { tokens: COLD, percent: "120" }))
    assert.match(message, /percent.*at most 100.*tokens.*is no token/s)
  }),
)

it.live("a debt is no holding, but a token that only poses as one is", () =>
  Effect.gen(function* () {
    const { chain, token, inspect, generate, mint } = yield* start
    const lender = yield* wait(() => chain.deploy(market.Market, "address", token))
    const poser = yield* wait(() => chain.deploy(market.PosingClaim))
    yield* Effect.all([mint(lender, 1000), mint(WALLET, 5, poser)])
    const borrow = { account: WALLET, to: lender, data: callData("borrow(uint256)", usd(100)) } as const
    const debt = (yield* wait(() => chain.transact(borrow))).logs[0]!.address
    const { holdings, blindSpots } = yield* inspect(WALLET)
    assert.sameMembers(holdings!.slice(1), [`100 USD (token ${token})`, `5 POSE (token ${poser})`])
    assert.match(blindSpots!.join(), new RegExp(`stand for a debt are not watched.*${debt}`, "i"))
    const declared = yield* generate(WALLET, "funds-leaving", { tokens: debt })
    assert.match(declared.at(-1)!.definition.title, /^debtUSD is leaving/)
  }),
)

it.live("supply-changed and price-moved see moves in both directions", () =>
  Effect.gen(function* () {
    const { chain, token, add, after, mint } = yield* start
    const feed = yield* wait(() => chain.deploy("Feed"))
    const price = (dollars: number) => wait(() => chain.send(feed, "update(int256)", BigInt(dollars * 1e8)))
    yield* Effect.all([mint(WALLET, 1000), price(2000)])
    yield* Effect.all([add(token, "supply-changed"), add(feed, "price-moved")])
    yield* Effect.all([mint(WALLET, 99), price(1801)])
    yield* after(60)
    yield* Effect.all([mint(THIEF, 8901), price(1800)])
    yield* after(
      60,
      /^The supply of .* rose 900 % in 2 min, from 1,000 USD to 10,000 USD; 8,901 USD went to 0x90F7…b906 in a transaction by 0xf39F…2266\.$/,
      /^The feed price of .* fell 10 % in 2 min, from 2,000 to 1,800; its last change was in a transaction by 0xf39F…2266\.$/,
    )
    yield* after(3660, /is 10,000 USD/, /is 1,800/)
    yield* Effect.all([wait(() => chain.send(token, "burn(address,uint256)", THIEF, usd(5000))), price(5400)])
    yield* after(60, /fell 50 % in 1 min/, /rose 200 % in 1 min/)
  }),
)

it.live("a token's first mint is no alarm, and hides none", () =>
  Effect.gen(function* () {
    const { token, add, after, mint } = yield* start
    yield* add(token, "supply-changed")
    yield* Effect.andThen(mint(WALLET, 1000), after(60))
    yield* Effect.andThen(mint(THIEF, 9000), after(60, /rose .* to 10,000 USD; 9,000 USD went to 0x90F7…b906/))
    yield* after(60)
  }),
)
