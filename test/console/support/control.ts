/* Watches for the map of control: some of real contracts, and some with made-up parties. */
import { Effect, Schema, Stream } from "effect"
import { type Address, zeroAddress } from "viem"
import { type Party, SourcePlugin, startOf } from "../../../core/plugin/index.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { DAY, ETHER, WALLET } from "../../support/constants.ts"
import published from "../../support/contracts/published.json" with { type: "json" }
import { acceptingPlugin } from "../../support/routing.ts"
import { callData, openZeppelin, StandardContracts } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import type { TestConsole } from "./start.ts"

export const HOSTILE = `<img src=x onerror=alert(1)> \u202Egnp.${"W".repeat(40)}`

export const [ALICE, BOB] = [
  "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC",
  "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65",
] as const

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"

/** Deploys the contracts, and returns the addresses of each watch by their names. */
const deploy = async (contracts: StandardContracts) => {
  const singleton = await contracts.safeSingleton("1.4.1")
  const safeOf = async (threshold: number, ...owners: ReadonlyArray<string>) => {
    const safe = await contracts.deploy(published.GnosisSafeProxy, "address", singleton)
    const setup = "setup(address[],uint256,address,bytes,address,address,uint256,address)"
    const rest = [zeroAddress, "0x", zeroAddress, zeroAddress, 0, zeroAddress]
    if (threshold > 0) await contracts.send(safe, setup, owners, threshold, ...rest)
    return safe
  }
  const ownedBy = async (owner: Address) => {
    const address = await contracts.deploy("Silent")
    await contracts.send(address, "set(address,bool)", owner, false)
    return address
  }
  const timelockOf = (proposer: Address) => {
    const types = "uint256, address[], address[], address"
    return contracts.deploy(openZeppelin("TimelockController"), types, 2 * DAY, [proposer], [zeroAddress], zeroAddress)
  }
  const delayOf = async (owner: Address) => {
    const types = "address, address, address, uint256, uint256"
    const delay = await contracts.deploy(published.Delay, types, ACCOUNT, WALLET, WALLET, DAY, DAY)
    await contracts.send(delay, "enableModule(address)", BOB)
    await contracts.send(delay, "transferOwnership(address)", owner)
    return delay
  }

  const treasury = await safeOf(2, WALLET, ALICE, BOB)
  const timelock = await timelockOf(treasury)
  // The vault's owner is the timelock, but its code can be replaced by way of a Safe that needs one signature.
  const vault = await contracts.behind(
    "eip-1967",
    await ownedBy(ACCOUNT),
    callData("set(address,bool)", timelock, false),
  )
  await contracts.send(
    await contracts.addressIn(vault, ADMIN_SLOT),
    "transferOwnership(address)",
    await safeOf(1, ACCOUNT),
  )
  await contracts.transact({ to: treasury, value: 25n * ETHER })
  const protocol = {
    Vault: vault,
    Treasury: treasury,
    Oracle: await ownedBy(timelock),
    Feed: await contracts.deploy("Feed"),
  }

  await contracts.send(protocol.Feed, "update(int256)", 1)

  const [cycle, token] = [await contracts.deploy("Silent"), await contracts.token("<b>X</b>")]
  await contracts.send(cycle, "set(address,bool)", await ownedBy(cycle), false)
  const doubts = {
    [HOSTILE]: token,
    Cycle: cycle,
    Nested: await safeOf(2, await safeOf(1, ALICE), ALICE, BOB),
    Managed: await ownedBy(await contracts.deploy(openZeppelin("AccessManager"), "address", WALLET)),
    Delayed: await ownedBy(await delayOf(timelock)),
    Undelayed: await ownedBy(await delayOf(ALICE)),
    Voted: await ownedBy(await timelockOf(await contracts.deploy("Council"))),
    Opaque: await ownedBy(await timelockOf(protocol.Feed)),
    Unset: await safeOf(0),
  }
  return { protocol, doubts }
}

const partyAt = (number: number, more: Partial<Party>): Party => ({
  address: addressOf(number),
  noun: "contract",
  rule: null,
  obeys: null,
  signers: [],
  threshold: null,
  powers: [],
  mayObeyOthers: false,
  ...more,
})

const powerOf = (holder: number, role: string, delay = 0) => ({ holder: addressOf(holder), role, delay })

const ownedBy = (...holders: ReadonlyArray<number>) => ({ powers: holders.map((holder) => powerOf(holder, "owner")) })

export const MINTERS = Array.from({ length: 1000 }, (_, i) => 10_000 + i)
export const PAUSER = 20_000

/**
 * Of 300 addresses, 200 have a ProxyAdmin each behind one multisig, 98 have a key each, one has 16 controllers that all
 * own each other, and one has no parties, as after an inspection by release 0.6.0. Beyond them, a token has a thousand
 * minters, of which every second is known to be a key, and 16 markets share its timelock.
 */
const partiesOf = (number: number): ReadonlyArray<Party> | undefined => {
  const own = 1000 + number
  const keys = [2001, 2002, 2003].map((key) => partyAt(key, { noun: "account", obeys: "key" }))
  const signers = keys.map(({ address }) => address)
  const safe = partyAt(2000, { noun: "Safe", rule: "needs 2 of 3 owners", threshold: 2, signers })
  const ring = Array.from({ length: 16 }, (_, i) => 3000 + i)
  if (number <= 200)
    return [
      partyAt(number, ownedBy(own)),
      partyAt(own, { noun: "ProxyAdmin", mayObeyOthers: true, ...ownedBy(2000) }),
      safe,
      ...keys,
    ]
  if (number <= 298) return [partyAt(number, ownedBy(own)), partyAt(own, { noun: "account", obeys: "key" })]
  if (number === 300) return undefined
  const timelock = partyAt(4000, {
    noun: "timelock",
    rule: "delays calls by 2 d",
    powers: [powerOf(2000, "proposer", 2 * DAY)],
  })
  const governed = (...others: Party["powers"]) => [
    partyAt(number, { mayObeyOthers: true, powers: [powerOf(4000, "owner"), ...others] }),
    timelock,
    safe,
    ...keys,
  ]
  if (number === 301)
    return [
      ...governed(...MINTERS.map((minter) => powerOf(minter, "MINTER_ROLE")), powerOf(PAUSER, "PAUSER_ROLE")),
      ...MINTERS.filter((minter) => minter % 2 === 0).map((key) => partyAt(key, { noun: "account", obeys: "key" })),
    ]
  if (number > 301) return number === 302 ? governed(powerOf(PAUSER, "pending owner")) : governed()
  return [
    partyAt(number, ownedBy(3000)),
    ...ring.map((member) => partyAt(member, ownedBy(...ring, 2000))),
    safe,
    ...keys,
  ]
}

const fleetSource = SourcePlugin.make({
  name: "fleet",
  config: Schema.Struct({}),
  selector: Schema.Struct({}),
  describe: () => ({ fields: { kind: "record", fields: { id: { kind: "string" } } }, identity: ["id"] }),
  presets: Effect.succeed([
    { name: "none", description: "Nothing.", parameters: [], misfit: () => "it fits nothing", generate: () => [] },
  ]),
  make: () =>
    Effect.succeed({
      start: Effect.succeed(startOf(1)),
      run: () => Effect.never,
      scan: () => Stream.empty,
      inspect: (address: string) => {
        const parties = partiesOf(Number(address))
        const summary = `${address} is a contract.`
        return Effect.succeed({
          address,
          summary,
          kinds: [],
          proxies: [],
          abi: null,
          notes: [],
          facts: null,
          ...(parties && { parties }),
        })
      },
    }),
})

export const controlOptions = Effect.gen(function* () {
  const node = yield* anvil()
  const deployed = yield* Effect.promise(() => deploy(new StandardContracts(node)))
  yield* Effect.promise(() => node.client.mine({ blocks: 3, interval: 31 }))
  const config = { chain_id: 31_337, url: node.url, confirmations: 0, poll_interval_ms: 500, abi_services: false }
  const watches = Object.entries(deployed).map(([id, named]) => ({
    id,
    addresses: Object.entries(named).map(([name, address]) => ({ network: "local", address, name })),
  }))
  const fleet = Array.from({ length: 300 }, (_, i) => ({
    network: "many",
    address: addressOf(i + 1),
    name: `Pool ${i + 1}`,
  }))
  const [token, ...markets] = Array.from({ length: 17 }, (_, i) => ({
    network: "many",
    address: addressOf(301 + i),
    name: i === 0 ? "Token" : `Market ${i}`,
  }))
  const networks = [
    { id: "local", module: "evm-rpc", names: { [ACCOUNT]: "Deployer" }, config },
    { id: "many", module: "fleet", config: {} },
  ]
  return {
    tokens: true,
    plugins: [fleetSource, acceptingPlugin("chat", true)],
    resources: {
      networks,
      sinks: [{ id: "chat", module: "chat", config: {} }],
      routes: [{ id: "all", match: {}, sinks: ["chat"] }],
      watches: [
        ...watches,
        { id: "fleet", addresses: fleet },
        { id: "token", addresses: [token!] },
        { id: "markets", addresses: markets },
      ],
    },
  }
})

export const allInspected = (app: TestConsole) =>
  waitFor(
    "all addresses are inspected",
    Effect.promise(() => app.api("{ watches { addresses { inspectedAt error } } }")),
    ({ watches }) =>
      watches.every(({ addresses }: any) => addresses.every((entry: any) => entry.inspectedAt ?? entry.error)),
  )
