import { Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { AddressFormat } from "../../model/fields.ts"
import { type ListUse, normalValue } from "../../model/lists.ts"
import { MAX_PROBLEMS, moreProblems, type Problem } from "../../model/problem.ts"
import type { List } from "./list.ts"

const MAX_LENGTH = 256

/**
 * Returns the stored form of a written value. It trims the value, because pasted ones often have spaces around them.
 */
export const readValue = (written: string): string => normalValue(written.trim())

export interface MonitorUse extends ListUse {
  readonly monitor: string
}

const misfitOf = (value: string, uses: ReadonlyArray<MonitorUse>, check: "check" | "checkStrictly"): string | null => {
  for (const use of uses) {
    const expected = use[check]?.(value) ?? null
    if (expected !== null)
      return `'${value}' does not fit ${use.path} of monitor "${use.monitor}": expected ${expected}`
  }
  return null
}

const problemOf = (written: unknown, uses: ReadonlyArray<MonitorUse>): string | null => {
  if (typeof written !== "string") return "expected a string; put the value in quotes"
  const value = written.trim()
  if (value === "" || value.length > MAX_LENGTH) return `expected 1 to ${MAX_LENGTH} characters`
  if (/[\p{Cc}\p{Cs}]/u.test(value)) return `${JSON.stringify(value)} has a line break or another control character`
  return misfitOf(value, uses, "check")
}

/**
 * Reports an address whose checksum is wrong. This is the last chance to, because hex is stored in lower case, and a
 * monitor that comes later could no longer tell.
 */
const checksumProblemOf = (value: string, formats: ReadonlyArray<AddressFormat>): string | null => {
  const normal = normalValue(value)
  if (normal === value) return null
  const parsed = formats.map(({ parse }) => parse(value.replace(/^0X/, "0x")))
  return !parsed.includes(normal) && formats.some(({ parse }, i) => parsed[i] === null && parse(normal) !== null)
    ? `'${value}' is an address with a wrong checksum; look for a typing error, or write it in lower case if it is right`
    : null
}

/** What the values of a list must fit. */
export interface ValueRules {
  readonly uses: ReadonlyArray<MonitorUse>
  /** The address formats of all sources, because any of them may get a monitor that uses the list. */
  readonly addresses: ReadonlyArray<AddressFormat>
  /** The list as it is stored. Its members are accepted even with a wrong checksum, or if they can never match. */
  readonly stored?: List | undefined
  /** Whether the values are a seed's. Those of its last version are then accepted like members. */
  readonly isSeed?: boolean
}

/** Checks values in themselves, and against the rules of their list. */
export const checkValues = Effect.fnUntraced(function* (
  path: string,
  values: ReadonlyArray<unknown>,
  { uses, addresses, stored, isSeed = false }: ValueRules = { uses: [], addresses: [] },
) {
  const distinct = (check: "check" | "checkStrictly") => [...new Map(uses.map((use) => [use[check], use])).values()]
  const checks = distinct("check")
  const strictChecks = distinct("checkStrictly")
  const isStored = (value: string) =>
    stored !== undefined && (stored.has(value) || (isSeed && stored.isSeeded(stored.values.indexOf(value))))
  const problemIfNew = (value: string) => {
    const message = checksumProblemOf(value, addresses) ?? misfitOf(value, strictChecks, "checkStrictly")
    return message !== null && isStored(normalValue(value)) ? null : message
  }
  const problems: Array<Problem> = []
  let count = 0
  yield* forEachYielding(values, (value, i) => {
    const message = problemOf(value, checks) ?? problemIfNew((value as string).trim())
    if (message !== null && ++count <= MAX_PROBLEMS) problems.push({ path: `${path}.${i}`, message })
  })
  return count > MAX_PROBLEMS ? [...problems, { ...moreProblems(count - MAX_PROBLEMS), path }] : problems
})

/**
 * Returns the values to add and remove so that a list holds exactly `values`. A seed is compared with its last version,
 * not with the members.
 */
export const difference = Effect.fnUntraced(function* (list: List, values: ReadonlyArray<string>, isSeed: boolean) {
  const has = (index: number) => (isSeed ? list.isSeeded(index) : list.isMember(index))
  const stays = new Uint8Array(list.values.size)
  const add: Array<string> = []
  const remove: Array<string> = []
  yield* forEachYielding(values, (written) => {
    const value = readValue(written)
    const index = list.values.indexOf(value)
    if (has(index)) stays[index] = 1
    else add.push(value)
  })
  yield* forEachYielding(stays, (isKept, index) => {
    if (has(index) && isKept === 0) remove.push(list.values.at(index))
  })
  return { add, remove }
})
