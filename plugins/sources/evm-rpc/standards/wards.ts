import { getter, orUnindexed, rare, SOMEBODY, standard, withUnindexed } from "./standard.ts"

const RELY = "Rely(address indexed usr)"
const CHANGED = withUnindexed({ [RELY]: "{0} is now a ward", "Deny(address indexed usr)": "{0} is no longer a ward" })

const check = (holder: string) => getter("wards(address)", "uint256", holder)

/** Maker's wards, each of which has all power over a contract. */
export const wards = standard({
  description: "wards",
  noun: null,
  probes: { wards: rare(check(SOMEBODY)) },
  traits: ["feature", "oneRole"],
  control: {
    changes: { "role-changed": [{ events: CHANGED, isOptional: true }] },
    blindSpot: {
      text: (contracts) =>
        `A ward for which ${contracts} logs no Rely event, as in Maker's first contracts, is not seen.`,
    },
  },
  roles: [
    {
      granted: orUnindexed(RELY),
      grantsIn: ([holder]) => [["ward", holder!]],
      check,
      followed: new Map([["ward", "ward"]]),
    },
  ],
  functions: { control: { "rely(address)": "makes {0} a ward of {to}" } },
})
