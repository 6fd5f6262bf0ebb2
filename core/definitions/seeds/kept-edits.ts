import { Option, Predicate, Record, Schema, Struct } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { canonicalJson, revisionOf } from "../../model/canonical.ts"
import { MATCHING_KEYS } from "../../model/matching-keys.ts"
import { MonitorDefinition, type ResourceKind } from "../../model/resource.ts"
import { WatchDefinition } from "../../model/watch.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { Seed } from "./read.ts"

/*
 * A changed seed replaces what was edited through the API. The changes that our own commands make to files must not, so
 * they are merged with the stored resource. For that, a seed's record keeps a base: enough to tell what its file changed.
 */

type Fields = Readonly<Record<string, unknown>>

interface Merger {
  /** What to remember of a seed, without any secret. Null for a seed that always replaces its resource. */
  readonly baseOf: (seed: Seed) => Fields | null
  /** Merges a changed seed with its stored resource. Null if the change is none that a command makes. */
  readonly merge: (base: Fields | undefined, seed: Seed, stored: Fields) => Fields | null
  /** What stands for a resource that was deleted through the API. Null if the seed brings it back whole. */
  readonly deleted?: (base: Fields, seed: Seed) => Fields | null
}

const isSame = (a: unknown, b: unknown): boolean => canonicalJson(a ?? null) === canonicalJson(b ?? null)
const fieldsOf = (value: unknown): Fields => (Predicate.isObject(value) ? value : {})
const restOf = (input: Fields, key: string): string => revisionOf({ ...input, [key]: undefined })

/** Merges the names that `add` gives to further addresses of a network. */
const network: Merger = {
  baseOf: ({ input }) => ({ rest: restOf(input, "names"), names: fieldsOf(input["names"]) }),
  merge: (base, { input }, stored) => {
    const before = fieldsOf(base?.["names"])
    const now = fieldsOf(input["names"])
    const own = fieldsOf(stored["names"])
    const added = Record.filter(now, (_, address) => !Object.hasOwn(before, address))
    if (base?.["rest"] !== restOf(input, "names") || Record.size(added) === 0) return null
    if (!isSame({ ...before, ...added }, now)) return null
    const named = new Set(Object.keys(own).map((address) => address.toLowerCase()))
    return { ...stored, names: { ...own, ...Record.filter(added, (_, address) => !named.has(address.toLowerCase())) } }
  },
}

/** Merges the `faults: true` that `init` adds to a route. */
const route: Merger = {
  baseOf: ({ input }) => (input["faults"] === undefined ? { rest: restOf(input, "faults") } : null),
  merge: (base, { input }, stored) =>
    input["faults"] === true && base?.["rest"] === restOf(input, "faults") ? { faults: true, ...stored } : null,
}

const decodeMonitor = Schema.decodeUnknownOption(MonitorDefinition)

/** Splits a monitor into the parts that are merged. The matching keys depend on each other, so they are one part. */
const partsOf = (definition: Fields): Readonly<Record<string, Fields>> => ({
  matching: Struct.pick(definition, MATCHING_KEYS),
  ...Record.map(Struct.omit(definition, MATCHING_KEYS) as Fields, (value, key) => ({ [key]: value })),
})

const generatedParts = ({ input, isGenerated }: Seed) =>
  isGenerated === true ? Option.getOrNull(Option.map(decodeMonitor(input), (one) => partsOf({ ...one }))) : null

/** Merges a monitor whose file `add` has written again. A part that was edited through the API stays as it is. */
const monitor: Merger = {
  baseOf: (seed) => {
    const parts = generatedParts(seed)
    return parts && Record.map(parts, revisionOf)
  },
  merge: (base, seed, stored) => {
    const written = generatedParts(seed)
    const own = partsOf(stored)
    if (base === undefined || written === null) return null
    const isEdited = (key: string) => base[key] !== (own[key] && revisionOf(own[key]))
    const keys = Object.keys({ ...written, ...own })
    return keys.some(isEdited) ? Object.assign({}, ...keys.map((key) => (isEdited(key) ? own : written)[key])) : null
  },
}

/**
 * Merges the file's and the stored version of a value against their base. The file decides where both have changed it.
 */
const merged = (base: unknown, written: unknown, stored: unknown): unknown => {
  if (isSame(base, written)) return stored
  if (isSame(base, stored) || !Predicate.isObject(written) || !Predicate.isObject(stored)) return written
  const all = Record.map({ ...written, ...stored }, (_, key) => merged(fieldsOf(base)[key], written[key], stored[key]))
  return Record.filter(all, Predicate.isNotUndefined)
}

const decodeWatch = Schema.decodeUnknownOption(WatchDefinition, { onExcessProperty: "error" })

/**
 * A watch with its entries keyed by address. Null for an invalid one, whose problems must be reported for its own file.
 */
const keyed = (input: Fields): Fields | null => {
  const watch = Option.getOrNull(decodeWatch(input))
  if (watch === null) return null
  const entries = watch.addresses.map((one) => [`${one.network} ${pastedId(one.address).toLowerCase()}`, one] as const)
  const addresses = Object.fromEntries(entries)
  return Record.size(addresses) === entries.length ? { ...watch, addresses } : null
}

/**
 * Merges a watch. Commands, people and the console all edit watches, so the file changes only what has changed in it.
 */
const watch: Merger = {
  baseOf: ({ input }) => keyed(input),
  merge: (base, { input }, stored) => {
    const written = keyed(input)
    const own = keyed(stored)
    if (written === null || own === null || isSame(base, own)) return null
    const result = fieldsOf(merged(base, written, own))
    return { ...result, addresses: Object.values(fieldsOf(result["addresses"])) }
  },
  deleted: (base, { input }) => (isSame(base["presets"], input["presets"]) ? { ...input, addresses: [] } : null),
}

const MERGERS: Partial<Record<ResourceKind, Merger>> = { network, route, monitor, watch }

/**
 * The base to store with a seed's record. It begins with the seed's hash, because other writers change a record without
 * its base.
 */
export const baseOf = (seed: Seed): string | undefined => {
  const base = MERGERS[seed.kind]?.baseOf(seed) ?? null
  return base === null ? undefined : `${seed.hash} ${JSON.stringify(base)}`
}

export const hasBase = (record: SeedRecord | undefined): record is Required<SeedRecord> =>
  record?.base?.startsWith(`${record.hash} `) === true

/** A changed seed with the edits of its stored resource that it must not undo. */
export const withKeptEdits = (seed: Seed, record: SeedRecord | undefined, stored: object | undefined): Seed => {
  const merger = MERGERS[seed.kind]
  const base = hasBase(record) ? (JSON.parse(record.base.slice(record.hash.length)) as Fields) : undefined
  const own = stored ?? (base && merger?.deleted?.(base, seed))
  const input = own && merger?.merge(base, seed, { ...own })
  return input ? { ...seed, input } : seed
}
