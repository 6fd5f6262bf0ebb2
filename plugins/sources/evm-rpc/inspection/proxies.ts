/*
 * Finds the code that really runs for an address. A proxy's own code only delegates, so its functions and events are
 * those of its implementation, which may be another proxy.
 *
 * `followProxies` reads the standard storage slots and getters once, because every proxy on the way runs with the
 * storage of the first address. Then it examines one contract's code after another. It looks for a target in the code
 * itself (a minimal clone, or an EIP-7702 account), then for a slot or getter that this code uses, and last for unusual
 * proxies, with an explorer's hint as the last resort. It follows at most 5 proxies, and reads at most 64 facets of a
 * diamond.
 *
 * For example, the EIP-1967 slot of A names B, and B is a minimal clone of C. The route has 2 proxies and the code of
 * A, B and C. If C can delegate too, for no known reason, the route is marked `unexplained`.
 */
import { Effect } from "effect"
import { hexToString, keccak256, toFunctionSelector, toHex } from "viem/utils"
import type { SourceError } from "../../../../core/plugin/index.ts"
import type { Getter } from "../standards/standard.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { canDelegate, delegateIn, holdsHash } from "../wire/code.ts"
import { inSlot, isSet, type Reader, view } from "../reading/questions.ts"

/** Where proxies keep the address of their implementation, or of the beacon that knows it. */
export const SLOTS = {
  "eip-1967": "0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc",
  beacon: "0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50",
  zeppelinos: "0x7050c9e0f4ca769c69bd3a8ef740bc37934f8e2c036e5a723fd8ee048ed3f8c3",
  "eip-1822": "0xc5f16f0fcc639fa48a6947836d9850f504798523bf8c9a3a87d5876cf622bcf7",
  safe: `0x${"0".repeat(64)}`,
} as const

/** Where proxies keep the address that may upgrade them. */
export const ADMIN_SLOTS = {
  "eip-1967": "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103",
  zeppelinos: "0x10d6a54a4754c8869d6886b5f5d7fbfa5b4522237ea5c60d11bc4e7a1ff9390b",
} as const

/** How proxies without a standard slot tell their implementation. The first is that of EIP-897, Aragon and Compound. */
const GETTERS = ["implementation", "comptrollerImplementation", "getImplementation"] as const

/** Where the address of an implementation can be read. */
export type Pointer =
  | { readonly slot: string }
  | { readonly getter: string }
  | { readonly manager: string; readonly name: string }

export interface Proxy {
  readonly kind: keyof typeof SLOTS | "eip-1167" | "eip-7702" | "diamond" | "resolved" | "custom"
  /** The contracts to which the proxy delegates. Only a diamond has several. */
  readonly implementations: ReadonlyArray<string>
  readonly beacon?: string
  readonly pointer?: Pointer
}

/** The way from an address to its code. All addresses are in lower case. */
export interface Route {
  readonly proxies: ReadonlyArray<Proxy>
  /** The code that can run for the address, its own first. */
  readonly codes: ReadonlyMap<string, Buffer>
  readonly notes: ReadonlyArray<string>
  /** Whether the last code can delegate, for no known reason. */
  readonly unexplained?: boolean
}

/** Whether a route through proxies has surely found all the code that can run. A diamond need not list all its facets. */
export const showsAllCode = ({ proxies, unexplained }: Route): boolean =>
  unexplained === false && proxies.length > 0 && proxies.every(({ kind }) => kind !== "custom" && kind !== "diamond")

/** Functions that delegate without making a contract a proxy. */
const DELEGATING = [
  "upgradeToAndCall(address,bytes)",
  "multicall(bytes[])",
  "execTransactionFromModule(address,uint256,bytes,uint8)",
]

/** The most proxies in a row that are followed. */
const MAX_PROXIES = 5
const MAX_FACETS = 64

/** Matches the code of a minimal proxy. Such proxies differ in how they copy the input, but all then push the address and delegate with all their gas. */
const CLONE = /^(?:..){4,40}?73(.{40})5af4/

const inCode = (code: Buffer): Proxy | undefined => {
  const start = code.subarray(0, 64).toString("hex")
  const account = delegateIn(`0x${start}`)
  const clone = CLONE.exec(start)?.[1]
  if (account !== null) return { kind: "eip-7702", implementations: [account] }
  return clone === undefined ? undefined : { kind: "eip-1167", implementations: [`0x${clone}`] }
}

export const hasFunction = (code: Buffer, signature: string): boolean => holdsHash(code, toFunctionSelector(signature))

/** Whether the code that runs for a contract holds a function, or is not all known. */
export const mayHaveFunction = ({ codes, unexplained }: Route, signature: string): boolean =>
  unexplained !== false || codes.values().some((code) => hasFunction(code, signature))

/** Leaves out the rare getters that a contract cannot have. */
export const worthAsking = (route: Route, getters: ReadonlyArray<Getter>): ReadonlyArray<Getter> =>
  getters.filter(({ onlyWith }) => onlyWith === undefined || mayHaveFunction(route, onlyWith))

/** Reads Optimism's ResolvedDelegateProxy, which asks a manager for a name. The proxy keeps both in mappings, under its own address. */
const resolvedAt = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
): Effect.fn.Return<Proxy | undefined, SourceError> {
  const entry = (slot: string) => keccak256(`0x${address.slice(2).padStart(64, "0")}${slot.padStart(64, "0")}`)
  const { word, manager } = yield* reader.ask({
    word: inSlot(address, entry("0"), "bytes32"),
    manager: inSlot(address, entry("1")),
  })
  // A short string ends in twice its length.
  const digits = String(word).slice(2)
  const name = hexToString(`0x${digits.slice(0, Number.parseInt(digits.slice(-2), 16) & 0x3e)}`)
  if (!isSet(manager) || !/^\w[\w:.-]*$/.test(name)) return undefined
  const { target } = yield* reader.ask({ target: view(manager, "getAddress(string)", "address", [name]) })
  return isSet(target) ? { kind: "resolved", implementations: [target], pointer: { manager, name } } : undefined
})

/** The storage slots that are searched for an implementation that only an explorer knows. */
const FIRST_SLOTS = Array.from({ length: 8 }, (_, i) => toHex(i, { size: 32 }))

/**
 * Recognises a proxy that uses no standard slot.
 *
 * @param passed the addresses on the way here. An outer proxy may answer a getter itself, and then names one of them.
 */
const unusualAt = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  code: Buffer,
  passed: Route["codes"],
  named: string | undefined,
): Effect.fn.Return<Proxy | undefined, SourceError> {
  if (!canDelegate(code)) return undefined
  for (const getter of GETTERS.filter((name) => hasFunction(code, `${name}()`))) {
    const { target } = yield* reader.ask({ target: view(address, `${getter}()`, "address") })
    if (isSet(target) && !passed.has(target)) return { kind: "custom", implementations: [target], pointer: { getter } }
  }
  const resolved = hasFunction(code, "getAddress(string)") ? yield* resolvedAt(reader, address) : undefined
  if (resolved !== undefined && !passed.has(resolved.implementations[0]!)) return resolved
  if (named === undefined || passed.has(named)) return undefined
  const stored = yield* reader.ask(Object.fromEntries(FIRST_SLOTS.map((slot) => [slot, inSlot(address, slot)])))
  const slot = FIRST_SLOTS.find((one) => stored[one] === named)
  return { kind: "custom", implementations: [named], ...(slot !== undefined && { pointer: { slot } }) }
})

/** Reads the proxies that the storage and the getters of an address suggest. Every proxy on the way runs with this storage. */
const candidatesAt = Effect.fnUntraced(function* (reader: Reader, address: string) {
  const found = yield* reader.ask({
    "eip-1967": inSlot(address, SLOTS["eip-1967"]),
    beacon: inSlot(address, SLOTS.beacon),
    zeppelinos: inSlot(address, SLOTS.zeppelinos),
    "eip-1822": inSlot(address, SLOTS["eip-1822"]),
    safe: inSlot(address, SLOTS.safe),
    masterCopy: view(address, "masterCopy()", "address"),
    facets: view(address, "facetAddresses()", "address[]"),
  })
  const candidates: Array<Proxy> = []
  const { beacon, safe, masterCopy, facets } = found
  for (const kind of ["eip-1967", "zeppelinos", "eip-1822"] as const) {
    const implementation = found[kind]
    if (isSet(implementation))
      candidates.push({ kind, implementations: [implementation], pointer: { slot: SLOTS[kind] } })
  }
  if (isSet(beacon)) {
    const { implementation } = yield* reader.ask({ implementation: view(beacon, "implementation()", "address") })
    candidates.push({ kind: "beacon", beacon, implementations: isSet(implementation) ? [implementation] : [] })
  }
  if (isSet(safe) && safe === masterCopy) candidates.push({ kind: "safe", implementations: [safe] })
  if (Array.isArray(facets) && facets.some(isSet))
    candidates.push({ kind: "diamond", implementations: [...new Set(facets.filter(isSet))] })
  return candidates
})

/** The selector of `masterCopy()`, which a Safe's proxy answers itself. */
const MASTER_COPY = "0xa619486e"

/**
 * Chooses the candidate that this code uses. Not all code shows its slot, so the first to read the storage is trusted. After
 * that, a slot may be left over from an earlier proxy.
 */
const usedBy = (code: Buffer, candidates: ReadonlyArray<Proxy>, isFirst: boolean): Proxy | undefined => {
  const inSlots = candidates.filter(({ kind }) => kind !== "safe" && kind !== "diamond")
  const trusted = isFirst ? inSlots[0] : undefined
  if (!canDelegate(code)) return trusted
  return (
    inSlots.find(({ kind }) => holdsHash(code, SLOTS[kind as keyof typeof SLOTS])) ??
    trusted ??
    candidates.find(({ kind }) => kind === "diamond" || (kind === "safe" && (isFirst || holdsHash(code, MASTER_COPY))))
  )
}

/**
 * Follows the proxies at an address to its implementation.
 *
 * @param named the implementation that an explorer gives. It may be outdated, so the chain comes first.
 */
export const followProxies = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  named?: string,
): Effect.fn.Return<Route, SourceError> {
  let code = yield* reader.code(address)
  const route = { proxies: [] as Array<Proxy>, codes: new Map([[address, code]]), notes: [] as Array<string> }
  const candidates = code.length === 0 ? [] : yield* candidatesAt(reader, address)
  const stop = (note: string) => ({ ...route, notes: [...route.notes, note] })
  for (;;) {
    const unused = candidates.filter((candidate) => !route.proxies.includes(candidate))
    const unexplained = canDelegate(code) && !DELEGATING.some((one) => hasFunction(code, one))
    // An upgradeable factory or beacon also delegates and has such a getter, but does not run the code that it names.
    const mayBeUnusual = route.proxies.length === 0 || unexplained
    const proxy =
      inCode(code) ??
      usedBy(code, unused, unused.length === candidates.length) ??
      (mayBeUnusual ? yield* unusualAt(reader, address, code, route.codes, named) : undefined)
    if (proxy === undefined) return { ...route, unexplained }
    if (route.proxies.length === MAX_PROXIES) return stop(`only the first ${MAX_PROXIES} proxies were followed`)
    route.proxies.push(proxy)
    const [next] = proxy.implementations
    if (next === undefined) return stop(`the beacon ${evmAddress.format(proxy.beacon!)} names no implementation`)
    if (proxy.kind === "diamond") {
      for (const facet of proxy.implementations.slice(0, MAX_FACETS)) route.codes.set(facet, yield* reader.code(facet))
      return proxy.implementations.length > MAX_FACETS ? stop(`only the first ${MAX_FACETS} facets were read`) : route
    }
    if (route.codes.has(next)) return stop(`the proxies lead back to ${evmAddress.format(next)}`)
    code = yield* reader.code(next)
    if (code.length === 0) return stop(`there is no code at the implementation ${evmAddress.format(next)}`)
    route.codes.set(next, code)
  }
})
