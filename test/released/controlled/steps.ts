/* A watch of 0.8.0 whose controller has settings that no standard describes. The release reported none of their changes. */
import { Effect } from "effect"
import { type Address, parseAbi } from "viem"
import compiled from "../../support/contracts/Settings.json" with { type: "json" }
import { respond, startReceiver } from "../../support/receiver.ts"
import { callData } from "../../support/standard-contracts.ts"
import { RECIPIENT, SENDER } from "../chain.ts"
import { type Database, type Options, startProgram } from "../program.ts"
import { recordBlocks, type RecordedBlock } from "../watches/chain.ts"
import { questionsTo } from "../watches/questions.ts"
import { type Services, startServices } from "../watches/services.ts"

export const NETWORK = "controlled"
const PAGER = "guardians"

interface Contracts {
  /** The only address that the watch lists. */
  readonly pool: Address
  /** The pool's owner. */
  readonly controller: Address
  /** The controller's owner. */
  readonly safe: Address
}

const CONTROLLER_ABI = parseAbi([
  "event OwnershipTransferred(address indexed previousOwner, address indexed newOwner)",
  "event FeeSet(uint256 fee)",
  "event OracleUpdated(address oracle)",
  "function owner() view returns (address)",
  "function oracle() view returns (address)",
  "function treasury() view returns (address)",
  "function transferOwnership(address to)",
  "function setFee(uint256 fee)",
  "function setOracle(address to)",
  "function setTreasury(address to)",
])

const resourcesFor = ({ pool }: Contracts) => ({
  networks: [
    {
      id: NETWORK,
      module: "evm-rpc",
      config: {
        chain_id: 31_337,
        urls: [`env:${NETWORK}_node`],
        confirmations: 0,
        poll_interval_ms: 200,
        abi_services: { sourcify_url: "env:sourcify" },
      },
    },
  ],
  sinks: [{ id: PAGER, module: PAGER, config: { routing_key: "e".repeat(32), api_url: `env:${PAGER}` } }],
  routes: [{ id: PAGER, match: { severity: ["critical"] }, sinks: [PAGER] }],
  watches: [{ id: "controlled", addresses: [{ network: NETWORK, address: pool, name: "Pool" }] }],
})

/** Starts the watched chain with these blocks, and a pager. */
export const startControlled = (blocks: ReadonlyArray<RecordedBlock>) => startServices(NETWORK, PAGER, blocks)

/** Starts a program that follows the chain, and a Sourcify server that knows only the controller. */
export const startOn = Effect.fnUntraced(function* (
  storage: Database,
  { plugins, secrets }: Services,
  { controller }: Contracts,
  date: string,
  resources: Options["resources"] = {},
) {
  const sourcify = yield* startReceiver()
  const body = JSON.stringify({ abi: CONTROLLER_ABI })
  sourcify.always(({ path }) => (path.includes(controller) ? respond(200, { body }) : respond(404)))
  return yield* startProgram({
    release: "0.8.0",
    storage,
    resources,
    plugins,
    secrets: { ...secrets, sourcify: sourcify.origin },
    date,
    chain: [0],
    actions: [],
    actionsFail: false,
  })
})

const deployAll = async ({ contracts }: Services): Promise<Contracts> => {
  const pool = await contracts.deploy(compiled.Settings)
  const controller = await contracts.deploy(compiled.Settings)
  const safe = await contracts.safe("1.4.1")
  await contracts.send(pool, "transferOwnership(address)", controller)
  await contracts.send(controller, "transferOwnership(address)", safe)
  return { pool, controller, safe }
}

/** Lets the Safe change one setting that logs an event, and one that logs nothing. */
const changeSettings = ({ execute }: Services, { safe, controller }: Contracts, to: Address) =>
  Effect.forEach(["setOracle(address)", "setTreasury(address)"], (setter) =>
    execute(safe, controller, callData(setter, to)),
  )

/** Fills an empty database, and returns what `controlled.extended.test.ts` needs. Only the release runs this. */
export const fillControlled = Effect.fnUntraced(function* (storage: Database) {
  const services = yield* startControlled([])
  const addresses = yield* Effect.promise(() => deployAll(services))
  yield* changeSettings(services, addresses, SENDER)
  yield* services.chain.mineAfter(3600)

  const program = yield* startOn(storage, services, addresses, "2026-01-01", resourcesFor(addresses))
  const { matches, levels, nextBlock, untilInspected } = questionsTo(program, services)
  yield* untilInspected("2026-01-01")
  yield* changeSettings(services, addresses, RECIPIENT)
  yield* Effect.andThen(nextBlock(), nextBlock())
  return {
    addresses,
    blocks: yield* Effect.promise(() => recordBlocks(services.chain.anvil)),
    levels: yield* levels,
    matches: yield* matches,
  }
}, Effect.scoped)

export type Controlled = Effect.Success<ReturnType<typeof fillControlled>>
