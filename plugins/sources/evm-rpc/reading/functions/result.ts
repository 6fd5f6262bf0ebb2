import { Predicate, Result } from "effect"
import { encodeAbiParameters, isHex } from "viem/utils"
import { counted } from "../../../../../core/plugin/index.ts"
import { topicOf } from "../../selectors/argument-filter.ts"
import { itemType, type NamedParameter } from "../../wire/abi.ts"
import { abiParameter } from "../../wire/decode.ts"
import { MAX_ANSWER_BYTES } from "../state/calls.ts"

const TOO_LARGE = "its result is larger than 1 MiB"

/**
 * Describes a function's result for an error message. Texts are not quoted, because one may hold a part of a secret.
 */
const show = (value: unknown): string => {
  if (Array.isArray(value)) return `a list of ${value.length}`
  if (typeof value === "string") return `a string of ${counted(value.length, "character")}`
  return Predicate.isObjectKeyword(value) ? "an object" : String(value).slice(0, 80)
}

/** The value as viem encodes it. Throws if it is not of the type, where viem would often convert it. */
const checked = (path: string, parameter: NamedParameter, value: unknown): unknown => {
  const { type, components } = parameter
  const misfit = (expected: string) =>
    new TypeError(`its ${path} has the wrong type: expected ${expected}, but found ${show(value)}`)
  const items = itemType(type)
  if (items !== undefined) {
    const length = type.slice(items.length + 1, -1)
    if (!Array.isArray(value) || (length !== "" && value.length !== Number(length))) throw misfit(type)
    if (value.length > MAX_ANSWER_BYTES / 32) throw new RangeError(TOO_LARGE)
    return Array.from(value, (item, i) => checked(`${path}.${i}`, { ...parameter, type: items }, item))
  }
  if (type === "tuple") {
    const values = Predicate.isObject(value) ? components.map(({ name }) => value[name]) : value
    if (!Array.isArray(values) || values.length !== components.length)
      throw misfit(`(${components.map((one) => one.type).join(", ")})`)
    return components.map((one, i) => checked(`${path}.${one.name}`, one, values[i]))
  }
  if (/^u?int/.test(type)) {
    const isInteger = typeof value === "bigint" || Number.isSafeInteger(value)
    if (!isInteger || "expected" in topicOf(parameter, String(value))) throw misfit(`a bigint that fits ${type}`)
    return BigInt(String(value))
  }
  if (typeof value === "string" && value.length > 2 * MAX_ANSWER_BYTES) throw new RangeError(TOO_LARGE)
  // `topicOf` would hash these.
  if (typeof value === "string" && type === "string") return value
  if (type === "bytes" && isHex(value) && value.length % 2 === 0) return value.toLowerCase()
  if ((typeof value !== "string" && typeof value !== "boolean") || "expected" in topicOf(parameter, value))
    throw misfit(type)
  return typeof value === "string" ? value.toLowerCase() : value
}

/** What a contract with these outputs would answer, or why the value does not fit them. */
export const encodeResult = (outputs: ReadonlyArray<NamedParameter>, value: unknown): Result.Result<string, string> =>
  Result.try({
    try: () => {
      const all = { name: "", type: "tuple", indexed: false, components: outputs }
      const values = outputs.length === 1 ? [checked("result", outputs[0]!, value)] : checked("result", all, value)
      const answer = encodeAbiParameters(outputs.map(abiParameter), values as ReadonlyArray<unknown>)
      if (answer.length > 2 + 2 * MAX_ANSWER_BYTES) throw new RangeError(TOO_LARGE)
      return answer
    },
    catch: (error) => (error instanceof Error ? error.message : "its result cannot be read"),
  })
