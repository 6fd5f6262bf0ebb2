import { Effect } from "effect"
import type { SourceError } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { canDelegate, holdsHash } from "../wire/code.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { addressInSlot, type Reader, view } from "./reader.ts"

/** Where proxies keep the address of their implementation, or of the beacon that knows it. */
export const SLOTS = {
  "eip-1967": "0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc",
  beacon: "0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50",
  zeppelinos: "0x7050c9e0f4ca769c69bd3a8ef740bc37934f8e2c036e5a723fd8ee048ed3f8c3",
  "eip-1822": "0xc5f16f0fcc639fa48a6947836d9850f504798523bf8c9a3a87d5876cf622bcf7",
  safe: `0x${"0".repeat(64)}`,
} as const

export interface Proxy {
  readonly kind: keyof typeof SLOTS | "eip-1167" | "eip-7702" | "diamond"
  /** Only a diamond has several. */
  readonly implementations: ReadonlyArray<string>
  readonly beacon?: string
}

/** The way from an address to its code. All addresses are in lower case. */
export interface Route {
  readonly proxies: ReadonlyArray<Proxy>
  /** The code that can run for the address, its own first. */
  readonly codes: ReadonlyMap<string, Buffer>
  readonly notes: ReadonlyArray<string>
}

const MAX_PROXIES = 5
const MAX_FACETS = 64

/** Minimal proxies differ in how they copy the input. All then push the address and delegate with all their gas. */
const CLONE = /^(?:..){4,40}?73(.{40})5af4/
const DELEGATION = /^ef0100(.{40})$/

const inCode = (code: Buffer): Proxy | undefined => {
  const start = code.subarray(0, 64).toString("hex")
  const [account, clone] = [DELEGATION.exec(start)?.[1], CLONE.exec(start)?.[1]]
  if (account !== undefined) return { kind: "eip-7702", implementations: [`0x${account}`] }
  return clone === undefined ? undefined : { kind: "eip-1167", implementations: [`0x${clone}`] }
}

const isSet = (value: unknown): value is string => typeof value === "string" && value !== ZERO_ADDRESS

/** What the storage and the functions of an address say. Every proxy on the way runs with this storage. */
const candidatesAt = Effect.fnUntraced(function* (reader: Reader, address: string) {
  const found = yield* reader.ask({
    "eip-1967": addressInSlot(address, SLOTS["eip-1967"]),
    beacon: addressInSlot(address, SLOTS.beacon),
    zeppelinos: addressInSlot(address, SLOTS.zeppelinos),
    "eip-1822": addressInSlot(address, SLOTS["eip-1822"]),
    safe: addressInSlot(address, SLOTS.safe),
    masterCopy: view(address, "masterCopy()", "address"),
    facets: view(address, "facetAddresses()", "address[]"),
  })
  const candidates: Array<Proxy> = []
  const { beacon, safe, masterCopy, facets } = found
  for (const kind of ["eip-1967", "zeppelinos", "eip-1822"] as const) {
    const implementation = found[kind]
    if (isSet(implementation)) candidates.push({ kind, implementations: [implementation] })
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
 * The candidate that this code uses. Not all code shows its slot, so the first to read the storage is trusted. After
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

/** Follows the proxies at an address to its implementation. */
export const followProxies = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
): Effect.fn.Return<Route, SourceError> {
  let code = yield* reader.code(address)
  const route = { proxies: [] as Array<Proxy>, codes: new Map([[address, code]]), notes: [] as Array<string> }
  const candidates = code.length === 0 ? [] : yield* candidatesAt(reader, address)
  const stop = (note: string) => ({ ...route, notes: [...route.notes, note] })
  for (;;) {
    const unused = candidates.filter((candidate) => !route.proxies.includes(candidate))
    const proxy = inCode(code) ?? usedBy(code, unused, unused.length === candidates.length)
    if (proxy === undefined) return route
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
