import type { JsonObject } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { type Proxy, SLOTS } from "../inspection/proxies.ts"
import { declares, eventSelector, FORMS_COMMENT, mayEmit, orUnindexed } from "./events.ts"
import { DEFAULT_SENTENCE, type Draft, is, labelOf, preset, unless } from "./preset.ts"

/* Presets about who controls a contract, and what code it runs. */

type Watch = Pick<Draft, "selector" | "predicate" | "comments">

/** Watches values themselves, for a contract that logs no known event when they change. */
const changesOf = (reads: JsonObject): Watch => ({
  selector: { kind: "state", every: "60s", reads },
  predicate: Object.keys(reads)
    .map((name) => `has(previous.reads.${name}) && reads.${name} != previous.reads.${name}`)
    .join(" || "),
  comments: {
    selector:
      "No known event tells of this change, so the value is read. A change that is undone between two readings is missed.",
  },
})

const logsOf = (subject: Inspected, forms: ReadonlyArray<string>): Watch => ({
  selector: eventSelector(subject, forms),
  comments: { selector: FORMS_COMMENT },
})

const getter = ({ address }: Inspected, name: string, type: string): JsonObject => ({
  [name]: { address, function: `function ${name}() view returns (${type})` },
})

const OWNER_CHANGED = orUnindexed("OwnershipTransferred(address indexed previousOwner, address indexed newOwner)")
const OWNER_OFFERED = "OwnershipTransferStarted(address indexed previousOwner, address indexed newOwner)"

export const ownerChanged = preset({
  name: "owner-changed",
  description: "A contract gets another owner, or its ownership is offered or given up.",
  misfit: (subject) => unless(is(subject, "ownable") || declares(subject, OWNER_CHANGED), subject, "having an owner"),
  generate: (subject) => [
    {
      title: `Owner of ${labelOf(subject)} changed`,
      severity: "critical",
      ...(is(subject, "ownable") && !mayEmit(subject, OWNER_CHANGED)
        ? changesOf(getter(subject, "owner", "address"))
        : logsOf(subject, [...OWNER_CHANGED, OWNER_OFFERED])),
      message: DEFAULT_SENTENCE,
    },
  ],
})

const ROLE_CHANGED = [
  "RoleGranted(bytes32 indexed role, address indexed account, address indexed sender)",
  "RoleRevoked(bytes32 indexed role, address indexed account, address indexed sender)",
  "RoleAdminChanged(bytes32 indexed role, bytes32 indexed previousAdminRole, bytes32 indexed newAdminRole)",
]

export const roleChanged = preset({
  name: "role-changed",
  description: "A role is granted or revoked, or comes under another admin role.",
  misfit: (subject) =>
    unless(is(subject, "access-control") || declares(subject, ROLE_CHANGED), subject, "having roles"),
  generate: (subject) => [
    {
      title: `Role changed on ${labelOf(subject)}`,
      severity: "critical",
      selector: eventSelector(subject, ROLE_CHANGED),
      message: DEFAULT_SENTENCE,
    },
  ],
})

const PAUSED = [
  ...orUnindexed("Paused(address indexed account)"),
  ...orUnindexed("Unpaused(address indexed account)"),
  "Pause()",
  "Unpause()",
]

export const paused = preset({
  name: "paused",
  description: "A contract is paused, or its pause ends.",
  misfit: (subject) => unless(is(subject, "pausable") || declares(subject, PAUSED), subject, "pausable"),
  generate: (subject) => [
    {
      title: `${labelOf(subject)} paused or unpaused`,
      severity: "critical",
      ...(is(subject, "pausable") && !mayEmit(subject, PAUSED)
        ? changesOf(getter(subject, "paused", "bool"))
        : logsOf(subject, PAUSED)),
      message: DEFAULT_SENTENCE,
    },
  ],
})

const UPGRADED = orUnindexed("Upgraded(address indexed implementation)")
const PROXY_CHANGED = [
  ...UPGRADED,
  "BeaconUpgraded(address indexed beacon)",
  "AdminChanged(address previousAdmin, address newAdmin)",
]
const DIAMOND_CUT = "DiamondCut((address facet,uint8 action,bytes4[] selectors)[] cuts, address init, bytes data)"

/** A Safe's proxy has no function to upgrade it, and the others are fixed in their code. */
const upgradeable = ({ facts }: Inspected): ReadonlyArray<Proxy> =>
  facts.proxies.filter(({ kind }) => kind !== "safe" && kind !== "eip-1167" && kind !== "eip-7702")

const implementationOf = ({ address }: Inspected, { kind, beacon }: Proxy): JsonObject =>
  beacon === undefined
    ? { storage: address, slot: SLOTS[kind as keyof typeof SLOTS], type: "address" }
    : { address: evmAddress.format(beacon), function: "function implementation() view returns (address)" }

const upgradesOf = (subject: Inspected): Watch => {
  const proxies = upgradeable(subject)
  const isDiamond = proxies.some(({ kind }) => kind === "diamond")
  const { beaconCode } = subject.facts
  const upgrader =
    beaconCode === null ? subject : { ...subject, facts: { ...subject.facts, codes: [beaconCode], abi: [] } }
  if (proxies.length > 0 && !isDiamond && !mayEmit(upgrader, UPGRADED)) {
    const reads = proxies.map((proxy, i) => [`implementation${i === 0 ? "" : i + 1}`, implementationOf(subject, proxy)])
    return changesOf(Object.fromEntries(reads))
  }
  const { selector } = logsOf(subject, isDiamond ? [DIAMOND_CUT, ...PROXY_CHANGED] : PROXY_CHANGED)
  const beacon = proxies.find(({ kind }) => kind === "beacon")?.beacon
  if (beacon === undefined) return { selector, comments: { selector: FORMS_COMMENT } }
  return {
    selector: { ...selector, address: [subject.address, evmAddress.format(beacon)] },
    comments: {
      selector: "The second address is the beacon, which logs the upgrades. After BeaconUpgraded, replace it.",
    },
  }
}

export const proxyUpgraded = preset({
  name: "proxy-upgraded",
  description: "A proxy gets another implementation, beacon or admin.",
  misfit: (subject) => unless(upgradeable(subject).length > 0, subject, "a proxy that can be upgraded"),
  generate: (subject) => [
    {
      title: `Proxy of ${labelOf(subject)} changed`,
      severity: "critical",
      ...upgradesOf(subject),
      message: DEFAULT_SENTENCE,
    },
  ],
})
