import { SharedValues } from "../base/shared-values.ts"
import { jsonSize } from "./json-size.ts"

/** Sharing a smaller value would save little more than it costs. */
const LARGE_BYTES = 1024

const copies = new SharedValues<object>()

/** For a large array or object of JSON, such as an ABI, one frozen copy that all equal values share. Otherwise the value itself. */
export const sharedJson = <A>(value: A): A =>
  typeof value === "object" && value !== null && jsonSize(value, LARGE_BYTES) > LARGE_BYTES
    ? (copies.get(value, () => JSON.parse(JSON.stringify(value), (_, part) => Object.freeze(part))) as A)
    : value
