import { evmAddress } from "../../../shared/evm-address.ts"
import { type Events, getter, rare, SOMEBODY, standard, unpadded } from "./standard.ts"

const ADDED = "AddOwner(uint256 indexed index, bytes owner)"
const COUNT = getter("nextOwnerIndex()", "uint256")

const check = (holder: string) => getter("isOwnerAddress(address)", "bool", holder)

const ownerIn = (bytes: string) => (unpadded(bytes) === bytes ? "a passkey" : evmAddress.format(unpadded(bytes)))

const CHANGED: Events = {
  [ADDED]: ([, owner]) => `${ownerIn(owner!.value)} is now an owner`,
  "RemoveOwner(uint256 indexed index, bytes owner)": ([, owner]) => `${ownerIn(owner!.value)} is no longer an owner`,
}

/** The owners of Coinbase's smart wallet. Each is an address or a passkey, and acts alone. */
export const multiOwnable = standard({
  description: "a list of owners",
  noun: null,
  probes: { isOwner: rare(check(SOMEBODY)), count: rare(COUNT) },
  traits: ["feature", "oneRole"],
  control: {
    changes: { "owner-changed": [{ events: CHANGED }] },
    blindSpot: { text: (wallets) => `The passkeys that own ${wallets} are not shown.` },
  },
  roles: [
    {
      granted: [ADDED],
      grantsIn: ([, owner]) => [["owner", unpadded(owner!)]],
      check,
      followed: new Map([["owner", "owner"]]),
      list: { count: () => COUNT, at: (_, index) => getter("ownerAtIndex(uint256)", "bytes", index) },
    },
  ],
  functions: {
    control: {
      "addOwnerAddress(address)": "adds the owner {0} to {to}",
      "addOwnerPublicKey(bytes32,bytes32)": "adds a passkey to the owners of {to}",
      "removeOwnerAtIndex(uint256,bytes)": "removes the owner at index {0:id} from {to}",
      "removeLastOwner(uint256,bytes)": "removes the last owner of {to}",
    },
  },
})
