import { createRequire } from "node:module"
import { assert } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Schema } from "effect"
import { type Address, concat, encodePacked, type Hex, parseEther, size, zeroAddress } from "viem"
import { Egress, Secrets, type SourceRun, UsePeer } from "../../../../../core/plugin/index.ts"
import { resolveEndpoints } from "../../../../../plugins/shared/json-rpc/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { fetchLatestHeader } from "../../../../../plugins/sources/evm-rpc/reading/block-reads.ts"
import { makeChain } from "../../../../../plugins/sources/evm-rpc/reading/chain.ts"
import { Factories } from "../../../../../plugins/sources/evm-rpc/routing/factories.ts"
import { Routing } from "../../../../../plugins/sources/evm-rpc/routing/routing.ts"
import { makeClients } from "../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import type { Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { type Guarded, guardedBy, judge } from "../../../../../plugins/sources/evm-rpc/queues/judge.ts"
import type { QueueBlock, WaitingCall } from "../../../../../plugins/sources/evm-rpc/queues/waiting-call.ts"
import type { ContractCall } from "../../../../../plugins/sources/evm-rpc/wire/calls/announced.ts"
import { contextOf } from "../../../../../plugins/sources/evm-rpc/wording/context.ts"
import { wordVerdict } from "../../../../../plugins/sources/evm-rpc/wording/verdict.ts"
import { ACCOUNT, anvil } from "../../../../support/anvil.ts"
import { THIEF, usd } from "../../../../support/constants.ts"
import control from "../../../../support/contracts/Control.json" with { type: "json" }
import settings from "../../../../support/contracts/Settings.json" with { type: "json" }
import { rpcProxy, UNKNOWN_METHOD } from "../../../../support/rpc-proxy.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { callData, openZeppelin, StandardContracts } from "../../../../support/standard-contracts.ts"
import { waitFor } from "../../../../support/wait.ts"
import { networkOf } from "../../../../support/watch-harness.ts"
import { secretsFrom } from "../driver.ts"

export const EXCHANGE = "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65"
export const MODULE = "0x9965507D1a55bcC2695C58ba16FB37d819B0A4dc"

/** The part of the ABI of `Settings` that the tests of waiting calls need. */
export const SETTINGS_ABI = [
  "event FeeSet(uint256 fee)",
  "event MoodUpdated(uint256 mood)",
  "event OracleUpdated(address oracle)",
  "function oracle() view returns (address)",
  "function treasury() view returns (address)",
]

/** Whether the monitors of supply, pauses and prices exist. They come after their backtests, and so after the others. */
export const hasBacktested = (monitors: ReadonlyArray<{ readonly id: string }>): boolean =>
  ["supply-changed", "paused-silently", "price-moved", "share-price-fell", "share-price-rose"].every((name) =>
    monitors.some(({ id }) => id.endsWith(name)),
  ) && monitors.filter(({ id }) => id.endsWith("-paused")).length > 1

const require = createRequire(import.meta.url)
const library = (name: string) => require(`safe-1.4.1/build/artifacts/contracts/libraries/${name}.sol/${name}.json`)

/** A call of a function, or a payment of coin. */
export const call = (to: Address, what: string | bigint, ...args: ReadonlyArray<unknown>): ContractCall => ({
  via: "call",
  to: to.toLowerCase(),
  value: typeof what === "bigint" ? what : 0n,
  input: typeof what === "bigint" ? "0x" : callData(what, ...args),
  through: null,
})

export const delegated = (made: ContractCall): ContractCall => ({ ...made, via: "delegatecall" })

/** What a node sends in place of anvil's result of `eth_simulateV1`. With null, it never answers. */
export type Simulator = (result: any, parent: number) => object | null

/** A node that passes everything to anvil, and lets a test change its answers to `eth_simulateV1`. */
const startNode = Effect.fnUntraced(function* (target: string) {
  const node = { simulator: ((result) => ({ result })) as Simulator, methods: new Set<string>(), refused: /^$/ }
  const { url } = yield* rpcProxy(target, async ({ method, params }, forward) => {
    node.methods.add(method)
    if (node.refused.test(method)) return UNKNOWN_METHOD
    const answer = await forward()
    if (method !== "eth_simulateV1" || answer.error) return answer
    return node.simulator(answer.result, Number(params[1])) ?? new Promise<never>(() => {})
  })
  return Object.assign(node, { url })
})

/**
 * A timelock owns Vault, the admin of Proxy and the roles of Roles, and holds 100 ETH. The Safe Treasury holds 100 ETH and
 * 1,000 USD, and trusts Exchange. The Safe Reserve holds 100,000 USD. The timelock also owns the settings of Market. Roles has
 * a supply of 1,000, Feed has a price of 2,000, Halted is paused, and Fund has issued shares for 100 USD.
 */
const deploy = async (contracts: StandardContracts) => {
  const timelock = await contracts.timelock()
  const [treasury, reserve] = [await contracts.safe("1.4.1"), await contracts.safe("1.3.0")]
  const [token, roles] = [await contracts.token(), await contracts.token("ROLES")]
  const [vault, other] = [await contracts.deploy(control.OwnedWriter), await contracts.deploy(control.OwnedWriter)]
  const writer = await contracts.deploy(control.Writer)
  const proxy = await contracts.deploy(
    openZeppelin("TransparentUpgradeableProxy"),
    "address, address, bytes",
    writer,
    timelock,
    callData("write(bytes32,bytes32)", `0x${"1".repeat(64)}`, `0x${"1".repeat(64)}`),
  )
  const admin = await contracts.addressIn(proxy, "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103")
  const manager = await contracts.deploy(openZeppelin("AccessManager"), "address", timelock)
  for (const owned of [vault, other]) await contracts.send(owned, "transferOwnership(address)", timelock)
  for (const account of [timelock, manager])
    await contracts.send(roles, "grantRole(bytes32,address)", `0x${"0".repeat(64)}`, account)
  for (const to of [timelock, treasury, reserve]) await contracts.transact({ to, value: parseEther("100") })
  await contracts.execute(treasury, token, callData("mint(address,uint256)", treasury, usd(1000)))
  await contracts.execute(reserve, token, callData("mint(address,uint256)", reserve, usd(100_000)))
  await contracts.execute(treasury, treasury, callData("enableModule(address)", MODULE))
  const [multiSend, signer] = [
    await contracts.deploy(library("MultiSend")),
    await contracts.deploy(library("SignMessageLib")),
  ]
  const market = await contracts.deploy(settings.Settings)
  const feed = await contracts.deploy("Feed")
  const halted = await contracts.deploy("Silent")
  const fund = await contracts.deploy("Vault", "address", token)
  await contracts.send(market, "transferOwnership(address)", timelock)
  await contracts.send(roles, "mint(address,uint256)", EXCHANGE, usd(1000))
  await contracts.send(feed, "update(int256)", 2000n * 10n ** 8n)
  await contracts.send(halted, "set(address,bool)", ACCOUNT, true)
  await contracts.send(token, "mint(address,uint256)", ACCOUNT, usd(100))
  await contracts.send(token, "approve(address,uint256)", fund, usd(100))
  await contracts.send(fund, "deposit(uint256,address)", usd(100), ACCOUNT)
  const protocol = { token, roles, vault, other, writer, proxy, admin, manager, market, feed, halted, fund }
  return { timelock, treasury, reserve, multiSend, signer, ...protocol }
}

interface JudgeOptions {
  /** The number of its nodes. */
  readonly count?: number
  readonly isPatient?: boolean
}

/** A watch of real contracts, and a judge that gets the monitors which the running server has derived from it. */
export const startJudgedWatch = Effect.gen(function* () {
  const chain = yield* anvil()
  const contracts = new StandardContracts(chain)
  const deployed = yield* Effect.promise(() => deploy(contracts))
  const { timelock, treasury, reserve, token, roles, vault, proxy, market, feed, halted, fund, multiSend } = deployed

  let running: SourceRun<Selector> | undefined
  const plugin: typeof evmRpc = {
    ...evmRpc,
    make: (config) =>
      Effect.map(evmRpc.make(config), (source) => ({ ...source, run: (run) => source.run((running = run)) })),
  }
  const resources = resourcesOf(
    yield* startRuntime({ plugins: [plugin], resources: { networks: [networkOf(chain.url)] } }),
  )
  const quiet = ["safe-executed", "unlimited-approval"]
  yield* resources.putWatch({
    id: "w",
    addresses: [
      ...[timelock, reserve, vault, proxy, feed, halted, fund].map((address) => ({ network: "n", address })),
      { network: "n", address: roles, presets: { "large-mint": { amount: "60" } } },
      {
        network: "n",
        address: market,
        abi: SETTINGS_ABI,
        presets: { "setting-changed": { page: "OracleUpdated,treasury" } },
      },
      { network: "n", address: treasury, presets: { "funds-leaving": { trusted: EXCHANGE } } },
    ],
    presets: Object.fromEntries(quiet.map((name) => [name, false])),
  })
  yield* waitFor("all are inspected", resources.watches, ([one]) =>
    one!.addresses.every(({ summary }) => summary !== null),
  )
  yield* waitFor("the backtests are done", resources.monitors, hasBacktested)
  const mined = Effect.promise(() => chain.mine(1))
  yield* waitFor("all are in effect", Effect.andThen(Effect.delay(mined, 100), resources.monitors), (all) =>
    all.every(({ effectiveFrom }) => effectiveFrom !== null),
  )
  const interests = yield* running!.interests
  const routing = Routing.of(interests, new Factories())
  const guarded = guardedBy(routing, interests.interests[0]!.id)

  const names = new Map(
    Object.entries({ ...deployed, thief: THIEF }).map(([name, address]) => [
      address.toLowerCase(),
      name[0]!.toUpperCase() + name.slice(1),
    ]),
  )
  const context = contextOf({
    config: { chain_id: 1 },
    nameOf: (address: string) => names.get(address.toLowerCase()),
  } as never)

  const real = yield* Clock.Clock
  /** With it, the judge waits ten times as long, so that a busy machine is not taken for a node that hangs. */
  const patient: Clock.Clock = Object.assign(Object.create(real), {
    sleep: (time: Duration.Duration) => real.sleep(Duration.toMillis(time) > 1000 ? Duration.times(time, 10) : time),
  })

  /** A judge with nodes of its own. */
  const startJudge = Effect.fnUntraced(
    function* ({ count = 1, isPatient = true }: JudgeOptions) {
      const proxies = yield* Effect.replicateEffect(startNode(chain.url), count)
      const config = yield* Schema.decodeUnknownEffect(evmRpc.config)({
        chain_id: 31_337,
        urls: proxies.map(({ url }) => url),
      })
      const [egress, secrets] = [yield* Egress, yield* Secrets]
      const clients = makeClients(egress, (yield* resolveEndpoints(config)).nodes, undefined)
      const nodes = yield* makeNodes(clients, config.chain_id, config.max_block_range)
      const services = Context.make(Egress, egress).pipe(Context.add(Secrets, secrets))
      const reading = makeChain(nodes, yield* UsePeer, { chainId: config.chain_id, services }, config)
      for (const node of nodes.list) yield* nodes.confirmChain(node)
      const verdictOn = Effect.fnUntraced(function* (waiting: WaitingCall, by: Guarded = guarded, block?: QueueBlock) {
        const judging = judge(reading, block ?? (yield* nodes.use(fetchLatestHeader)), waiting, by)
        const verdict = yield* Effect.provideService(judging, Clock.Clock, isPatient ? patient : real)
        assert.deepStrictEqual(JSON.parse(JSON.stringify(verdict)), verdict)
        const { effects, run } = wordVerdict(verdict, context)
        return { ...verdict, effects, run }
      })
      return { proxies, nodes, verdictOn }
    },
    Effect.provideService(Secrets, secretsFrom({})),
  )

  const waitingIn = (
    executor: Address,
    execution: WaitingCall["execution"],
    calls: WaitingCall["calls"],
  ): WaitingCall => ({
    id: "1",
    executor: executor.toLowerCase(),
    execution,
    calls,
    sender: ACCOUNT.toLowerCase(),
    transaction: null,
    stage: "scheduled",
    ended: null,
    runsFrom: null,
    runsUntil: null,
    pages: "if_harmful",
    details: {},
  })
  const terms = {
    safeTxGas: "0",
    baseGas: "0",
    gasPrice: "0",
    gasToken: zeroAddress,
    refundReceiver: zeroAddress,
    nonce: "9",
  }
  return {
    ...deployed,
    headerAt: (number: number) =>
      Effect.promise(async (): Promise<QueueBlock> => {
        const { hash, timestamp } = await chain.client.getBlock({ blockNumber: BigInt(number) })
        return { number, hash, timestamp: Number(timestamp) }
      }),
    routing,
    guarded,
    startJudge: (options: JudgeOptions = {}) => startJudge(options),
    inTimelock: (...calls: ReadonlyArray<ContractCall>) => waitingIn(timelock, { by: "itself" }, calls),
    inSafe: (safe: Address, ...calls: ReadonlyArray<ContractCall>) => waitingIn(safe, { by: "owners", terms }, calls),
    byModule: (made: ContractCall) => waitingIn(treasury, { by: "module", module: MODULE.toLowerCase() }, [made]),
    pay: (to: Address, amount: number) => call(token, "transfer(address,uint256)", to, usd(amount)),
    batch: (...calls: ReadonlyArray<ContractCall>) => {
      const entries = calls.map(({ via, to, value, input }) =>
        encodePacked(
          ["uint8", "address", "uint256", "uint256", "bytes"],
          [Number(via === "delegatecall"), to as Address, value, BigInt(size(input as Hex)), input as Hex],
        ),
      )
      return delegated(call(multiSend, "multiSend(bytes)", concat(entries)))
    },
  }
})

export class JudgedWatch extends Context.Service<JudgedWatch, Effect.Success<typeof startJudgedWatch>>()(
  "JudgedWatch",
) {}
