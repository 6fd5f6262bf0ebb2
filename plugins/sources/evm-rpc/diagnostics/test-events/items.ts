import { Predicate } from "effect"
import { type Fields, firstFew, FORM, type Problem } from "../../../../../core/plugin/index.ts"
import type { WatchedFunction } from "../../selectors/call.ts"
import { formName } from "../../wire/abi.ts"

/** An event or a function. */
type Item = Omit<WatchedFunction, "selector4">

const SHOWN = 10

/** The item that a test means: by its `name` or `signature`, and then by its arguments. Adds errors to `problems`. */
export const chooseItem = <I extends Item>(
  items: ReadonlyArray<I>,
  written: unknown,
  prefix: string,
  problems: Array<Problem>,
): I => {
  const given = Predicate.isObject(written) ? written : {}
  let named = items
  for (const key of ["name", "signature"] as const) {
    const fitting = named.filter((item) => given[key] === undefined || item[key] === given[key])
    if (fitting.length === 0) {
      const known = firstFew([...new Set(named.map((item) => item[key]))], SHOWN)
      problems.push({ path: prefix + key, message: `the selector does not select it; it has ${known}` })
      return items[0]!
    }
    named = fitting
  }
  const keys = Predicate.isObject(given["args"]) ? Object.keys(given["args"]) : []
  const fitting = named.filter(({ parameters }) => keys.every((key) => parameters.some(({ name }) => name === key)))
  const names = [...new Set(fitting.map(({ name }) => name))]
  if (names.length > 1)
    problems.push({ path: `${prefix}name`, message: `is missing; give one of ${firstFew(names, SHOWN)}` })
  return fitting.find(({ parameters }) => parameters.length === keys.length) ?? fitting[0] ?? named[0]!
}

export const itemFields = ({ name, signature, parameters }: Item, args: Fields = {}): Fields => ({
  name,
  signature,
  args: { ...args, [FORM]: formName(signature, parameters) } as Fields,
})
