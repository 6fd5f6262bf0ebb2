import type { FieldValue } from "../../../../../core/model/fields.ts"
import type { NamedParameter } from "../../wire/abi.ts"
import { compileArguments } from "../../wire/decode.ts"
import { HASH_LENGTH } from "../../wire/values.ts"

/** Turns an answer into a value. Null if the call reverted, or the answer does not fit the type. */
export type Decode = (answer: string | null) => FieldValue

/** A single return value is that value; several are a record. */
export const outputDecoder = (outputs: ReadonlyArray<NamedParameter>): Decode => {
  const decode = compileArguments({ signature: "", parameters: outputs, firstTopic: 0 })
  const single = outputs.length === 1 ? outputs[0]! : null
  return (answer) => {
    if (answer === null) return null
    // Early tokens return their symbol and name as bytes32.
    if (single?.type === "string" && answer.length === HASH_LENGTH) return textOfWord(answer)
    try {
      const values = decode([], answer)
      return single === null
        ? Object.fromEntries(outputs.map(({ name }) => [name, values[name]!]))
        : values[single.name]!
    } catch {
      return null
    }
  }
}

const textOfWord = (word: string): string | null => {
  const [text, ...padding] = Buffer.from(word.slice(2), "hex").toString().split("\0")
  return padding.every((part) => part === "") ? text! : null
}

/** Reads the low bytes of a word, where Solidity stores the first variable of a slot. */
export const slotDecoder =
  (type: string): Decode =>
  (word) => {
    if (word === null) return null
    if (type === "address") return `0x${word.slice(-40)}`
    if (type === "bool") return !word.endsWith("00")
    const size = Number(type.replace(/^\D+/, ""))
    if (type.startsWith("bytes")) return `0x${word.slice(-2 * size)}`
    return type.startsWith("uint") ? BigInt.asUintN(size, BigInt(word)) : BigInt.asIntN(size, BigInt(word))
  }
