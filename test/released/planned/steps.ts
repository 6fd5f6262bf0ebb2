/* Work that 0.7.0 has left unfinished, and what its watch has learned. They have a database of their own, because their chain spans days. */
import { Effect } from "effect"
import { type Address, type Hex, keccak256, toFunctionSelector, toHex, zeroAddress, zeroHash } from "viem"
import { mnemonicToAccount } from "viem/accounts"
import { ACCOUNT } from "../../support/anvil.ts"
import { type Intercept, rpcProxy } from "../../support/rpc-proxy.ts"
import { startSafeService, type StoredProposal } from "../../support/safe-service.ts"
import { callData } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { RECIPIENT as THIEF, SENDER as MINTER } from "../chain.ts"
import { type Database, type Options, type Program, startProgram } from "../program.ts"
import { recordBlocks, type RecordedBlock } from "../watches/chain.ts"
import { questionsTo } from "../watches/questions.ts"
import { type Services, startServices } from "../watches/services.ts"
import { FIRST_OWED, HEAD_AT_UPGRADE, startAudited } from "./audit.ts"
import { type Contracts, NETWORK, PAGER, resourcesFor } from "./resources.ts"

export const DELAY_SECONDS = 86_400

/** The supply of each token, and so the size of each airdrop. */
export const SUPPLY = 10n ** 12n

/** As many tokens of strangers as 0.7.0 has room for at one address. */
const AIRDROPS = 20

export const OPERATION = "address,uint256,bytes,bytes32,bytes32"

/** The arguments of the planned operation, which removes the timelock's delay. */
export const operationOn = (timelock: Address) =>
  [timelock, 0n, callData("updateDelay(uint256)", 0n), zeroHash, zeroHash] as const

/** Starts the watched chain with these blocks, a proxy before its node, Safe's Queue Service and a pager. */
export const startPlanned = Effect.fnUntraced(function* (blocks: ReadonlyArray<RecordedBlock>) {
  const services = yield* startServices(NETWORK, PAGER, blocks)
  const node = yield* rpcProxy(services.chain.anvil.url)
  const { queueUrl, proposals } = yield* startSafeService()
  const secrets = { ...services.secrets, [`${NETWORK}_node`]: node.url, safe_queue: queueUrl }
  return { ...services, node, proposals, secrets }
})

/** Starts a program that follows the watched and the audited chain. */
export const startOn = (
  storage: Database,
  { plugins, secrets }: Services,
  audited: Pick<Options, "secrets">,
  date: string,
  resources: Options["resources"] = {},
) =>
  startProgram({
    release: "0.7.0",
    storage,
    resources,
    plugins,
    secrets: { ...secrets, ...audited.secrets },
    date,
    chain: [0],
    actions: [],
    actionsFail: false,
  })

/** The presets of each watched address with their widened limits, and its notes, by its name. */
export const readDecisions = ({ ask }: Program) =>
  Effect.map(
    ask("{ watches { addresses { name derivedPresets notes } } }"),
    ({ watches }): Record<string, { derivedPresets: Record<string, object>; notes: Array<string> }> =>
      Object.fromEntries(watches.flatMap(({ addresses }: any) => addresses.map((one: any) => [one.name, one]))),
  )

const deployAll = async ({ contracts }: Services): Promise<Contracts> => {
  const grant = (at: Address, role: string, holder: Address) =>
    contracts.send(at, "grantRole(bytes32,address)", keccak256(toHex(role)), holder)
  const safe = () => contracts.safe("1.4.1")
  const [treasury, proposer, bot] = [await safe(), await safe(), await safe()]
  const timelock = await contracts.timelock()
  for (const holder of [treasury, proposer]) await grant(timelock, "PROPOSER_ROLE", holder)

  const [swinging, uncounted] = [await contracts.token("SWING"), await contracts.token("LATE")]
  for (const token of [swinging, uncounted]) await contracts.send(token, "mint(address,uint256)", ACCOUNT, SUPPLY)
  await grant(swinging, "MINTER_ROLE", MINTER)

  const airdrops: Array<Address> = []
  const implementation = await contracts.deploy("Token")
  while (airdrops.length < AIRDROPS) {
    const token = await contracts.clone(implementation)
    await contracts.send(token, "initialize(string)", `DROP${airdrops.length}`)
    await contracts.send(token, "mint(address,uint256)", treasury, SUPPLY)
    airdrops.push(token)
  }
  return { treasury, proposer, timelock, bot, swinging, uncounted, airdrops }
}

/** Plays 28 hours in which the supply swings and the bot works. */
const makeNoise = Effect.fnUntraced(function* ({ chain, contracts, execute }: Services, { swinging, bot }: Contracts) {
  for (let round = 0; round < 14; round++) {
    yield* Effect.andThen(chain.mineAfter(7200), chain.mineAfter(120))
    const change = `${round % 2 === 0 ? "mint" : "burn"}(address,uint256)`
    yield* Effect.promise(() => contracts.send(swinging, change, ACCOUNT, (SUPPLY * 15n) / 100n))
    yield* Effect.andThen(execute(bot, ACCOUNT, "0x"), execute(bot, ACCOUNT, "0x"))
  }
  yield* chain.mineAfter(7200)
})

/** Makes a Safe's first proposal, signed by its only owner. */
const propose = async ({ chain }: Services, safe: Address, to: Address, data: Hex): Promise<StoredProposal> => {
  const free = { safeTxGas: 0n, baseGas: 0n, gasPrice: 0n, gasToken: zeroAddress, refundReceiver: zeroAddress }
  const fields = { to, value: 0n, data, operation: 0, ...free, nonce: 0n } as const
  const hashOf = "getTransactionHash(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,uint256)"
  const answer = await chain.anvil.client.call({ to: safe, data: callData(hashOf, ...Object.values(fields)) })
  const safeTxHash = answer.data!
  const signature = await mnemonicToAccount(`${"test ".repeat(11)}junk`).sign({ hash: safeTxHash })
  return { ...fields, safe, safeTxHash, proposer: ACCOUNT, confirmations: [{ owner: ACCOUNT, signature }] }
}

/** Never answers a read of a token's supply before a block, so that the backtest of `supply-changed` cannot end. */
const withholdingSupply =
  ({ chain }: Services, token: Address, before: number): Intercept =>
  async ({ method, params: [call, at] = [] }, forward) => {
    const mentions = (hex: string) => JSON.stringify(call).toLowerCase().includes(hex.slice(2).toLowerCase())
    if (method !== "eth_call" || !mentions(token) || !mentions(toFunctionSelector("totalSupply()"))) return forward()
    const block = at.blockHash ? (await chain.anvil.client.getBlock({ blockHash: at.blockHash })).number : at
    return Number(block) < before ? new Promise(() => {}) : forward()
  }

/** Fills an empty database, and returns what `planned.extended.test.ts` needs. Only the release runs this. */
export const fillPlanned = Effect.fnUntraced(function* (storage: Database) {
  const services = yield* startPlanned([])
  const { chain, contracts, execute } = services
  const addresses = yield* Effect.promise(() => deployAll(services))
  const { treasury, timelock, uncounted, airdrops } = addresses
  yield* makeNoise(services, addresses)
  const schedule = callData(`schedule(${OPERATION},uint256)`, ...operationOn(timelock), BigInt(DELAY_SECONDS))
  const proposal = yield* Effect.promise(() => propose(services, treasury, timelock, schedule))
  services.proposals.push(proposal)

  const audited = yield* startAudited(3, FIRST_OWED)
  const program = yield* startOn(storage, services, audited, "2026-01-02T12:00Z", resourcesFor(addresses))
  const { matches, levels, nextBlock, untilInspected } = questionsTo(program, services)
  yield* audited.extendTo(program, 3, 0)
  // The audit stays three blocks behind the head. So it finds the second swaps of blocks 4 and 6, and then owes the rest.
  yield* audited.extendTo(program, FIRST_OWED + 2, 5)
  yield* audited.extendTo(program, HEAD_AT_UPGRADE, 8)

  yield* waitFor(
    "all backtests have ended",
    readDecisions(program),
    (all) =>
      /safe-executed is left out: it would have fired/.test(all["bot"]!.notes.join()) &&
      /percent=25/.test(all["swinging"]!.notes.join()) &&
      "safe-executed" in all["treasury"]!.derivedPresets &&
      "timelock-scheduled" in all["timelock"]!.derivedPresets,
  )
  yield* untilInspected("2026-01-02")

  const untilTold = (preset: string, count: number) =>
    waitFor(
      `${preset} has ${count} matches`,
      Effect.map(Effect.andThen(nextBlock(), matches), (all) => all.filter(({ monitor }) => monitor.includes(preset))),
      (told) => told.length >= count && told.every(({ delivery }) => delivery === null || delivery === "DELIVERED"),
    )
  yield* untilTold("safe-queued", 1)
  yield* execute(treasury, timelock, schedule)
  proposal.executed = true
  const story = yield* untilTold("safe-queued", 2)
  yield* Effect.promise(() => contracts.send(airdrops[0]!, "burn(address,uint256)", treasury, SUPPLY))
  yield* untilTold("funds-leaving", 1)

  services.node.intercept = withholdingSupply(services, uncounted, yield* chain.head)
  const entry = `{ network: "${NETWORK}", address: "${uncounted}", name: "uncounted" }`
  yield* program.ask(`mutation { putWatch(input: { id: "late", addresses: [${entry}] }) { id } }`)
  yield* untilInspected("2026-01-02")
  const { blockNumber } = yield* Effect.promise(() => contracts.send(uncounted, "mint(address,uint256)", THIEF, SUPPLY))
  yield* Effect.andThen(nextBlock(), nextBlock())
  return {
    addresses,
    blocks: yield* Effect.promise(() => recordBlocks(chain.anvil)),
    story,
    /** The block of a mint that the release has read past, while the monitor for it waited for its backtest. */
    unjudgedMint: Number(blockNumber),
    swaps: audited.delivered(),
    decisions: yield* readDecisions(program),
    levels: yield* levels,
    matches: yield* matches,
    paged: yield* services.paged,
  }
}, Effect.scoped)

export type Planned = Effect.Success<ReturnType<typeof fillPlanned>>
