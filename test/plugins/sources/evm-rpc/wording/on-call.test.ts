import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { type AbiEvent, type Address, encodeAbiParameters, encodeEventTopics, encodeFunctionData, type Hex } from "viem"
import { getAddress, keccak256, maxUint256, parseAbiItem, parseEther, toHex, zeroHash } from "viem"
import type { SinkEvent } from "../../../../../core/index.ts"
import { renderMessage } from "../../../../../core/flow/message/render.ts"
import { MonitorDefinition, NetworkDefinition } from "../../../../../core/model/resource.ts"
import type { Match } from "../../../../../core/model/sink-event.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, type Anvil, anvil } from "../../../../support/anvil.ts"
import { USDC } from "../../../../support/constants.ts"
import contracts from "../../../../support/contracts/State.json" with { type: "json" }
import { EMITTER_BYTECODE, emitterCall } from "../../../../support/emitter.ts"
import { startRuntime } from "../../../../support/runtime.ts"
import { waitFor } from "../../../../support/wait.ts"
import { quick } from "../driver.ts"

/* The monitors of a security team, on a real node, and the messages that the person on call gets. */

const at = (name: string): Address => getAddress(keccak256(toHex(name)).slice(0, 42))
const SAFE = at("safe")
const POOL = at("pool")
const VAULT = at("vault")
const TIMELOCK = at("timelock")
const TREASURY = at("treasury")
const KEEPER = at("keeper")
const FEED = at("feed")
const PASSES = at("passes")
const STRANGER = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const SHARES = at("shares")
const START = 1_700_000_000

const NAMES = {
  [SAFE]: "Ops Safe",
  [POOL]: "USDC/WETH pool",
  [VAULT]: "Vault",
  [SHARES]: "Savings",
  [TIMELOCK]: "Timelock",
  [TREASURY]: "Treasury",
  [KEEPER]: "Keeper",
  [FEED]: "ETH/USD feed",
  [PASSES]: "Passes",
}

const EVENTS = {
  addedOwner: "event AddedOwner(address indexed owner)",
  threshold: "event ChangedThreshold(uint256 threshold)",
  execution: "event ExecutionSuccess(bytes32 indexed txHash, uint256 payment)",
  swap: "event Swap(address indexed sender, address indexed recipient, int256 amount0, int256 amount1, uint160 sqrtPriceX96, uint128 liquidity, int24 tick)",
  role: "event RoleGranted(bytes32 indexed role, address indexed account, address indexed sender)",
  owner: "event OwnershipTransferred(address indexed previousOwner, address indexed newOwner)",
  upgraded: "event Upgraded(address indexed implementation)",
  paused: "event Paused(address account)",
  scheduled:
    "event CallScheduled(bytes32 indexed id, uint256 indexed index, address target, uint256 value, bytes data, bytes32 predecessor, uint256 delay)",
  approval: "event Approval(address indexed owner, address indexed spender, uint256 value)",
  nft: "event Transfer(address indexed from, address indexed to, uint256 indexed tokenId)",
  answer: "event AnswerUpdated(int256 indexed current, uint256 indexed roundId, uint256 updatedAt)",
}

const logs = (address: Address, event: string, more: object = {}) => ({
  selector: { kind: "event", address, event, ...more },
})
const usdc = logs(USDC, TRANSFER, { include: ["token"] })

const MONITORS = {
  "safe-owner": logs(SAFE, EVENTS.addedOwner),
  "safe-threshold": logs(SAFE, EVENTS.threshold),
  "safe-execution": logs(SAFE, EVENTS.execution),
  swap: logs(POOL, EVENTS.swap),
  role: logs(VAULT, EVENTS.role),
  owner: logs(VAULT, EVENTS.owner),
  upgraded: logs(VAULT, EVENTS.upgraded),
  paused: logs(VAULT, EVENTS.paused),
  timelock: logs(TIMELOCK, EVENTS.scheduled),
  approval: logs(USDC, EVENTS.approval, { include: ["token"] }),
  nft: logs(PASSES, EVENTS.nft),
  whale: { ...usdc, predicate: "args.value >= units('100000', 6)" },
  native: { selector: { kind: "native_transfer", depth: "transaction", to: STRANGER } },
  "failed-call": {
    selector: { kind: "call", address: SHARES, function: "function withdraw(uint256 assets)" },
    predicate: "has(status) && status == 'reverted'",
  },
  "low-gas": {
    selector: { kind: "state", every: 1, reads: { gas: { balance: KEEPER } } },
    predicate: "reads.gas < ether('0.5')",
    gate: { type: "edge" },
  },
  "stale-feed": { ...logs(FEED, EVENTS.answer), gate: { type: "absence", window: "25h" } },
  "share-price": {
    selector: {
      kind: "state",
      every: 1,
      reads: {
        assets: { address: SHARES, function: "function convertToAssets(uint256) view returns (uint256)", args: [1000] },
      },
    },
    predicate: "has(previous.reads.assets) && reads.assets < previous.reads.assets",
  },
  outflow: {
    ...usdc,
    predicate: "args.value < units('100000', 6)",
    gate: { type: "sum", of: "args.value", above: "50000000000", window: "1h", by: "args.from" },
  },
  burst: {
    ...usdc,
    predicate: "args.value < units('100000', 6)",
    gate: { type: "threshold", count: 3, windowMs: 600_000 },
  },
}

const SENTENCES: Record<keyof typeof MONITORS, Array<string>> = {
  "safe-owner": ["AddedOwner on Ops Safe: 0x7099…79C8 is now an owner"],
  "safe-threshold": ["ChangedThreshold on Ops Safe: the threshold is now 1"],
  "safe-execution": ["ExecutionSuccess on Ops Safe: Safe transaction 0x5fe7…ffd2 was executed"],
  swap: [
    "Swap on USDC/WETH pool: 250,000,000,000 of token0 in, 71,500,000,000,000,000,000 of token1 out to 0x7099…79C8 (base units)",
  ],
  role: ["RoleGranted on Vault: 0x7099…79C8 got the role MINTER_ROLE from Ops Safe"],
  owner: ["OwnershipTransferred on Vault: the owner is now 0x7099…79C8, was Timelock"],
  upgraded: ["Upgraded on Vault: the implementation is now 0x7099…79C8"],
  paused: ["Paused on Vault: Ops Safe paused it"],
  timelock: ["CallScheduled on Timelock: upgradeTo(0x7099…79C8) on Vault can run in 2 d"],
  approval: ["Approval on 0xA0b8…eB48: Treasury lets 0x7099…79C8 spend unlimited USDC"],
  nft: ["Transfer on Passes: NFT #1234 from Treasury to 0x7099…79C8"],
  whale: ["250,000 USDC from Treasury to 0x7099…79C8 (token 0xA0b8…eB48)"],
  native: ["12.5 ETH from 0xf39F…2266 to 0x7099…79C8"],
  "failed-call": ["Failed call of withdraw on Savings by 0xf39F…2266: assets 5,000"],
  "low-gas": [
    "gas is 0.299979 ETH, was 0.6 ETH (-50%) at Keeper",
    "Resolved after 42 min: gas is 1.299979 ETH, was 0.299979 ETH (+333.35%) at Keeper",
  ],
  "stale-feed": [
    "No AnswerUpdated for 25 h on ETH/USD feed",
    "Resolved after 26 h 1 min: AnswerUpdated on ETH/USD feed: current 350,012,000,000, roundId 18446744073709552001, updatedAt 2023-11-16 00:13:20 UTC",
  ],
  "share-price": ["assets is 990, was 1,000 (-1%) on Savings"],
  outflow: ["3 transfers total 61,000 USDC within 1 h from Treasury (token 0xA0b8…eB48)"],
  burst: ["3 transfers total 61,000 USDC within 10 min (token 0xA0b8…eB48)"],
}

const call = (signature: string, ...args: ReadonlyArray<unknown>) =>
  encodeFunctionData({ abi: [parseAbiItem(signature)], args } as never)

/** A transaction that makes an emitter log an event. */
const log = (to: Address, signature: string, ...values: ReadonlyArray<unknown>) => {
  const event = parseAbiItem(signature) as AbiEvent
  const topics = encodeEventTopics({ abi: [event], args: values.filter((_, i) => event.inputs[i]!.indexed) } as never)
  const data = encodeAbiParameters(
    event.inputs.filter(({ indexed }) => !indexed),
    values.filter((_, i) => !event.inputs[i]!.indexed),
  )
  return { to, data: emitterCall({ topics: topics as Array<Hex>, data }) }
}

const vault = (name: string, assets: bigint) => ({ to: SHARES, data: call(`function ${name}(uint256)`, assets) })
const token = (name: string, value: bigint) =>
  ({ to: USDC, data: call(`function ${name}(address,address,uint256)`, TREASURY, STRANGER, value) }) as const

const deploy = async ({ client }: Anvil, bytecode: string, ...addresses: ReadonlyArray<Address>) => {
  const { data } = await client.call({ data: bytecode as Hex })
  for (const address of addresses) await client.setCode({ address, bytecode: data! })
}

const prepare = async (node: Anvil) => {
  await deploy(node, EMITTER_BYTECODE, SAFE, POOL, VAULT, TIMELOCK, FEED, PASSES)
  await deploy(node, contracts.Stablecoin.bytecode, USDC)
  await deploy(node, contracts.Vault.bytecode, SHARES)
  await node.client.setNextBlockTimestamp({ timestamp: BigInt(START + 60) })
  await node.send([vault("setAssets", 1000n), { to: KEEPER, value: parseEther("0.6") }])
}

const happen = async (node: Anvil) => {
  const after = (seconds: number) => node.client.setNextBlockTimestamp({ timestamp: BigInt(START + seconds) })
  await after(100)
  await node.send([
    log(SAFE, EVENTS.addedOwner, STRANGER),
    log(SAFE, EVENTS.threshold, 1n),
    log(SAFE, EVENTS.execution, keccak256("0x01"), 0n),
    log(POOL, EVENTS.swap, ACCOUNT, STRANGER, 250_000_000_000n, -parseEther("71.5"), 2n ** 96n, 10n ** 18n, 195_000),
    log(VAULT, EVENTS.role, keccak256(toHex("MINTER_ROLE")), STRANGER, SAFE),
    log(VAULT, EVENTS.owner, TIMELOCK, STRANGER),
    log(VAULT, EVENTS.upgraded, STRANGER),
    log(VAULT, EVENTS.paused, SAFE),
    log(
      TIMELOCK,
      EVENTS.scheduled,
      keccak256("0x02"),
      0n,
      VAULT,
      0n,
      call("function upgradeTo(address)", STRANGER),
      zeroHash,
      172_800n,
    ),
    log(PASSES, EVENTS.nft, TREASURY, STRANGER, 1234n),
    token("allow", maxUint256),
    token("move", 250_000_000_000n),
    ...[20_000n, 20_000n, 21_000n].map((amount) => token("move", amount * 10n ** 6n)),
    { to: STRANGER, value: parseEther("12.5") },
    vault("withdraw", 5000n),
    vault("setAssets", 990n),
  ])
  // A transaction, because a change of the balance by the node would also alter the block before.
  await node.client.impersonateAccount({ address: KEEPER })
  await after(200)
  const hash = await node.client.sendTransaction({
    account: KEEPER,
    to: TREASURY,
    value: parseEther("0.3"),
    gasPrice: 10n ** 9n,
  })
  // The node answers before it has mined the block, which would then get the next timestamp.
  await node.client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
  await after(200 + 42 * 60)
  await node.send([{ to: KEEPER, value: parseEther("1") }])
  await after(25 * 3600 + 120)
  await node.mine(1)
  await after(26 * 3600 + 60)
  await node.send([log(FEED, EVENTS.answer, 350_012_000_000n, 18_446_744_073_709_552_001n, BigInt(START + 26 * 3600))])
}

it.live("the default messages of real monitors say what happened, where and how much", () =>
  Effect.gen(function* () {
    const node = yield* anvil(["--timestamp", `${START}`])
    yield* Effect.promise(async () => {
      await prepare(node)
      await happen(node)
    })
    const config = { ...quick, url: node.url, chain_id: 31337, start: 1 }
    const network = Schema.decodeUnknownSync(NetworkDefinition)({
      id: "net",
      module: "evm-rpc",
      config,
      names: NAMES,
      explorer: "https://scan.example/",
    })
    const monitors = Object.entries(MONITORS).map(([id, monitor]) =>
      Schema.decodeUnknownSync(MonitorDefinition)({ id, network: "net", sinks: ["mine"], ...monitor }),
    )
    const told: Array<ReadonlyArray<Match>> = []
    const deliver = (event: SinkEvent) =>
      Effect.sync(() => {
        if (event.type !== "retracted") told.push(event.type === "match" ? [event] : event.matches)
      })
    yield* startRuntime({
      plugins: [evmRpc],
      resources: { networks: [network], monitors, sinks: [{ id: "mine", deliver }] },
    })
    yield* waitFor("all have matched", Effect.succeed(told), ({ length }) => length >= monitors.length + 2)

    const messagesOf = (id: string) => {
      const origin = { monitor: monitors.find((monitor) => monitor.id === id), network, source: evmRpc }
      return told.filter(([match]) => match!.monitor === id).map((matches) => renderMessage(matches, origin))
    }
    assert.deepStrictEqual(
      Object.fromEntries(monitors.map(({ id }) => [id, messagesOf(id).map(({ text }) => text)])),
      SENTENCES,
    )

    const [whale] = messagesOf("whale")
    const hash = (told.find(([match]) => match!.monitor === "whale")![0]!.event["transaction"] as { hash: string }).hash
    assert.deepStrictEqual(whale!.fields, [
      { name: "Token", value: USDC, url: `https://scan.example/address/${USDC}` },
      { name: "from", value: `Treasury (${TREASURY})`, url: `https://scan.example/address/${TREASURY}` },
      { name: "to", value: STRANGER, url: `https://scan.example/address/${STRANGER}` },
      { name: "value", value: "250,000 USDC", url: null },
      { name: "Token metadata", value: 'USDC, "USD Coin", 6 decimals', url: null },
      { name: "Transaction", value: hash, url: `https://scan.example/tx/${hash}` },
      { name: "Block", value: "2", url: "https://scan.example/block/2" },
    ])
    assert.deepStrictEqual(whale!.links[0], { name: "Transaction", url: `https://scan.example/tx/${hash}` })
    assert.strictEqual(whale!.time, (START + 100) * 1000)

    // A shortened address can be imitated.
    for (const { text, fields } of monitors.flatMap(({ id }) => messagesOf(id)))
      for (const [, start, end] of text.matchAll(/(0x\w{4})…(\w{4})/g))
        assert.match(fields.map(({ value }) => value).join(" "), new RegExp(`${start}\\w{32,}${end}`), text)
  }),
)
