import type { JsonObject } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import type { Contract } from "../../inspection/contract.ts"
import type { Inspected } from "../../inspection/inspect.ts"
import { adminSlotOf } from "../../inspection/powers.ts"
import { type Pointer, SLOTS } from "../../inspection/proxies.ts"
import {
  ADDRESS_SET,
  ADMIN_CHANGED,
  BEACON_UPGRADED,
  DIAMOND_CUT,
  RARER,
  UPGRADED,
  ZKSYNC_CUT,
} from "../../standards/proxies.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import { DEFAULT_SENTENCE, type Draft, is, labelOf, preset, unless } from "../preset.ts"
import { changed, CODE_REPLACED, critical, getter, type Guarded, ifPresent, SAMPLED, slotOf, watch } from "./watch.ts"

/* Presets about the code that runs for an address. */

const readOf = (address: string, pointer: Pointer): JsonObject => {
  if ("slot" in pointer) return slotOf(address, pointer.slot)
  if ("getter" in pointer) return getter(address, pointer.getter, "address")
  return {
    address: evmAddress.format(pointer.manager),
    function: "function getAddress(string name) view returns (address)",
    args: [pointer.name],
  }
}

const facetsOf = (diamond: Contract): Guarded => ({
  forms: [DIAMOND_CUT, ...ifPresent(diamond, [ZKSYNC_CUT])],
  ...("facets" in diamond.facts.answers
    ? {
        read: getter(diamond.address, "facets", "(address facet, bytes4[] selectors)[]"),
        parts: [".map(f, f.facet)", ".map(f, f.selectors)"],
      }
    : { read: getter(diamond.address, "facetAddresses", "address[]") }),
})

/**
 * Drafts the monitors of a proxy's or a beacon's upgrades.
 * @param beacon the beacon, unless it has monitors of its own
 */
const upgradesOf = (subject: Contract, beacon?: string): ReadonlyArray<Draft> => {
  const { address, facts } = subject
  const pointers = facts.proxies.flatMap(({ pointer }) => pointer ?? [])
  const managed = pointers.find((pointer) => "manager" in pointer)
  const asked = is(subject, "beacon") ? address : beacon
  const reads = [
    ...pointers.map((pointer) => readOf(address, pointer)),
    ...(asked === undefined ? [] : [getter(asked, "implementation", "address")]),
  ]
  const upgraded =
    managed === undefined ? [...Object.keys(UPGRADED), ...ifPresent(subject, Object.keys(RARER))] : [ADDRESS_SET]
  const adminSlot = adminSlotOf(facts)
  const has = (wanted: string) => facts.proxies.some(({ kind }) => kind === wanted)
  return watch(subject, {
    title: `${is(subject, "beacon") ? "Implementation" : "Proxy"} of ${labelOf(subject)} changed`,
    forms: managed === undefined ? [...upgraded, BEACON_UPGRADED, ADMIN_CHANGED] : [],
    values: {
      ...Object.fromEntries(
        reads.map((read, i) => [`implementation${i === 0 ? "" : i + 1}`, { read, forms: upgraded }]),
      ),
      ...(has("diamond") && { facets: facetsOf(subject) }),
      ...(has("beacon") && { beacon: { read: slotOf(address, SLOTS.beacon), forms: [BEACON_UPGRADED] } }),
      ...(adminSlot !== undefined && { admin: { read: slotOf(address, adminSlot), forms: [ADMIN_CHANGED] } }),
    },
    ...(reads.length > 0 && { message: CODE_REPLACED }),
    ...(managed === undefined && reads.length === 1 && { before: reads[0]! }),
    logged:
      managed === undefined
        ? { selector: { ...(beacon !== undefined && { address: [address, beacon] }) } }
        : {
            selector: { address: [address, evmAddress.format(managed.manager)] },
            predicate: `!has(args.name) || args.name == keccak256('${managed.name}')`,
            comments: { selector: "The second address is the manager, which the proxy asks for its implementation." },
          },
  })
}

/**
 * The kinds of proxies that `proxy-upgraded` leaves out. `safe-changed` and `code-changed` watch the first two, and a
 * clone cannot change.
 */
const NOT_UPGRADED = new Set(["safe", "eip-7702", "eip-1167"])

export const proxyUpgraded = preset({
  name: "proxy-upgraded",
  description: "A proxy gets another implementation, beacon or admin.",
  essential: true,
  reveals: "control",
  misfit: (subject) =>
    unless(
      is(subject, "beacon") || subject.facts.proxies.some(({ kind }) => !NOT_UPGRADED.has(kind)),
      subject,
      "a proxy that can be upgraded",
    ),
  generate: (subject) => {
    const { proxies, controllers } = subject.facts
    const [address] = proxies.flatMap(({ beacon }) => beacon ?? []).map(evmAddress.format)
    const beacon = controllers.find((one) => one.address === address && is(one, "beacon"))
    // Many proxies share a beacon, and its upgrade is one alarm.
    return beacon === undefined
      ? upgradesOf(subject, address)
      : [...upgradesOf(subject), ...upgradesOf(beacon).map((draft) => ({ ...draft, of: beacon }))]
  },
})

const delegationOf = (wallet: Contract): Draft => {
  const read = { delegate: wallet.address }
  return {
    ...critical(`Delegation of ${labelOf(wallet)} changed`),
    selector: { ...SAMPLED, reads: { delegate: read } },
    predicate: changed("delegate", { read }),
    message: `The EIP-7702 ${DEFAULT_SENTENCE}{% if event.reads.delegate != "${ZERO_ADDRESS}" %}. That code can move all its funds.{% endif %}`,
  }
}

/** Also pages for a deployment at an account's address, because nothing else shows who controls it from then on. */
const delegationOrDeploymentOf = (wallet: Contract): Draft => {
  const { predicate, message } = delegationOf(wallet)
  const deployed =
    "A contract was deployed at this address, and now controls its funds and rights. Check its owners, because a change in the block of its deployment gives no other alarm."
  return {
    ...critical(`Code of ${labelOf(wallet)} changed`),
    selector: { ...SAMPLED, reads: { delegate: { delegate: wallet.address }, code: { code: wallet.address } } },
    predicate: `${predicate}\n|| has(previous.reads.code) && previous.reads.code == 0 && reads.code != 0`,
    message: `{% if event.reads.delegate == event.previous.reads.delegate %}${deployed}{% else %}${message}{% endif %}`,
  }
}

const codeOf = (subject: Inspected): Draft => {
  const keys = new Set([subject.address, ...subject.facts.neededCode])
  const read = { code: "$key" }
  return {
    ...critical(`Code of ${labelOf(subject)} changed`),
    selector: { ...SAMPLED, each: Array.from(keys, (key) => ({ key })), reads: { code: read } },
    // Its deployment is no alarm.
    predicate: `${changed("code", { read })} && previous.reads.code != 0`,
    message: `Code that it needs {{ "is gone" if event.reads.code == 0 else "was replaced" }}: ${DEFAULT_SENTENCE}`,
    upkeep: { covers: Array.from(keys, (key) => `the code at ${key}`) },
    comments: { selector: "The contract, and the implementations and libraries that it had when this was written." },
  }
}

export const codeChanged = preset({
  name: "code-changed",
  description: "The code of a contract or of its implementation vanishes, or a wallet delegates to other code.",
  essential: true,
  reveals: "control",
  misfit: () => null,
  generate: (subject) => {
    if (subject.facts.undeployed.includes(subject.address)) return [delegationOrDeploymentOf(subject)]
    return [is(subject, "account") ? delegationOf(subject) : codeOf(subject)]
  },
})
