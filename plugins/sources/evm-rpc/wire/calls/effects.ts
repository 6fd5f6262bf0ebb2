import { byFunction } from "./arguments.ts"

/** What a call of a widely used function does. */
export interface CallEffect {
  readonly kind: "upgrade" | "control" | "approval" | "mint" | "transfer" | "other"
  /** `{to}` is the called contract, and `{0}` the first argument. `{1:amount}` also says how to show it. */
  readonly text: string
}

const ofKind = (kind: CallEffect["kind"], texts: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(texts).map(([signature, text]) => [signature, { kind, text }]))

const EFFECTS: Readonly<Record<string, CallEffect>> = {
  ...ofKind("upgrade", {
    "upgradeTo(address)": "upgrades {to} to {0}",
    "upgradeToAndCall(address,bytes)": "upgrades {to} to {0}{1:call}",
    "upgrade(address,address)": "upgrades {0} to {1} by way of {to}",
    "upgradeAndCall(address,address,bytes)": "upgrades {0} to {1} by way of {to}{2:call}",
    "changeMasterCopy(address)": "upgrades {to} to {0}",
    "setImplementation(address)": "upgrades {to} to {0}",
    "_setImplementation(address)": "upgrades {to} to {0}",
    "_setImplementation(address,bool,bytes)": "upgrades {to} to {0}",
    "_setPendingImplementation(address)": "prepares an upgrade of {to} to {0}",
    "diamondCut((address,uint8,bytes4[])[],address,bytes)": "changes the facets of {to}",
  }),
  ...ofKind("control", {
    "transferOwnership(address)": "hands the ownership of {to} to {0}",
    "setOwner(address)": "hands the ownership of {to} to {0}",
    "acceptOwnership()": "accepts the ownership of {to}",
    "renounceOwnership()": "gives up the ownership of {to}",
    "changeAdmin(address)": "makes {0} the admin of {to}",
    "setAdmin(address)": "makes {0} the admin of {to}",
    "changeProxyAdmin(address,address)": "makes {1} the admin of {0} by way of {to}",
    "setPendingAdmin(address)": "lets {0} become the admin of {to}",
    "_setPendingAdmin(address)": "lets {0} become the admin of {to}",
    "beginDefaultAdminTransfer(address)": "lets {0} become the admin of {to}",
    "grantRole(bytes32,address)": "gives {1} the role {0:role} on {to}",
    "grantRole(uint64,address,uint32)": "gives {1} the role {0:number} on {to}",
    "revokeRole(bytes32,address)": "takes the role {0:role} on {to} from {1}",
    "revokeRole(uint64,address)": "takes the role {0:number} on {to} from {1}",
    "renounceRole(bytes32,address)": "gives up the role {0:role} on {to}",
    "addOwnerWithThreshold(address,uint256)": "adds the owner {0} to {to}, with a threshold of {1:number}",
    "removeOwner(address,address,uint256)": "removes the owner {1} from {to}, with a threshold of {2:number}",
    "swapOwner(address,address,address)": "replaces the owner {1} of {to} by {2}",
    "changeThreshold(uint256)": "sets the threshold of {to} to {0:number}",
    "enableModule(address)": "enables the module {0} on {to}",
    "disableModule(address,address)": "disables the module {1} on {to}",
    "setGuard(address)": "sets the guard of {to} to {0}",
    "setModuleGuard(address)": "sets the module guard of {to} to {0}",
    "setFallbackHandler(address)": "sets the fallback handler of {to} to {0}",
    "updateDelay(uint256)": "sets the delay of {to} to {0:seconds}",
    "setDelay(uint256)": "sets the delay of {to} to {0:seconds}",
    "updateTimelock(address)": "sets the timelock of {to} to {0}",
  }),
  ...ofKind("approval", {
    "approve(address,uint256)": "lets {0} spend {1:amount}",
    "increaseAllowance(address,uint256)": "lets {0} spend {1:amount} more",
    "setApprovalForAll(address,bool)": "{1:lets} {0} move all its tokens of {to}",
    "approve(address,address,uint160,uint48)": "lets {1} spend {2:amount} by way of {to}",
  }),
  ...ofKind("mint", { "mint(address,uint256)": "mints {1:amount} for {0}" }),
  ...ofKind("transfer", {
    "transfer(address,uint256)": "transfers {1:amount} to {0}",
    "transferFrom(address,address,uint256)": "transfers {2:amount} from {0} to {1}",
    "safeTransferFrom(address,address,uint256)": "transfers NFT #{2:id} of {to} from {0} to {1}",
    "safeTransferFrom(address,address,uint256,bytes)": "transfers NFT #{2:id} of {to} from {0} to {1}",
  }),
  ...ofKind("other", {
    "pause()": "pauses {to}",
    "unpause()": "ends the pause of {to}",
    "approveHash(bytes32)": "approves the transaction {0:hash} of {to}",
  }),
}

export const EFFECT_SIGNATURES = Object.keys(EFFECTS)

/** How queues cancel calls. These are not among `EFFECT_SIGNATURES`, so the ABI of a contract with its own `cancel` comes first. */
const CANCELLATIONS = ofKind("other", {
  "cancel(bytes32)": "cancels the operation {0:hash} of {to}",
  "cancelTransaction(address,uint256,string,bytes,uint256)": "cancels a call to {0} that waits in {to}",
  "cancel(address[],uint256[],bytes[],bytes32)": "cancels a proposal to {to}",
  "setTxNonce(uint256)": "cancels the calls before nonce {0:number} that wait in {to}",
})

export const effectOf = byFunction({ ...EFFECTS, ...CANCELLATIONS })

/** The token whose amount a call names, if it does. Permit2 takes it as an argument. */
export const tokenOfCall = ({ via, to, input }: { via: string; to: string; input: string }): string | null => {
  const [signature, effect] = effectOf(input) ?? []
  if (via === "delegatecall" || input.length < 74 || !effect?.text.includes(":amount}")) return null
  return signature === "approve(address,address,uint160,uint48)" ? `0x${input.slice(34, 74)}` : to
}
