/* Calls for which 0.6.0 only warned and later releases page. They have a database of their own, which is opened twice. */
import { Effect } from "effect"
import { keccak256, toHex } from "viem"
import governance from "../../support/contracts/Governance.json" with { type: "json" }
import settings from "../../support/contracts/Settings.json" with { type: "json" }
import { callData } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { RECIPIENT as THIEF } from "../chain.ts"
import { type Database, type Options, startProgram } from "../program.ts"
import { recordBlocks } from "../watches/chain.ts"
import { questionsTo } from "../watches/questions.ts"
import { type Services, startServices } from "../watches/services.ts"
import { NETWORK, PAGER, resourcesFor, WALLETS } from "./resources.ts"
import { actsOn } from "./steps.ts"

const BATCH = "address[],uint256[],bytes[]"

const VOTE_SECONDS = 20 * 3600

const mint = (tokens: bigint) => callData("mint(address,uint256)", THIEF, tokens * 1_000_000n)

/** Starts a program that follows only the chain of `services`. */
export const startOn = (
  storage: Database,
  { plugins, secrets }: Services,
  date: string,
  resources: Options["resources"] = {},
) =>
  startProgram({
    release: "0.6.0",
    storage,
    resources,
    plugins,
    secrets,
    date,
    chain: [0],
    actions: [],
    actionsFail: false,
  })

/** Fills an empty database with five calls that wait, of which the release pages for one. Only the release runs this. */
export const beforeEscalation = Effect.fnUntraced(function* (storage: Database) {
  const services = yield* startServices(NETWORK, PAGER, [])
  const { chain, contracts } = services
  const { governor, queue, ...addresses } = yield* Effect.promise(async () => {
    const token = await contracts.token()
    await contracts.send(token, "mint(address,uint256)", WALLETS.savings, 1_000_000_000n)
    const timelock = await contracts.timelock()
    const pool = await contracts.deploy(settings.Settings)
    await contracts.send(pool, "transferOwnership(address)", timelock)
    const senate = await contracts.deploy(governance.Senate, "address", timelock)
    await contracts.send(timelock, "grantRole(bytes32,address)", keccak256(toHex("PROPOSER_ROLE")), senate)
    const calls = [[token], [0n], [mint(2_000_000n)]]
    const { logs } = await contracts.send(senate, `propose(${BATCH},string)`, ...calls, "Tidy up")
    await contracts.send(senate, "castVote(uint256,uint8)", BigInt(logs[0]!.data.slice(0, 66)), 1)
    const queueing = () => contracts.send(senate, `queue(${BATCH},bytes32)`, ...calls, keccak256(toHex("Tidy up")))
    return { token, timelock, pool, governor: senate, queue: queueing }
  })
  yield* chain.mineAfter(VOTE_SECONDS)

  const { token, timelock, pool } = addresses
  const watched = [
    { address: timelock },
    { address: governor },
    { address: token, presets: { "large-mint": { amount: "500000" } } },
    { address: pool, abi: ["event FeeSet(uint256 fee)"], presets: { "setting-changed": { page: ["FeeSet"] } } },
  ]
  const watches = [{ id: "governed", addresses: watched.map((entry) => ({ network: NETWORK, ...entry })) }]
  const program = yield* startOn(storage, services, "2026-01-02", { ...resourcesFor(addresses), watches })
  const { matches, levels, nextBlock, untilInspected, untilMatch } = questionsTo(program, services)
  const { schedule } = actsOn(program, services, addresses)
  // These monitors come last, because they wait for backtests.
  yield* waitFor("the watch has all monitors", levels, (all) =>
    ["timelock-scheduled", "proposal-created", "supply-changed"].every((name) =>
      Object.keys(all).join().includes(name),
    ),
  )
  yield* untilInspected("2026-01-02")

  yield* Effect.promise(queue)
  const ofGovernor = Effect.map(matches, (all) => all.filter(({ monitor }) => monitor.endsWith("proposal-created")))
  const [proposal] = yield* waitFor(
    "the proposal is told as queued",
    Effect.andThen(nextBlock(), ofGovernor),
    ({ length }) => length === 2,
  )
  const calls = {
    proposal: proposal!,
    shorterDelay: yield* schedule(timelock, callData("updateDelay(uint256)", 0n)),
    largeMint: yield* schedule(token, mint(1_000_000n)),
    pagedSetting: yield* schedule(pool, callData("setFee(uint256)", 7n)),
    smallMint: yield* schedule(token, mint(1n)),
  }
  yield* untilMatch("one call pages", ({ id, delivery }) => id === calls.shorterDelay.id && delivery === "DELIVERED")
  return {
    addresses,
    blocks: yield* Effect.promise(() => recordBlocks(chain.anvil)),
    calls,
    matches: yield* matches,
    paged: yield* services.paged,
  }
}, Effect.scoped)

export type BeforeEscalation = Effect.Success<ReturnType<typeof beforeEscalation>>
