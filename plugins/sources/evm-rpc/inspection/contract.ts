import { Effect } from "effect"
import type { Egress, SourceError } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { addressesIn, canVanish } from "../wire/code.ts"
import type { AbiEntry } from "./abi.ts"
import { misfitOf, withDeployed } from "./given-abi.ts"
import { type Powers, powersOver } from "./powers.ts"
import { followProxies, type Route, showsAllCode } from "./proxies.ts"
import type { Reader } from "../reading/questions.ts"
import { recognise, type Recognised } from "./recognise.ts"
import { findRoleHolders, type KnownRoles, type RoleHolders } from "./roles.ts"
import type { LookUp } from "./services.ts"

/** What is known of one address by itself. It is the same whether it is inspected, or controls one that is. */
export interface OwnFacts extends Recognised, Powers, RoleHolders, Pick<Route, "proxies"> {
  /** The bytecode that can run for it. */
  readonly codes: ReadonlyArray<Buffer>
  /** The contracts whose code it needs, and that may be able to destroy themselves. */
  readonly fragile: ReadonlyArray<string>
  /** The possible libraries that were too many to check for that. */
  readonly unreadLibraries: ReadonlyArray<string>
  /** Whether it can run other code whose address cannot be read. */
  readonly unexplained: boolean
  /** The events and functions of its ABI, as the user gave it and as the services know it; empty if none was found. */
  readonly abi: ReadonlyArray<AbiEntry>
  /** Its name in the verified source code. */
  readonly sourceName: string | null
}

export interface Contract {
  /** The address as it is shown. */
  readonly address: string
  readonly facts: OwnFacts
}

export interface Examined extends Contract {
  readonly hasAbi: boolean
  /** Whether the ABI describes the code that runs, and not only a proxy before it. */
  readonly hasAbiOfCode: boolean
  /** Why the ABI that the user gave does not describe that code; null if it does, or if none is needed or given. */
  readonly abiMisfit: string | null
  readonly notes: ReadonlyArray<string>
}

export const MAX_LIBRARIES = 8

const UNEXPLAINED =
  "its code can delegate calls, as to a library or as a proxy of an unknown kind; the code that runs then was not inspected"

const fragileIn = Effect.fnUntraced(function* (reader: Reader, { codes, unexplained }: Route) {
  const needed = new Map(codes)
  const constants = unexplained === true ? addressesIn([...codes.values()].at(-1)!) : []
  const libraries = [...new Set(constants)]
  for (const library of libraries.slice(0, MAX_LIBRARIES)) needed.set(library, yield* reader.code(library))
  const fragile = [...needed].flatMap(([address, code]) => (canVanish(code) ? [address] : []))
  return { fragile, unreadLibraries: libraries.slice(MAX_LIBRARIES) }
})

/** Lists the contracts whose code a contract needs. Reading code can be costly, so of a diamond's facets only those that can destroy themselves are listed. */
export const neededCodeOf = ({ facts: { proxies, fragile } }: Contract): ReadonlyArray<string> => {
  const implementations = proxies.flatMap((proxy) => (proxy.kind === "diamond" ? [] : proxy.implementations))
  return [...new Set([...implementations, ...fragile].map(evmAddress.format))]
}

/** Finds out what one address is: its proxies, kinds, ABI and who has power over it. */
export const examine = Effect.fnUntraced(function* (
  reader: Reader,
  lookUp: LookUp,
  address: string,
  known?: KnownRoles,
  lastAbi?: unknown,
): Effect.fn.Return<Examined, SourceError, Egress> {
  let route = yield* followProxies(reader, address)
  const named = route.unexplained && route.proxies.length === 0 ? yield* lookUp.implementationOf(address) : undefined
  if (named !== undefined) route = yield* followProxies(reader, address, named)
  const { proxies, codes, unexplained = false } = route
  if (showsAllCode(route)) reader.runsOnly(address, [...codes.values()])
  const recognised = yield* recognise(reader, address, route)
  const verified = codes.get(address)!.length === 0 ? undefined : yield* lookUp.abiOf([...codes.keys()])
  const unverified = (proxies.at(-1)?.implementations ?? [address]).filter(
    (running) => verified?.unverified.includes(running) ?? true,
  )
  const unverifiedCodes = unverified.flatMap((running) => codes.get(running) ?? [])
  // A user who removes the only ABI wants it forgotten.
  const abi = verified?.abi != null || lookUp.hasFailed() ? withDeployed(verified?.abi ?? [], lastAbi, route) : []
  const abiMisfit = verified?.isGiven && unverified.length > 0 ? misfitOf(abi, unverifiedCodes) : null
  const holders = yield* findRoleHolders(reader, { address, route, kinds: recognised.kinds, abi }, known)
  return {
    address: evmAddress.format(address),
    facts: {
      ...recognised,
      ...holders,
      ...(yield* powersOver(reader, address, route, recognised, abi, holders)),
      proxies,
      codes: [...codes.values()],
      ...(yield* fragileIn(reader, route)),
      unexplained: unexplained || proxies.some(({ kind, pointer }) => kind === "custom" && pointer === undefined),
      abi,
      sourceName: verified?.name ?? null,
    },
    hasAbi: verified?.abi != null || abi.length > 0,
    hasAbiOfCode: verified?.abi != null && (verified.isGiven ? abiMisfit === null : unverified.length === 0),
    abiMisfit,
    notes: [
      ...route.notes,
      ...(unexplained ? [UNEXPLAINED] : []),
      ...(recognised.answersEverything ? ["it answers any call, so only the functions in its code were counted"] : []),
      ...(verified?.notes ?? []),
    ],
  }
})

export const hasModules = ({ facts }: Contract): boolean => facts.powers.some(({ role }) => role === "module")
