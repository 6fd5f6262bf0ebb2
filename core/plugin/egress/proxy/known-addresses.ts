import dns from "node:dns/promises"
import { isIP } from "node:net"
import { BoundedMap } from "../../../base/bounded-map.ts"

/** How long a request waits for a lookup. Behind a proxy, queries for public names often get no answer at all. */
const LOOKUP_WAIT_MS = 2_000
const KEPT_MS = 60_000
const MAX_NAMES = 1_024

interface Known {
  addresses: ReadonlyArray<string>
  expiresAt: number
  /** Resolves when the lookup has ended or is overdue. */
  readonly waited: Promise<void>
}

const known = new BoundedMap<string, Known>(MAX_NAMES)

/**
 * The last lookup, which the next waits for. They run one at a time, because one that hangs holds a thread of the
 * process, and the proxy's own name needs another.
 */
let lastLookup = Promise.resolve()

const lookUp = (name: string): Known => {
  const { promise: waited, resolve } = Promise.withResolvers<void>()
  const entry: Known = { addresses: known.get(name)?.addresses ?? [], expiresAt: Infinity, waited }
  // A new name waits for its own lookup, or one that hangs would let all the others pass unchecked.
  if (known.has(name)) setTimeout(resolve, LOOKUP_WAIT_MS).unref()
  const ask = async () => {
    const timer = setTimeout(resolve, LOOKUP_WAIT_MS)
    const found = await dns.lookup(name, { all: true }).catch(() => [])
    if (found.length > 0) entry.addresses = found.map(({ address }) => address)
    entry.expiresAt = performance.now() + KEPT_MS
    clearTimeout(timer)
    resolve()
  }
  lastLookup = lastLookup.then(ask)
  known.set(name, entry)
  return entry
}

/** The addresses of a host, as far as this machine can tell. Empty if only the proxy can resolve it. */
export const knownAddresses = async (host: string): Promise<ReadonlyArray<string>> => {
  if (isIP(host) !== 0) return [host]
  if (/(?:^|\.)localhost\.?$/.test(host)) return ["127.0.0.1"]
  const kept = known.get(host)
  const entry = kept !== undefined && kept.expiresAt > performance.now() ? kept : lookUp(host)
  await entry.waited
  return entry.addresses
}
