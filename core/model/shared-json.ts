import { SharedValues } from "../base/shared-values.ts"
import { jsonSize } from "./json-size.ts"

/** The size above which a value is shared. Sharing a smaller one would save little more than it costs. */
const LARGE_BYTES = 1024

const copies = new SharedValues<object>()
const frozen = new WeakSet<object>()

const frozenCopy = (value: object): object => {
  const copy = JSON.parse(JSON.stringify(value), (_, part) => Object.freeze(part))
  frozen.add(copy)
  return copy
}

/**
 * For a large array or object of JSON, such as an ABI, one frozen copy that all equal values share. Otherwise the value itself.
 *
 * @internal
 */
export const sharedJson = <A>(value: A): A =>
  typeof value === "object" && value !== null && jsonSize(value, LARGE_BYTES) > LARGE_BYTES
    ? (copies.get(value, () => frozenCopy(value)) as A)
    : value

/**
 * A copy of a record that plugins and programs may change. A shared member is copied only when it is first read, since
 * most never are.
 */
export const unshared = <A extends object>(record: A): A => {
  const shared = Object.entries(record).filter(([, value]) => frozen.has(value))
  if (shared.length === 0) return record
  const own = { ...record }
  for (const [key, value] of shared) {
    let member = value
    Object.defineProperty(own, key, {
      get: () => (member === value ? (member = structuredClone(value)) : member),
      set: (other) => {
        member = other
      },
    })
  }
  return own
}
