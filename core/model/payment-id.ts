import { fieldReader, typeAt } from "./field-access.ts"
import type { Fields, FieldValue, RecordType } from "./fields.ts"

/**
 * Compiles a function that reads the id of the payment that an event reports. An empty id counts as none, because it
 * would merge unrelated matches. Compiling throws if the path names no text.
 */
export const paymentIdReader = (root: RecordType, path: string): ((fields: Fields) => string | undefined) => {
  const { kind } = typeAt(root, path, "paymentId")
  if (kind !== "string" && kind !== "bytes")
    throw new Error(`the paymentId path '${path}' names a field of the kind ${kind}; name one of the kind string`)
  const reads = path.split(".").map(fieldReader)
  return (fields) => {
    const id = reads.reduce<FieldValue | undefined>((value, read) => value && read(value as Fields), fields)
    return typeof id === "string" && id !== "" ? id : undefined
  }
}
