/* Finds the changes of a shape after which an old payload may no longer be read. In doubt, a change counts as breaking. */
import { isDeepStrictEqual } from "node:util"
import type { Problem } from "../../model/problem.ts"
import type { Limit, Shape } from "./shape.ts"

const ANYTHING = new Set(["Unknown", "Any", "Json"])

/** The type of which a literal is a value. Any other type stays as it is. */
const widened = (type: string): string => {
  if (type.startsWith('"')) return "String"
  if (/^-?\d/.test(type)) return type.endsWith("n") ? "BigInt" : "Number"
  return type === "true" || type === "false" ? "Boolean" : type
}

const nameOf = ({ type, anyOf, decoded }: Shape): string =>
  decoded && !ANYTHING.has(decoded.type)
    ? nameOf(decoded)
    : (anyOf?.map(nameOf).join(" or ") ?? type.replace(/(?<=^Object|^Array)s$/, ""))

const boundOf = ({ name, value }: Limit) => ({
  kind: name.replace("exclusive", "").toLowerCase(),
  isExclusive: name.startsWith("exclusive"),
  value: /^-?\d+$/.test(value) ? BigInt(value) : Number(value),
})

/** Whether each value within an old limit is within a new one. `minimum` 5 implies `exclusiveMinimum` 0, but not 5. */
const implies = (before: Limit, now: Limit): boolean => {
  const old = boundOf(before)
  const wanted = boundOf(now)
  if (old.kind !== wanted.kind) return false
  if (old.value === wanted.value) return old.isExclusive || !wanted.isExclusive
  return old.kind.startsWith("min") ? old.value > wanted.value : old.value < wanted.value
}

/** How often a shape has a check. Checks without a name look alike, so only their number shows a new one. */
const count = ({ checks = [] }: Shape, check: string) => checks.filter((one) => one === check).length

const addedRules = (before: Shape, now: Shape): ReadonlyArray<string> => {
  const checks = (now.checks ?? []).filter((check) => count(now, check) > count(before, check))
  const limits = (now.limits ?? []).filter((limit) => !before.limits?.some((old) => implies(old, limit)))
  return [...new Set(checks), ...limits.map(({ name, value }) => `${name} ${value}`)]
}

const changesOfParts = (before: Shape, now: Shape, parent: string): ReadonlyArray<Problem> => {
  const oldParts = new Map(Object.entries(before.parts ?? {}))
  const newParts = new Map(Object.entries(now.parts ?? {}))
  return [...new Set([...oldParts.keys(), ...newParts.keys()])].flatMap((name) => {
    const path = name.startsWith("[") ? parent + name : `${parent}.${name}`
    // The items of a list also cover what was a position of a tuple.
    const old = oldParts.get(name)
    const part = newParts.get(name) ?? newParts.get("[]")
    if (part === undefined) return { path, message: "was removed or renamed" }
    if (old === undefined) return part.optional ? [] : { path, message: "is new and required" }
    if (old.optional && !part.optional) return { path, message: "was optional, and is now required" }
    return breakingChanges(old, part, path)
  })
}

const hasType = (shape: Shape, type: string): boolean =>
  shape.anyOf?.some((one) => hasType(one, type)) ?? shape.type === type

const otherType = (before: Shape, now: Shape, path: string): ReadonlyArray<Problem> => [
  { path, message: `could be ${nameOf(before)}, and must now be ${nameOf(now)}` },
]

const changesOfStructure = (before: Shape, now: Shape, path: string): ReadonlyArray<Problem> => {
  if (ANYTHING.has(now.type)) return []
  if (now.anyOf === undefined)
    return now.type === before.type || now.type === widened(before.type)
      ? changesOfParts(before, now, path)
      : otherType(before, now, path)
  const candidates = now.anyOf.map((member) => ({ member, changes: breakingChanges(before, member, path) }))
  if (candidates.some(({ changes }) => changes.length === 0)) return []
  const similar = candidates.filter(({ member }) => hasType(member, before.type))
  return similar.toSorted((a, b) => a.changes.length - b.changes.length)[0]?.changes ?? otherType(before, now, path)
}

/** The alternatives of a union, each with what the union asks of all. */
const membersOf = ({ anyOf = [], checks = [], limits = [], decoded }: Shape): ReadonlyArray<Shape> =>
  anyOf.map((member) => ({
    ...(decoded && { decoded }),
    ...member,
    checks: [...checks, ...(member.checks ?? [])],
    limits: [...limits, ...(member.limits ?? [])],
  }))

/** Lists why a value that fits the shape `before` may not fit `now`. `path` names that value in the problems. */
export const breakingChanges = (before: Shape, now: Shape, path: string): ReadonlyArray<Problem> => {
  if (isDeepStrictEqual(before, now)) return []
  if (before.anyOf !== undefined) return membersOf(before).flatMap((member) => breakingChanges(member, now, path))
  const ofStructure = changesOfStructure(before, now, path)
  if (ofStructure.length > 0) return ofStructure
  const ofDecoded = now.decoded ? breakingChanges(before.decoded ?? before, now.decoded, path) : []
  if (ofDecoded.length > 0) return ofDecoded
  return addedRules(before, now).map((rule) => ({ path, message: `is narrowed by ${rule}` }))
}
