import type { FieldType, Fields, FieldValue, FindExtension, Problem } from "../../../../core/plugin/index.ts"
import { textOfKey } from "./keys.ts"
import { parseReads, type Read, type Reads } from "./reads/read.ts"
import type { StateRequest } from "./reads/request.ts"
import { READ_FUNCTION } from "./reads/signature.ts"

/** The function whose result lists the members of `each`. */
export interface MemberCall {
  readonly read: Read
  readonly request: StateRequest
  readonly keyType: FieldType
  /** The members' keys in an answer, each once and in its order. Null if the call gave no value. */
  readonly keysOf: (answer: string | null) => ReadonlyArray<string> | null
}

export const MEMBER_FUNCTION = "function getOwners() view returns (address[])"

/** Parses the call, or adds its errors to `problems`. */
export const readMemberCall = (
  written: Reads[string],
  problems: Array<Problem>,
  find: FindExtension,
): MemberCall | null => {
  const found: Array<Problem> = []
  const [read] = parseReads({ each: written }, new Map(), found, find)
  for (const { path, message } of found)
    problems.push({ path: path.replace(/^reads\./, ""), message: message.replace(READ_FUNCTION, MEMBER_FUNCTION) })
  if (read === undefined || found.length > 0) return null
  const outputs: ReadonlyArray<readonly [string | null, FieldType]> =
    read.type.kind === "record" ? Object.entries(read.type.fields) : [[null, read.type]]
  const lists = outputs.flatMap(([name, type]) => (type.kind === "list" ? [{ name, keyType: type.items }] : []))
  if (lists.length !== 1) {
    problems.push({
      path: read.plugin ? "each.plugin" : "each.function",
      message: `must return exactly one array, as in ${MEMBER_FUNCTION}`,
    })
    return null
  }
  const { name, keyType } = lists[0]!
  return {
    read,
    // It has no placeholders, so nothing can misfit.
    request: read.request(() => null) as StateRequest,
    keyType,
    keysOf: (answer) => {
      const value = read.decode(answer)
      if (value === null) return null
      const values = (name === null ? value : (value as Fields)[name]) as ReadonlyArray<FieldValue>
      return [...new Set(values.map((one) => textOfKey(keyType, one)))]
    },
  }
}
