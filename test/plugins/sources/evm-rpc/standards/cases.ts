/* For each standard: real contracts, the calls that change their control, and what each must page. */
import { createRequire } from "node:module"
import { type Address, keccak256, pad, toHex, zeroHash } from "viem"
import { privateKeyToAccount } from "viem/accounts"
import type { Kind } from "../../../../../plugins/sources/evm-rpc/standards/index.ts"
import { ACCOUNT, type Anvil } from "../../../../support/anvil.ts"
import { DAY, HOUR, THIEF, WALLET } from "../../../../support/constants.ts"
import own from "../../../../support/contracts/Controllers.json" with { type: "json" }
import published from "../../../../support/contracts/published.json" with { type: "json" }
import standIns from "../../../../support/contracts/Roles.json" with { type: "json" }
import {
  addSafe7579,
  deployKernel,
  EXECUTOR,
  type ModularAccount,
} from "../../../../support/protocols/modular-accounts.ts"
import { type Artifact, callData, openZeppelin, StandardContracts } from "../../../../support/standard-contracts.ts"
import { DELAY, deployGovernor, VOTE } from "../queues/queues.ts"
import type { Case, Step } from "./case.ts"
import { LIBRARY_CASES } from "./library-cases.ts"

/** The head of the linked lists of owners and modules. */
const HEAD = pad("0x1", { size: 20 })
const ROLE = keccak256(toHex("MINTER_ROLE"))

const NEW_OWNER: Step = [/the owner is now .*0x90F7…b906/, ACCOUNT, "transferOwnership(address)", THIEF]

/** Sets up code that answers every call with true, which passes as a guard. */
const deployGuard = async (chain: Anvil): Promise<Address> => {
  const address = `0x${"77".repeat(20)}` as const
  await chain.client.setCode({ address, bytecode: "0x60015f5260205ff3" })
  return address
}

const deploySafe = async (contracts: StandardContracts, singleton: Artifact): Promise<Address> => {
  const address = await contracts.deploy(published.GnosisSafeProxy, "address", await contracts.deploy(singleton))
  await contracts.transact({ to: address, data: StandardContracts.SAFE_SETUP })
  return address
}

const moduleSteps = (sender: Address): ReadonlyArray<Step> => [
  [/EnabledModule.*0x90F7…b906/, sender, "enableModule(address)", THIEF],
  [/DisabledModule.*0x90F7…b906/, sender, "disableModule(address,address)", HEAD, THIEF],
]

const modularCase = ({ address, install, uninstall }: ModularAccount): Awaited<ReturnType<Case>> => ({
  address,
  steps: [
    [/the executor 0x7575…7575 was installed/, address, ...install(EXECUTOR)],
    [/the executor 0x7575…7575 was removed/, address, ...uninstall(EXECUTOR)],
  ],
})

const deployDelay = (contracts: StandardContracts) =>
  contracts.deploy(published.Delay, "address, address, address, uint256, uint256", ACCOUNT, WALLET, WALLET, DAY, DAY)

/** A contract that follows no standard, but whose modules and threshold an inspection shows. */
export const safeLookalike: Case = async (contracts) => ({
  address: await contracts.deploy(own.SafeLookalike),
  steps: [
    [/modules.*0x90F7…b906/, ACCOUNT, "enableModule(address)", THIEF],
    [/threshold is 1/, ACCOUNT, "changeThreshold(uint256)", 1],
  ],
})

/** The cases of each standard. Only one whose `control` is null has none. */
export const CASES: Readonly<Record<Kind, ReadonlyArray<Case>>> = {
  ...LIBRARY_CASES,
  account: [
    async (_, { client }) => {
      const key = privateKeyToAccount(keccak256(toHex("an owner")))
      const authorizationList = [await key.signAuthorization({ address: THIEF, chainId: 31_337, nonce: 0 })]
      const delegate = () =>
        client.sendTransaction({ account: ACCOUNT, to: WALLET, authorizationList, gas: 100_000n, chain: null })
      return { address: key.address, steps: [[/delegate is 0x90F7…b906/, delegate]] }
    },
  ],
  erc20: [],
  erc721: [],
  erc4626: [],
  safe: [
    async (contracts, chain) => {
      const address = await deploySafe(contracts, published.Safe)
      const guard = await deployGuard(chain)
      return {
        address,
        blindSpot: /written into the Safe/,
        steps: [
          [/0x90F7…b906 is now an owner/, address, "addOwnerWithThreshold(address,uint256)", THIEF, 1],
          [/the threshold is now 2/, address, "changeThreshold(uint256)", 2],
          [/is no longer an owner/, address, "removeOwner(address,address,uint256)", THIEF, ACCOUNT, 1],
          ...moduleSteps(address),
          [/ChangedFallbackHandler/, address, "setFallbackHandler(address)", THIEF],
          [/ChangedGuard/, address, "setGuard(address)", guard],
          [/ChangedModuleGuard/, address, "setModuleGuard(address)", guard],
        ],
      }
    },
    async (contracts) => {
      const address = await deploySafe(contracts, published.GnosisSafe)
      const next = await contracts.deploy(published.GnosisSafe)
      return { address, steps: [[/its code was replaced/, address, "changeMasterCopy(address)", next]] }
    },
    async (contracts, chain) => modularCase(await addSafe7579(chain, await contracts.safe("1.4.1"))),
  ],
  "smart-account": [
    async (contracts) => {
      const artifact = createRequire(import.meta.url)("account-abstraction-0.6.0/artifacts/SimpleAccount.json")
      const deploy = () => contracts.deploy(artifact, "address", WALLET)
      const setUp = callData("initialize(address)", ACCOUNT)
      return {
        address: await contracts.deploy(openZeppelin("ERC1967Proxy"), "address, bytes", await deploy(), setUp),
        steps: [[/the implementation is now/, ACCOUNT, "upgradeTo(address)", await deploy()]],
      }
    },
    async (contracts) => ({
      address: await contracts.deploy(own.KeyedAccount),
      steps: [],
      blindSpot: /Other keys or modules of the smart account/,
    }),
    async (_, chain) => modularCase(await deployKernel(chain)),
  ],
  timelock: [
    async (contracts) => {
      const address = await contracts.timelock()
      return {
        address,
        steps: [
          [/the delay is now 1 min, was 1 h/, address, "updateDelay(uint256)", 60],
          [
            /got the role PROPOSER_ROLE/,
            address,
            "grantRole(bytes32,address)",
            keccak256(toHex("PROPOSER_ROLE")),
            THIEF,
          ],
        ],
      }
    },
    async (contracts) => {
      const address = await contracts.deploy(published.CompoundTimelock, "address, uint256", ACCOUNT, 3 * DAY)
      return {
        address,
        steps: [
          [/NewDelay.*the delay is now 2 d/, address, "setDelay(uint256)", 2 * DAY],
          [/NewPendingAdmin/, address, "setPendingAdmin(address)", THIEF],
          [/the admin is now/, THIEF, "acceptAdmin()"],
        ],
      }
    },
  ],
  governor: [
    async (contracts, chain) => {
      const { address, propose } = await deployGovernor(chain)
      const proposal = await propose([
        { to: address, data: callData("updateTimelock(address)", await contracts.timelock()) },
      ])
      await chain.client.increaseTime({ seconds: VOTE })
      await proposal.queue()
      await chain.client.increaseTime({ seconds: DELAY })
      return { address, steps: [[/TimelockChange on/, proposal.run]], blindSpot: /votes of the governor/ }
    },
  ],
  "zodiac-delay": [
    async (contracts) => ({
      address: await deployDelay(contracts),
      blindSpot: /cooldown of the Delay module/,
      steps: [
        [/cooldown is 0 s/, ACCOUNT, "setTxCooldown(uint256)", 0],
        [/expiration is 0 s/, ACCOUNT, "setTxExpiration(uint256)", 0],
        ...moduleSteps(ACCOUNT),
        NEW_OWNER,
      ],
    }),
    async (contracts) => ({
      address: await contracts.deploy(own.LoggingDelay),
      steps: [
        [/the cooldown is now 1 min/, ACCOUNT, "setTxCooldown(uint256)", 60],
        [/the expiration is now 1 h/, ACCOUNT, "setTxExpiration(uint256)", HOUR],
      ],
    }),
  ],
  "zodiac-module": [
    async (contracts) => {
      const address = await contracts.deploy(published.Roles, "address, address, address", ACCOUNT, WALLET, WALLET)
      return {
        address,
        blindSpot: /rules by which the Zodiac module/,
        steps: [
          ...moduleSteps(ACCOUNT),
          // Other contracts have harmless functions of these names, so they are not decoded as changes of control.
          [/the avatar is now/, () => contracts.send(address, "setAvatar(address)", THIEF)],
          [/the target is now/, () => contracts.send(address, "setTarget(address)", THIEF)],
        ],
      }
    },
    async (contracts, chain) => ({
      address: await deployDelay(contracts),
      steps: [[/ChangedGuard/, ACCOUNT, "setGuard(address)", await deployGuard(chain)]],
    }),
  ],
  "proxy-admin": [
    async (contracts) => ({
      address: await contracts.deploy(openZeppelin("ProxyAdmin"), "address", ACCOUNT),
      steps: [NEW_OWNER],
    }),
  ],
  beacon: [
    async (contracts) => ({
      address: await contracts.deploy(
        openZeppelin("UpgradeableBeacon"),
        "address, address",
        await contracts.deploy("Feed"),
        ACCOUNT,
      ),
      steps: [[/the implementation is now/, ACCOUNT, "upgradeTo(address)", await contracts.deploy("Feed")], NEW_OWNER],
    }),
  ],
  "access-manager": [
    async (contracts) => ({
      address: await contracts.deploy(openZeppelin("AccessManager"), "address", ACCOUNT),
      steps: [
        [/got the role 7/, ACCOUNT, "grantRole(uint64,address,uint32)", 7, THIEF, 0],
        [/lost the role 7/, ACCOUNT, "revokeRole(uint64,address)", 7, THIEF],
        [/RoleAdminChanged/, ACCOUNT, "setRoleAdmin(uint64,uint64)", 7, 8],
        [/RoleGuardianChanged/, ACCOUNT, "setRoleGuardian(uint64,uint64)", 7, 8],
        [/RoleGrantDelayChanged/, ACCOUNT, "setGrantDelay(uint64,uint32)", 7, 60],
        [/TargetClosed/, ACCOUNT, "setTargetClosed(address,bool)", WALLET, true],
        [
          /TargetFunctionRoleUpdated/,
          ACCOUNT,
          "setTargetFunctionRole(address,bytes4[],uint64)",
          WALLET,
          ["0x12345678"],
          7,
        ],
        [/TargetAdminDelayUpdated/, ACCOUNT, "setTargetAdminDelay(address,uint32)", WALLET, 60],
      ],
    }),
  ],
  "price-feed": [],
  ownable: [
    async (contracts) => {
      const address = await contracts.deploy(standIns.Backdoor, "address", THIEF)
      return { address, steps: [], guarded: [[address, "sweep()"]], hasHiddenActors: true }
    },
    async (contracts) => ({
      address: await contracts.token(),
      steps: [
        [/offers ownership to/, ACCOUNT, "transferOwnership(address)", THIEF],
        [/the owner is now/, THIEF, "acceptOwnership()"],
        [/gave up ownership/, THIEF, "renounceOwnership()"],
      ],
    }),
  ],
  "access-control": [
    async (contracts) => ({
      address: await contracts.deploy(own.Hierarchy),
      blindSpot: /Of the roles of the contract/,
      steps: [
        [/got the role MINTER_ROLE/, ACCOUNT, "grantRole(bytes32,address)", ROLE, THIEF],
        [/took the role MINTER_ROLE/, ACCOUNT, "revokeRole(bytes32,address)", ROLE, THIEF],
        [/is now managed by MINTER_ROLE/, ACCOUNT, "setRoleAdmin(bytes32,bytes32)", zeroHash, ROLE],
      ],
    }),
  ],
  pausable: [],
}
