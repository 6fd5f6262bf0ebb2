import { Effect } from "effect"
import { type ListUse, normalValue } from "../model/lists.ts"
import type { Problem } from "../model/problem.ts"
import type { List } from "./list.ts"

const MAX_LENGTH = 256

/** A wrong file can have a million wrong values. */
const MAX_PROBLEMS = 20

const TURN_MS = 5

/** Visits all items, and lets other fibers run in between. */
export const inTurns = Effect.fnUntraced(function* <A>(items: Iterable<A>, visit: (item: A, index: number) => void) {
  let until = performance.now() + TURN_MS
  let index = 0
  for (const item of items) {
    visit(item, index++)
    if (index % 64 !== 0 || performance.now() < until) continue
    yield* Effect.yieldNow
    until = performance.now() + TURN_MS
  }
})

/** Values are often pasted with spaces around them. */
export const readValue = (written: string): string => normalValue(written.trim())

export interface MonitorUse extends ListUse {
  readonly monitor: string
}

const problemOf = (written: unknown, uses: ReadonlyArray<MonitorUse>): string | null => {
  if (typeof written !== "string") return "expected a string; put the value in quotes"
  const value = written.trim()
  if (value === "" || value.length > MAX_LENGTH) return `expected 1 to ${MAX_LENGTH} characters`
  if (/[\p{Cc}\p{Cs}]/u.test(value)) return `${JSON.stringify(value)} has a line break or another control character`
  for (const { check, monitor, path } of uses) {
    const expected = check?.(value) ?? null
    if (expected !== null) return `'${value}' does not fit ${path} of monitor "${monitor}": expected ${expected}`
  }
  return null
}

/** Checks values in themselves, and against the monitors that use their list. */
export const checkValues = Effect.fnUntraced(function* (
  path: string,
  values: ReadonlyArray<unknown>,
  uses: ReadonlyArray<MonitorUse>,
) {
  const distinct = [...new Map(uses.map((use) => [use.check, use])).values()]
  const problems: Array<Problem> = []
  let count = 0
  yield* inTurns(values, (value, i) => {
    const message = problemOf(value, distinct)
    if (message !== null && ++count <= MAX_PROBLEMS) problems.push({ path: `${path}.${i}`, message })
  })
  return count > MAX_PROBLEMS
    ? [...problems, { path, message: `${count - MAX_PROBLEMS} more values are wrong` }]
    : problems
})

/** What turns the members of a list into `values`. A seed is compared with its last version instead. */
export const difference = Effect.fnUntraced(function* (list: List, values: ReadonlyArray<string>, isSeed: boolean) {
  const has = (index: number) => (isSeed ? list.isSeeded(index) : list.isMember(index))
  const stays = new Uint8Array(list.values.size)
  const add: Array<string> = []
  const remove: Array<string> = []
  yield* inTurns(values, (written) => {
    const value = readValue(written)
    const index = list.values.indexOf(value)
    if (has(index)) stays[index] = 1
    else add.push(value)
  })
  yield* inTurns(stays, (isKept, index) => {
    if (has(index) && isKept === 0) remove.push(list.values.at(index))
  })
  return { add, remove }
})
