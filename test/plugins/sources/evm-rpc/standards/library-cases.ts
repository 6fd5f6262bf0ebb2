/* The cases of the libraries of roles. In the first step of each, a thief gets a role. */
import { createRequire } from "node:module"
import { type Address, getAddress, keccak256, pad, toFunctionSelector, toHex, zeroAddress, zeroHash } from "viem"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { THIEF, WALLET } from "../../../../support/constants.ts"
import published from "../../../../support/contracts/published.json" with { type: "json" }
import own from "../../../../support/contracts/Roles.json" with { type: "json" }
import { programPath } from "../../../../support/programs.ts"
import {
  type Artifact,
  callData,
  openZeppelin,
  type StandardContracts,
} from "../../../../support/standard-contracts.ts"
import type { Case } from "./case.ts"

const role = (name: string) => keccak256(toHex(name))
const SWEEP = toFunctionSelector("sweep()")

let compiled: Promise<Record<string, Artifact>> | undefined

/** Compiles contracts on the sources of solmate and Solady. */
const compileLibraries = () =>
  (compiled ??= import("../../../../../tools/compile-contracts.ts").then(({ compileText }) =>
    compileText(`
      import "${programPath("solmate")}/src/auth/authorities/RolesAuthority.sol";
      import "${programPath("solmate")}/src/auth/authorities/MultiRolesAuthority.sol";
      import "${programPath("solady")}/src/auth/OwnableRoles.sol";
      contract Single is RolesAuthority(msg.sender, Authority(address(0))) {}
      contract Multi is MultiRolesAuthority(msg.sender, Authority(address(0))) {}
      contract SolmateVault is Auth {
        constructor(Authority by) Auth(address(0), by) {}
        function sweep() external requiresAuth {}
      }
      contract SoladyVault is OwnableRoles {
        constructor() { _initializeOwner(msg.sender); }
        function sweep() external onlyRoles(_ROLE_2) {}
      }`),
  ))

/** A case of solmate. `MultiRolesAuthority` gives a function to a role on all contracts at once. */
const solmate =
  (name: "Single" | "Multi"): Case =>
  async (contracts) => {
    const artifacts = await compileLibraries()
    const address = await contracts.deploy(artifacts[name]!)
    const governed = await contracts.deploy(artifacts["SolmateVault"]!, "address", address)
    const [types, ...sweep] = name === "Single" ? ["address,bytes4", governed, SWEEP] : ["bytes4", SWEEP]
    return {
      address,
      governed,
      guarded: [[governed, "sweep()"]],
      empower: (timelock) => contracts.send(address, "transferOwnership(address)", timelock),
      steps: [
        [/0x90F7…b906 got the role 7/, ACCOUNT, "setUserRole(address,uint8,bool)", THIEF, 7, true],
        [/the role 7 may now call/, ACCOUNT, `setRoleCapability(uint8,${types},bool)`, 7, ...sweep, true],
        [/anybody may now call/, ACCOUNT, `setPublicCapability(${types},bool)`, ...sweep, true],
        name === "Single"
          ? [/lost the role 7/, ACCOUNT, "setUserRole(address,uint8,bool)", THIEF, 7, false]
          : [/TargetCustomAuthorityUpdated/, ACCOUNT, "setTargetCustomAuthority(address,address)", governed, THIEF],
        [/AuthorityUpdated/, ACCOUNT, "setAuthority(address)", THIEF],
      ],
    }
  }

const behindProxy = async (contracts: StandardContracts, artifact: Artifact, ...call: Parameters<typeof callData>) =>
  contracts.deploy(openZeppelin("ERC1967Proxy"), "address, bytes", await contracts.deploy(artifact), callData(...call))

export const LIBRARY_CASES = {
  "aragon-acl": [
    async (contracts, { client }) => {
      const kernel = await contracts.deploy(published.Kernel, "bool", false)
      await contracts.send(kernel, "initialize(address,address)", await contracts.deploy(published.ACL), ACCOUNT)
      const address = getAddress(`0x${(await client.call({ to: kernel, data: callData("acl()") })).data!.slice(-40)}`)
      const create = (app: Address, id: string) =>
        contracts.send(address, "createPermission(address,address,bytes32,address)", ACCOUNT, app, id, ACCOUNT)
      const manage = [kernel, role("APP_MANAGER_ROLE")] as const
      await create(...manage)
      const setApp = [
        kernel,
        "setApp(bytes32,bytes32,address)",
        role("base"),
        zeroHash,
        await contracts.deploy(own.Backdoor, "address", WALLET),
      ] as const
      await contracts.send(...setApp)
      const governed = await contracts.deploy(
        published.AppProxyUpgradeable,
        "address, bytes32, bytes",
        kernel,
        zeroHash,
        "0x",
      )
      const handOver = "setPermissionManager(address,address,bytes32)"
      return {
        address,
        governed,
        guarded: [setApp],
        empower: (timelock) => contracts.send(address, handOver, timelock, ...manage),
        steps: [
          [
            /0x90F7…b906 got the role APP_MANAGER_ROLE/,
            ACCOUNT,
            "grantPermission(address,address,bytes32)",
            THIEF,
            ...manage,
          ],
          [/lost the role/, ACCOUNT, "revokePermission(address,address,bytes32)", THIEF, ...manage],
          [/now manages the role/, ACCOUNT, handOver, WALLET, ...manage],
        ],
      }
    },
  ],
  "aragon-dao": [
    async (contracts) => {
      const factories = createRequire(import.meta.url)(programPath("aragon-osx"))
      const setUp = ["initialize(bytes,address,address,string)", "0x", ACCOUNT, zeroAddress, ""] as const
      const address = await behindProxy(contracts, factories["DAO__factory"], ...setUp)
      const governed = await behindProxy(
        contracts,
        factories["DAORegistry__factory"],
        "initialize(address,address)",
        address,
        zeroAddress,
      )
      const [grant, execute] = ["grant(address,address,bytes32)", role("EXECUTE_PERMISSION")]
      return {
        address,
        governed,
        guarded: [
          [address, "execute(bytes32,(address,uint256,bytes)[],uint256)", zeroHash, [], 0],
          [address, "setMetadata(bytes)", "0x"],
        ],
        empower: (timelock) => contracts.send(address, grant, address, timelock, role("ROOT_PERMISSION")),
        steps: [
          [/0x90F7…b906 got the permission EXECUTE_PERMISSION/, ACCOUNT, grant, address, THIEF, execute],
          [/lost the permission/, ACCOUNT, "revoke(address,address,bytes32)", address, THIEF, execute],
          [
            /got the permission/,
            ACCOUNT,
            "applySingleTargetPermissions(address,(uint8,address,bytes32)[])",
            address,
            [[0, WALLET, role("SET_METADATA_PERMISSION")]],
          ],
          [
            /got the permission/,
            ACCOUNT,
            "applyMultiTargetPermissions((uint8,address,address,address,bytes32)[])",
            [[0, address, THIEF, zeroAddress, execute]],
          ],
        ],
      }
    },
  ],
  "roles-authority": [solmate("Single"), solmate("Multi")],
  "upgrade-executor": [
    async (contracts) => {
      const address = await behindProxy(
        contracts,
        published.UpgradeExecutor,
        "initialize(address,address[])",
        ACCOUNT,
        [ACCOUNT],
      )
      const [grant, executor] = ["grantRole(bytes32,address)", role("EXECUTOR_ROLE")]
      await contracts.send(address, grant, role("ADMIN_ROLE"), address)
      return {
        address,
        empower: (timelock) => contracts.send(address, grant, executor, timelock),
        steps: [
          [
            /got the role EXECUTOR_ROLE/,
            ACCOUNT,
            "executeCall(address,bytes)",
            address,
            callData(grant, executor, THIEF),
          ],
        ],
      }
    },
  ],
  curated: [
    async (contracts) => {
      const address = await contracts.deploy(own.MorphoVault)
      return {
        address,
        governed: address,
        guarded: [[address, "submit(bytes)", "0x"]],
        empower: (timelock) => contracts.send(address, "setOwner(address)", timelock),
        steps: [
          [/the curator is now 0x90F7…b906/, ACCOUNT, "setCurator(address)", THIEF],
          [/the owner is now/, ACCOUNT, "setOwner(address)", WALLET],
        ],
      }
    },
  ],
  wards: [
    async (contracts) => {
      const address = await contracts.deploy(own.Wards)
      return {
        address,
        empower: (timelock) => contracts.send(address, "rely(address)", timelock),
        steps: [
          [/0x90F7…b906 is now a ward/, ACCOUNT, "rely(address)", THIEF],
          // Blocklists have a function of this name, so it is not decoded as a change of control.
          [/is no longer a ward/, () => contracts.send(address, "deny(address)", THIEF)],
        ],
      }
    },
    async (contracts) => {
      const address = await contracts.deploy(own.SilentWards)
      return {
        address,
        steps: [],
        guarded: [[address, "rely(address)", THIEF]],
        hasHiddenActors: true,
        blindSpot: /logs no Rely/,
      }
    },
  ],
  "ownable-roles": [
    async (contracts) => {
      const address = await contracts.deploy((await compileLibraries())["SoladyVault"]!)
      await contracts.transact({ account: THIEF, to: address, data: callData("requestOwnershipHandover()") })
      return {
        address,
        guarded: [[address, "sweep()"]],
        empower: (timelock) => contracts.send(address, "transferOwnership(address)", timelock),
        steps: [
          [/0x90F7…b906 now has the roles 0, 2/, ACCOUNT, "grantRoles(address,uint256)", THIEF, 5],
          [/now has no role/, ACCOUNT, "revokeRoles(address,uint256)", THIEF, 5],
          [/the owner is now/, ACCOUNT, "completeOwnershipHandover(address)", THIEF],
        ],
      }
    },
  ],
  "multi-ownable": [
    async (contracts) => {
      const address = await contracts.deploy(own.MultiOwned)
      return {
        address,
        empower: (timelock) => contracts.send(address, "addOwnerAddress(address)", timelock),
        steps: [
          [/0x90F7.*b906 is now an owner/, ACCOUNT, "addOwnerAddress(address)", THIEF],
          [/a passkey is now an owner/, ACCOUNT, "addOwnerPublicKey(bytes32,bytes32)", role("x"), role("y")],
          [/is no longer an owner/, THIEF, "removeOwnerAtIndex(uint256,bytes)", 0, pad(ACCOUNT)],
        ],
      }
    },
  ],
} satisfies Record<string, ReadonlyArray<Case>>
