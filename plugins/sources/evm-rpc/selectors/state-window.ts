import { durationMs, type FieldType, type Problem, type RecordType } from "../../../../core/plugin/index.ts"
import { HASH } from "../wire/abi.ts"
import { blockFields } from "./fields.ts"
import { parseArgument } from "./reads/arguments.ts"
import { parameter, type Read, readsType, type SampledReads } from "./reads/read.ts"

/* The keys `window`, `long_window`, `trusted` and `include` of a `state` selector, and the fields that they add. */

interface Written {
  readonly ago?: string
  readonly window?: string
  readonly long_window?: string
  readonly include?: ReadonlyArray<string>
  readonly reads: typeof SampledReads.Type
}

const MAX_TRUSTED = 500

const INT: FieldType = { kind: "int" }

export const hasIntegers = (type: FieldType): boolean =>
  type.kind === "int" || (type.kind === "record" && Object.values(type.fields).some(hasIntegers))

/** The type with these fields in place of each integer, and without its other values. */
const perInteger = (type: FieldType, fields: RecordType["fields"]): RecordType => {
  if (type.kind !== "record") return { kind: "record", optional: true, fields }
  const parts = Object.entries(type.fields).filter(([, part]) => hasIntegers(part))
  return {
    kind: "record",
    optional: true,
    fields: Object.fromEntries(parts.map(([name, part]) => [name, perInteger(part, fields)])),
  }
}

/** The types of the fields that `window` adds to a sample. `trusting` names the reads that have `trusted`. */
export const windowFields = (reads: ReadonlyArray<Read>, trusting: ReadonlyArray<string>): RecordType["fields"] => ({
  highest: perInteger(readsType(reads), {
    value: INT,
    fall: INT,
    trusted: INT,
    unchecked: { kind: "bool" },
    block: blockFields,
  }),
  lowest: perInteger(readsType(reads), { value: INT, rise: INT, block: blockFields }),
  forwarded: { kind: "record", optional: true, sparse: true, fields: { to: { kind: "address" }, value: INT } },
  ...(trusting.length > 0 && {
    trusted: { kind: "record", optional: true, fields: Object.fromEntries(trusting.map((name) => [name, INT])) },
  }),
})

export const hasPeaks = ({ type, isOptional }: Read): boolean => type.kind === "int" && !isOptional

const PEAKS: FieldType = {
  kind: "list",
  items: { kind: "record", fields: { value: INT, fall: INT, trusted: INT, block: blockFields } },
}

export const peakFields = (reads: ReadonlyArray<Read>): RecordType["fields"] => ({
  peaks: {
    kind: "record",
    optional: true,
    fields: Object.fromEntries(reads.filter(hasPeaks).map(({ name }) => [name, PEAKS])),
  },
})

/** Parses a selector's `long_window` into seconds; null if it has none. Adds errors to `problems`. */
export const readLongWindow = (selector: Written, window: number | null, problems: Array<Problem>): number | null => {
  if (selector.long_window === undefined) return null
  const seconds = durationMs(selector.long_window) / 1000
  const refuse = (message: string) => problems.push({ path: "long_window", message })
  if (window === null) refuse("needs a shorter window beside it; add window to the selector")
  else if (!(seconds > window))
    refuse(
      `expected a time that is longer than window, such as "24h", but found ${JSON.stringify(selector.long_window)}`,
    )
  return seconds
}

export const CAUSE_FIELDS: RecordType["fields"] = {
  transaction: {
    kind: "record",
    optional: true,
    fields: {
      hash: HASH,
      from: { kind: "address", optional: true },
      to: { kind: "address", optional: true },
      certain: { kind: "bool" },
    },
  },
  outflow: {
    kind: "record",
    optional: true,
    fields: { read: { kind: "string" }, to: { kind: "address" }, value: INT },
  },
  returned: {
    kind: "list",
    optional: true,
    sparse: true,
    items: {
      kind: "record",
      fields: {
        token: { kind: "address", optional: true },
        value: INT,
        symbol: { kind: "string", optional: true },
        decimals: { kind: "number", optional: true },
        verified: { kind: "bool" },
      },
    },
  },
}

export const MINTED_FIELDS: RecordType["fields"] = {
  minted: { kind: "record", optional: true, fields: { transfers: INT, issues: INT, burns: INT } },
}

export const windowProblems = (selector: Written, reads: ReadonlyArray<Read>): ReadonlyArray<Problem> => [
  ...(["window", "include"] as const)
    .filter((key) => selector[key] !== undefined && selector.ago !== undefined)
    .map((path) => ({ path, message: "cannot be combined with ago; use window in place of ago" })),
  ...(selector.include?.includes("minted") &&
  (reads.length > 1 || reads.some(({ type, plugin }) => type.kind !== "int" || plugin))
    ? [{ path: "include", message: "minted needs a token's supply as the only read" }]
    : []),
  ...(selector.window !== undefined && !hasIntegers(readsType(reads))
    ? [{ path: "window", message: "needs a read that gives an integer; compare other values with previous" }]
    : []),
]

/** The trusted receivers of each read that has any. Errors are added to `problems`. */
export const readTrusted = (
  selector: Written,
  reads: ReadonlyArray<Read>,
  problems: Array<Problem>,
): ReadonlyMap<string, ReadonlySet<string>> => {
  const all = new Map<string, ReadonlySet<string>>()
  for (const { name, holder, network, type } of reads) {
    const { trusted, blocks_ago: blocksAgo = 0 } = selector.reads[name]!
    if (trusted === undefined) continue
    const path = `reads.${name}.trusted`
    const addresses = [trusted].flat()
    const refuse = (message: string) => problems.push({ path, message })
    if (holder === null || type.kind !== "int") refuse("needs a read of balance, or of a token's balanceOf")
    else if (network !== null || blocksAgo > 0) refuse("cannot be combined with network or blocks_ago")
    else if (selector.window === undefined) refuse("only affects highest; add window to the selector")
    else if (addresses.length > MAX_TRUSTED) refuse(`has ${addresses.length} addresses; the limit is ${MAX_TRUSTED}`)
    else
      for (const [i, one] of addresses.entries())
        parseArgument(`${path}.${i}`, parameter("address"), one, null, problems)
    all.set(name, new Set(addresses.map((address) => address.trim().toLowerCase()).toSorted()))
  }
  return all
}
