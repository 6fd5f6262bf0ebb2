import { getter, rare, standard, withUnindexed } from "./standard.ts"

const CURATOR = getter("curator()", "address")
const CHANGED = withUnindexed({ "SetCurator(address indexed newCurator)": "the curator is now {0}" })

/** MetaMorpho and Morpho's Vault V2. Their allocators and their own timelock are routine, and are left to the settings. */
export const curated = standard({
  description: "a curator",
  noun: null,
  probes: { curator: rare(CURATOR, "setCurator(address)") },
  traits: ["feature"],
  control: {
    changes: { "role-changed": [{ value: { name: "curator", from: [CURATOR], role: "curator" }, events: CHANGED }] },
    blindSpot: {
      text: (vaults) => `New allocators of ${vaults}, and changes that wait in its own timelock, do not page.`,
    },
  },
  functions: { control: { "setCurator(address)": "makes {0} the curator of {to}" } },
})
