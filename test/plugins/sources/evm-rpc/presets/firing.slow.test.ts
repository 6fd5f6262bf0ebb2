import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { type Address, keccak256, maxUint256, parseEther, stringToHex, zeroAddress, zeroHash } from "viem"
import { Feed, Seeds } from "../../../../../core/index.ts"
import { seedYaml } from "../../../../../core/definitions/seeds/write.ts"
import { SLOTS } from "../../../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { callData, SAFE_VERSIONS } from "../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

const OTHER = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const WALLET = "0x00000000000000000000000000000000000a11ce"
/** What a Safe takes for the owner before its first. */
const FIRST_IN_LIST = "0x0000000000000000000000000000000000000001"
const MILLION = 1_000_000n

interface Case {
  readonly nearMiss: () => Promise<unknown>
  readonly real: () => Promise<unknown>
  /** The sentence of each match. */
  readonly says: ReadonlyArray<RegExp>
}

const startTrial = Effect.gen(function* () {
  const inspector = yield* startInspector
  const { node, runtime, resources } = inspector
  /** Mines a block in the next minute, which is sampled, and waits until the network has read it. */
  const step = () =>
    wait(async () => {
      await node.client.increaseTime({ seconds: 60 })
      await node.mine(1)
      return Number(await node.client.getBlockNumber())
    }).pipe(Effect.flatMap((head) => waitForCheckpoint(runtime, "local", head)))

  /** Applies a preset's seed files. It must be quiet on the near miss, and then say exactly what is expected. */
  const expect = Effect.fnUntraced(function* (address: string, preset: string, values: object, trial: Case) {
    yield* inspector.catchUp
    const monitors = yield* inspector.generate(address, preset, values)
    const ids = new Set(monitors.map(({ definition }) => definition.id))
    assert.deepStrictEqual(
      monitors.flatMap(({ warning }) => warning ?? []),
      [],
    )
    yield* Context.get(runtime, Seeds).apply(
      monitors.map(({ definition, comments }) => ({
        kind: "monitor",
        path: `monitors/${definition.id}.yaml`,
        text: seedYaml({ ...definition, sinks: [] }, comments),
      })),
    )
    const views = Effect.map(resources.monitors, (all) => all.filter(({ id }) => ids.has(id)))
    yield* waitFor(`${preset} is in effect`, Effect.andThen(step(), views), (all) =>
      all.every(({ effectiveFrom, error }) => effectiveFrom !== null && error === null),
    )
    const said = Effect.gen(function* () {
      const { items } = yield* Context.get(runtime, Feed).matches({ first: 200, after: null })
      const matches = items.map(({ match }) => match).filter(({ monitor }) => ids.has(monitor))
      return yield* Effect.forEach(matches, (match) => Effect.map(resources.message(match), ({ text }) => text))
    })
    yield* step()
    yield* wait(trial.nearMiss)
    yield* step()
    assert.deepStrictEqual(yield* said, [], `${preset} on a near miss`)
    yield* wait(trial.real)
    yield* step()
    const texts = yield* waitFor(`${preset} fires`, said, ({ length }) => length >= trial.says.length, 20_000)
    assert.strictEqual(texts.length, trial.says.length, texts.join("\n"))
    for (const [i, pattern] of trial.says.entries()) assert.match(texts[i]!, pattern)
    for (const { id, error, warning } of yield* views) {
      assert.deepStrictEqual({ id, error, warning }, { id, error: null, warning: null })
      yield* resources.deleteMonitor(id, { discard: true })
    }
  })
  return { ...inspector, expect }
})

it.live("the presets for tokens and their control", () =>
  Effect.gen(function* () {
    const { chain, expect } = yield* startTrial
    const [token, twin] = [yield* wait(() => chain.token()), yield* wait(() => chain.token())]
    const mint = (at: Address, value: bigint) => chain.send(at, "mint(address,uint256)", ACCOUNT, value)
    const transfer = (at: Address, value: bigint) => chain.send(at, "transfer(address,uint256)", OTHER, value)
    const approve = (value: bigint) => chain.send(token, "approve(address,uint256)", OTHER, value)
    yield* wait(() => mint(token, 10n ** 15n).then(() => mint(twin, 10n ** 15n)))

    yield* expect(
      token,
      "large-transfer",
      { amount: "250,000" },
      {
        nearMiss: () => transfer(token, 250_000n * MILLION - 1n).then(() => transfer(twin, 250_000n * MILLION)),
        real: () => transfer(token, 250_000n * MILLION),
        says: [/^250,000 USD from 0xf39F…2266 to 0x7099…79C8 \(token .*\)\. The limit is 250,000 USD\.$/],
      },
    )
    yield* expect(
      token,
      "large-mint",
      { amount: "1.5" },
      {
        nearMiss: () => mint(token, 1_499_999n).then(() => transfer(token, 2n * MILLION)),
        real: () => mint(token, 1_500_000n),
        says: [/^Minted: 1\.5 USD from the zero address to 0xf39F…2266/],
      },
    )
    for (const subject of [token, ACCOUNT]) {
      const symbol = subject === token ? "USD" : '"unverified USD"'
      yield* expect(
        subject,
        "unlimited-approval",
        {},
        {
          nearMiss: () => approve(10n ** 30n),
          real: () => approve(maxUint256).then(() => approve(2n ** 96n - 1n)),
          says: [new RegExp(`lets 0x7099…79C8 spend unlimited ${symbol}`), new RegExp(`spend unlimited ${symbol}`)],
        },
      )
    }
    const collection = yield* wait(() => chain.deploy("Collection"))
    yield* expect(
      collection,
      "unlimited-approval",
      {},
      {
        nearMiss: () => chain.send(collection, "setApprovalForAll(address,bool)", OTHER, false),
        real: () => chain.send(collection, "setApprovalForAll(address,bool)", OTHER, true),
        says: [/lets 0x7099…79C8 move all its tokens/],
      },
    )
    const minter = keccak256(stringToHex("MINTER_ROLE"))
    yield* expect(
      token,
      "role-changed",
      {},
      {
        nearMiss: () => chain.send(token, "revokeRole(bytes32,address)", minter, OTHER),
        real: async () => {
          for (const verb of ["grant", "revoke"]) await chain.send(token, `${verb}Role(bytes32,address)`, minter, OTHER)
        },
        says: [/0x7099…79C8 got the role MINTER_ROLE/, /took the role MINTER_ROLE/],
      },
    )
    yield* expect(
      token,
      "paused",
      {},
      {
        nearMiss: () => chain.send(twin, "pause()"),
        real: () => chain.send(token, "pause()").then(() => chain.send(token, "unpause()")),
        says: [/paused it/, /^Resolved.*ended the pause/],
      },
    )
    yield* expect(
      token,
      "owner-changed",
      {},
      {
        nearMiss: () => chain.send(twin, "renounceOwnership()"),
        real: async () => {
          await chain.send(token, "transferOwnership(address)", OTHER)
          await chain.transact({ account: OTHER, to: token, data: callData("acceptOwnership()") })
        },
        says: [/offers ownership to 0x7099…79C8/, /the owner is now 0x7099…79C8/],
      },
    )
    const silent = yield* wait(() => chain.deploy("Silent"))
    const set = (owner: Address, isPaused: boolean) => () => chain.send(silent, "set(address,bool)", owner, isPaused)
    yield* wait(set(ACCOUNT, false))
    yield* expect(
      silent,
      "owner-changed",
      {},
      {
        nearMiss: set(ACCOUNT, true),
        real: set(OTHER, true),
        says: [/owner is 0x7099…79C8, was 0xf39F…2266/],
      },
    )
    yield* wait(set(OTHER, false))
    yield* expect(
      silent,
      "paused",
      {},
      {
        nearMiss: set(ACCOUNT, false),
        real: set(ACCOUNT, true),
        says: [/^It is paused/],
      },
    )
  }),
)

it.live("proxy-upgraded, for each kind of proxy", () =>
  Effect.gen(function* () {
    const { chain, expect } = yield* startTrial
    const [first, next] = [yield* wait(() => chain.token()), yield* wait(() => chain.token())]
    const upgrades: Record<string, (proxy: Address) => Promise<unknown>> = {
      "eip-1967": async (proxy) => {
        const admin = await chain.addressIn(proxy, "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103")
        await chain.send(admin, "upgradeAndCall(address,address,bytes)", proxy, next, "0x")
      },
      beacon: async (proxy) => chain.send(await chain.addressIn(proxy, SLOTS.beacon), "upgradeTo(address)", next),
      zeppelinos: (proxy) => chain.send(proxy, "upgradeTo(address)", next),
      "eip-1822": (proxy) => chain.send(proxy, "upgradeTo(address)", next),
      diamond: (proxy) => chain.send(proxy, "diamondCut((address,uint8,bytes4[])[])", [[next, 0, ["0x12345678"]]]),
    }
    for (const [kind, upgrade] of Object.entries(upgrades)) {
      const deploy = wait(() => chain.behind(kind, first, callData("initialize(string)", "USD")))
      const [proxy, twin] = [yield* deploy, yield* deploy]
      yield* expect(
        proxy,
        "proxy-upgraded",
        {},
        {
          nearMiss: () => upgrade(twin).then(() => chain.send(proxy, "pause()")),
          real: () => upgrade(proxy),
          says: [new RegExp(`${next.slice(0, 6)}…${next.slice(-4)}`)],
        },
      )
    }
  }),
)

it.live("the presets for Safes and governance", () =>
  Effect.gen(function* () {
    const { chain, expect } = yield* startTrial
    for (const version of SAFE_VERSIONS) {
      const safe = yield* wait(() => chain.safe(version))
      const change = (signature: string, ...args: Array<unknown>) =>
        chain.execute(safe, safe, callData(signature, ...args))
      yield* expect(
        safe,
        "safe-changed",
        {},
        {
          nearMiss: () => chain.execute(safe, OTHER, "0x"),
          real: async () => {
            await change("addOwnerWithThreshold(address,uint256)", OTHER, 1n)
            await change("removeOwner(address,address,uint256)", FIRST_IN_LIST, OTHER, 1n)
            await change("changeThreshold(uint256)", 1n)
            await change("setFallbackHandler(address)", OTHER)
            await change("setGuard(address)", zeroAddress)
            await change("enableModule(address)", ACCOUNT)
          },
          says: [
            /is now an owner/,
            /no longer an owner/,
            /threshold is now 1/,
            /^ChangedFallbackHandler/,
            /^ChangedGuard/,
            /^EnabledModule.*It can move all funds/,
          ],
        },
      )
      yield* expect(
        safe,
        "safe-executed",
        {},
        {
          nearMiss: () =>
            chain.transact({ to: safe, value: 1n }).then(() => chain.send(safe, "approveHash(bytes32)", zeroHash)),
          real: async () => {
            await chain.execute(safe, OTHER, "0x", 1n)
            await chain.send(safe, "execTransactionFromModule(address,uint256,bytes,uint8)", OTHER, 0n, "0x", 0)
          },
          says: [/ran a transaction that pays 0\.0+1 ETH to 0x7099…79C8/, /A module needs no signatures\.$/],
        },
      )
    }
    const [timelock, twin] = [yield* wait(() => chain.timelock()), yield* wait(() => chain.timelock())]
    const schedule = (at: Address) => () =>
      chain.send(
        at,
        "schedule(address,uint256,bytes,bytes32,bytes32,uint256)",
        OTHER,
        0n,
        callData("pause()"),
        zeroHash,
        zeroHash,
        7200n,
      )
    yield* expect(
      timelock,
      "timelock-scheduled",
      {},
      {
        nearMiss: () =>
          schedule(twin)().then(() => chain.send(timelock, "grantRole(bytes32,address)", zeroHash, OTHER)),
        real: schedule(timelock),
        says: [/pauses 0x7099…79C8\. It can run in 2 h, from 20\d\d-\d\d-\d\d [\d:]{8} UTC\. Sent by/],
      },
    )
    const [council, rival] = [yield* wait(() => chain.deploy("Council")), yield* wait(() => chain.deploy("Council"))]
    const propose = (at: Address) => () =>
      chain.send(
        at,
        "propose(address[],uint256[],bytes[],string)",
        [OTHER],
        [0n],
        ["0x"],
        "Pay {{ 1 + 1 }}\nto @everyone",
      )
    yield* expect(
      council,
      "proposal-created",
      {},
      {
        nearMiss: propose(rival),
        real: propose(council),
        says: [/^0xf39F…2266 made a proposal .*: "Pay \{\{ 1 \+ 1 \}\} to \[@\]everyone"$/],
      },
    )
  }),
)

it.live("the presets for prices, balances, deposits and failures", () =>
  Effect.gen(function* () {
    const { node, chain, resources, generate, expect } = yield* startTrial
    const token = yield* wait(() => chain.token())
    const mint = (to: Address, value: bigint) => chain.send(token, "mint(address,uint256)", to, value)
    const burn = (from: Address, value: bigint) => chain.send(token, "burn(address,uint256)", from, value)
    const pay = (to: Address, value: bigint) => chain.transact({ to, value })
    const pass = (seconds: number) => node.client.increaseTime({ seconds }).then(() => node.mine(1))

    const feed = yield* wait(() => chain.deploy("Feed"))
    const [unanswered] = yield* generate(feed, "feed-stale")
    const [hit] = yield* resources.testMonitor(
      unanswered!.definition,
      Number(yield* wait(() => node.client.getBlockNumber())),
    )
    assert.strictEqual((yield* resources.message(hit!)).text, "The feed gives no answer.")
    yield* wait(() => chain.send(feed, "update(int256)", 250_050_000_000n))
    yield* expect(
      feed,
      "feed-stale",
      {},
      {
        nearMiss: () => pass(24 * 3600),
        real: () => pass(3600).then(() => chain.send(feed, "update(int256)", 1n)),
        says: [/^No update for 25 h \d+ min; the limit is 25 h\. Its answer is 2500\.5\.$/, /^Resolved/],
      },
    )

    const vault = yield* wait(() => chain.deploy("Vault", "address", token))
    const deposit = () => chain.send(vault, "deposit(uint256,address)", 1000n * MILLION, ACCOUNT)
    yield* wait(async () => {
      await mint(ACCOUNT, 10_000n * MILLION)
      await chain.send(token, "approve(address,uint256)", vault, maxUint256)
      await deposit()
    })
    yield* expect(
      vault,
      "share-price-fell",
      {},
      {
        nearMiss: () => deposit().then(() => burn(vault, MILLION / 10n)),
        real: () => burn(vault, 199_900_000n),
        says: [/^The share price of \S+ fell 10 % in .*, from 1 USD to 0\.9 USD/],
      },
    )

    const setBalance = (value: bigint) => () => node.client.setBalance({ address: WALLET, value })
    yield* wait(setBalance(parseEther("2")))
    yield* expect(
      WALLET,
      "balance-below",
      { amount: "1.5" },
      {
        nearMiss: setBalance(parseEther("1.5")),
        real: setBalance(parseEther("1.4")),
        says: [/^The balance is 1\.4 ETH.*The limit is 1\.5\.$/],
      },
    )
    yield* wait(() => mint(WALLET, 11n * MILLION))
    yield* expect(
      WALLET,
      "balance-below",
      { amount: "10", token },
      {
        nearMiss: () => burn(WALLET, MILLION),
        real: () => burn(WALLET, 1n),
        says: [/^For 0x\w+, the balance is 9\.999999 USD, was 10 USD.* The limit is 10\.$/],
      },
    )

    yield* expect(
      WALLET,
      "deposits",
      {},
      {
        nearMiss: () =>
          pay(OTHER, 1n)
            .then(() => pay(WALLET, 0n))
            .then(() => mint(WALLET, 0n)),
        real: () => pay(WALLET, parseEther("1")).then(() => mint(WALLET, MILLION)),
        says: [/^Deposit: 1 ETH from/, /^Deposit: 1 "unverified USD" from/],
      },
    )
    yield* resources.putList({ id: "customers", values: [WALLET] })
    for (const [subject, values] of [
      [WALLET, { token }],
      [token, { list: "customers", payments: "false" }],
    ] as const) {
      yield* expect(
        subject,
        "deposits",
        { amount: "5", ...values },
        {
          nearMiss: () => mint(WALLET, 5n * MILLION - 1n).then(() => mint(OTHER, 5n * MILLION)),
          real: () => mint(WALLET, 5n * MILLION),
          says: [/^Deposit: 5 USD/],
        },
      )
    }

    const fail = (to: Address) => () => chain.transact({ to, data: callData("unpause()") }, "reverted")
    yield* expect(
      token,
      "failed-calls",
      {},
      {
        nearMiss: () => mint(OTHER, 1n).then(fail(vault)),
        real: fail(token),
        says: [/^Failed.*unpause/],
      },
    )
    yield* expect(
      ACCOUNT,
      "failed-calls",
      { count: 2, window: "1h" },
      {
        nearMiss: fail(token),
        real: fail(vault),
        says: [/^Failed/, /^Failed/],
      },
    )
  }),
)
