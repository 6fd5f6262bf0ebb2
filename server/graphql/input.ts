import { invalid } from "./errors.ts"

type Input = { readonly [field: string]: unknown }

const present = (input: Input): Input =>
  Object.fromEntries(Object.entries(input).filter(([, value]) => value !== null && value !== undefined))

type KeyOfAny<Union> = Union extends unknown ? keyof Union : never

/**
 * The fields of the GraphQL input for a definition: one for each of its keys. Every such input `satisfies` this type, so
 * that a new key does not compile until the API can set it.
 */
export type InputFields<Definition, Field = unknown> = Record<KeyOfAny<Definition>, Field>

interface WithEnums {
  readonly severity?: string
  readonly gate?: { readonly type: string; readonly above?: string | number } | null
}

/** A monitor's definition as a `MonitorInput`, whose enums are in upper case. */
export const toMonitorInput = <D extends WithEnums>({ severity, gate, ...rest }: D): Input => ({
  ...rest,
  ...(severity && { severity: severity.toUpperCase() }),
  ...(gate && { gate: { ...gate, type: gate.type.toUpperCase(), ...defined({ above: gate.above?.toString() }) } }),
})

export const DISCARD = {
  required: false,
  defaultValue: false,
  description: "Also drops its backlog and dead letters.",
} as const

export const MAX_PAGE = 1000
/** The largest page of a list's values. */
export const MAX_LIST_PAGE = 10_000

/** The size of a page. Throws INVALID outside 1 to 1000; null means the default. */
export const pageSize = (first: number | null | undefined, path = "first"): number => {
  const size = first ?? 50
  if (size >= 1 && size <= MAX_PAGE) return size
  throw invalid([{ path, message: `is ${size}; a page holds 1 to ${MAX_PAGE} items` }])
}

/** Converts an argument to a block number. Throws INVALID if it is negative or not a safe integer. */
export const blockNumber = (path: string, block: bigint): number => {
  if (block >= 0n && block <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(block)
  throw invalid([{ path, message: `is ${block}; a block number must be between 0 and ${Number.MAX_SAFE_INTEGER}` }])
}

/** Drops null fields, so that the result can be spread over optional ones. */
export const defined = <T extends { readonly [field: string]: unknown }>(
  fields: T,
): { readonly [K in keyof T]?: NonNullable<T[K]> } => present(fields) as { [K in keyof T]?: NonNullable<T[K]> }

export const requireCount = (path: string, { length }: ReadonlyArray<unknown>, most: number): void => {
  if (length < 1 || length > most) throw invalid([{ path, message: `has ${length} items; give 1 to ${most}` }])
}
