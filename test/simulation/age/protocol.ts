/* The real contracts of a watch's year, and what can happen to them. */
import { type Address, concat, type Hex, keccak256, pad, toHex, zeroHash } from "viem"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import type { Anvil } from "../../support/anvil.ts"
import { THIEF, usd } from "../../support/constants.ts"
import control from "../../support/contracts/Control.json" with { type: "json" }
import market from "../../support/contracts/Market.json" with { type: "json" }
import settings from "../../support/contracts/Settings.json" with { type: "json" }
import standard from "../../support/contracts/Standard.json" with { type: "json" }
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import type { Watched } from "../../support/watch-harness.ts"

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"

/** The versions of the vault's code. */
const BUILDS = [
  { code: settings.Settings, abi: ["event FeeSet(uint256 fee)", "function treasury() view returns (address)"] },
  { code: settings.Settings, abi: ["event OracleUpdated(address oracle)", "function oracle() view returns (address)"] },
  { code: standard.Token, abi: ["event Paused(address account)"] },
  { code: control.Switches, abi: ["event Paused(address indexed account, uint256 status)"] },
]

interface Grant {
  readonly at: Address
  readonly role: Hex
  readonly holder: Address
}

/** Deploys a treasury, a token with admins, and a vault that a timelock can upgrade. Each act returns what it has done. */
export const deployProtocol = async (chain: Anvil, random: Random) => {
  const contracts = new StandardContracts(chain)
  const treasury = await contracts.safe("1.4.1")
  const token = await contracts.token("OURS")
  const timelock = await contracts.timelock()
  const flood = await contracts.deploy(market.Flood)
  let build = BUILDS[0]!
  let file = build.abi
  const vault = await contracts.behind("eip-1967", await contracts.deploy(build.code), callData("slack()"))
  const proxyAdmin = await contracts.addressIn(vault, ADMIN_SLOT)
  await contracts.send(proxyAdmin, "transferOwnership(address)", timelock)
  await chain.client.impersonateAccount({ address: timelock })
  await chain.client.setBalance({ address: timelock, value: 10n ** 20n })
  const roles = [
    { at: token, role: zeroHash },
    { at: timelock, role: keccak256(toHex("PROPOSER_ROLE")) },
  ]

  const grants: Array<Grant> = []
  const revoked: Array<Grant> = []
  /** The airdrops that the treasury holds and has not used or excluded, those that have left, and the excluded ones. */
  const airdrops = { held: [] as Array<Address>, gone: [] as Array<Address>, excluded: [] as Array<Address> }
  /** The airdrops that are whole ERC-20 tokens. The others have only a balance, in `balanceSlot`. */
  const reals = new Set<Address>()
  const balanceSlot = keccak256(concat([pad(treasury), zeroHash]))
  const draw = <A>(from: Array<A>): A | undefined => from.splice(Math.floor(random.next() * from.length), 1)[0]

  const acts = {
    grant: async () => {
      const former = random.chance(0.3) ? draw(revoked) : undefined
      const grant = former ?? { ...random.pick(roles), holder: await contracts.safe("1.4.1") }
      await contracts.send(grant.at, "grantRole(bytes32,address)", grant.role, grant.holder)
      grants.push(grant)
      return `${grant.holder} gets a role at ${grant.at}`
    },
    revoke: async () => {
      if (grants.length === 1) return "The last holder keeps its role"
      const grant = draw(grants)!
      await contracts.send(grant.at, "revokeRole(bytes32,address)", grant.role, grant.holder)
      revoked.push(grant)
      return `${grant.holder} loses its role`
    },
    upgrade: async () => {
      build = random.pick(BUILDS)
      file = build.abi
      const data = callData("upgradeAndCall(address,address,bytes)", vault, await contracts.deploy(build.code), "0x")
      await contracts.transact({ account: timelock, to: proxyAdmin, data })
      return `The vault is upgraded to code with ${build.abi[0]}`
    },
    rebuild: async () => {
      file = [build.abi[0]!.replace(")", `, uint${8 * random.between(1, 32)} extra)`)]
      return `The vault's ABI is rebuilt with ${file[0]}`
    },
    /** Sends one real token, which may have been there before, and a flood of plain ones. */
    airdrop: async (count = random.between(4, 12)) => {
      const real = (random.chance(0.5) ? draw(airdrops.gone) : undefined) ?? (await contracts.token(`AIR${reals.size}`))
      await contracts.send(real, "mint(address,uint256)", treasury, usd(1000))
      const { logs } = await contracts.send(flood, "flood(address,uint256)", treasury, BigInt(count - 1))
      reals.add(real)
      airdrops.held.push(real, ...logs.map(({ address }) => address))
      return `${count} airdrops come`
    },
    takeBack: async (count = random.between(0, airdrops.held.length)) => {
      for (let i = 0; i < count; i++) {
        const address = draw(airdrops.held)!
        if (reals.has(address)) {
          await contracts.send(address, "burn(address,uint256)", treasury, usd(1000))
          airdrops.gone.push(address)
        } else await chain.client.setStorageAt({ address, index: balanceSlot, value: zeroHash })
      }
      return `${count} airdrops leave`
    },
    exclude: async () => {
      airdrops.excluded.push(...airdrops.held.splice(0, 2))
      return `${airdrops.excluded.length} airdrops are now excluded`
    },
    spend: async () => {
      const airdrop = airdrops.held.find((one) => reals.has(one))
      if (airdrop === undefined) return "No airdrop is left to spend"
      airdrops.held = airdrops.held.filter((one) => one !== airdrop)
      const amount = random.pick([10, 1000])
      await contracts.execute(treasury, airdrop, callData("transfer(address,uint256)", THIEF, usd(amount)))
      return `The treasury spends ${amount} of ${airdrop}`
    },
  }

  return {
    acts,
    heldAirdrops: () => airdrops.held.length,
    holders: () => grants.map(({ holder }) => holder),
    formerHolders: () => revoked.map(({ holder }) => holder),
    /** The addresses of the watch, with the vault's ABI as its file has it now, or as it was deployed. */
    watched: (abi: "file" | "deployed"): ReadonlyArray<Watched> => [
      {
        address: treasury,
        name: "Treasury",
        presets: { "funds-leaving": { exclude: airdrops.excluded.join() }, "unlimited-approval": true },
      },
      { address: token, name: "Token" },
      { address: vault, name: "Vault", abi: abi === "file" ? file : build.abi },
    ],
  }
}
