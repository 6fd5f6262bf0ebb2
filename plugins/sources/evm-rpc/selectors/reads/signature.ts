import type { AbiParameter } from "viem"
import { toFunctionSelector } from "viem/utils"
import type { Problem } from "../../../../../core/plugin/index.ts"
import { type NamedParameter, nameParameters, parameterProblems } from "../../wire/abi.ts"
import { readItems, type Signature } from "../items.ts"
import { entriesOf, type JsonItem, looksLikeJson, readParameters } from "../json-abi.ts"
import { DeclaredTypes, ParameterReader } from "../parameters.ts"
import { expectedSignature, orMessage } from "../signatures.ts"
import { Tokens } from "../solidity.ts"

/** The function that a read calls. */
export interface ReadFunction {
  readonly name: string
  /** The inputs as they are written. */
  readonly abi: ReadonlyArray<AbiParameter>
  readonly selector4: string
  readonly inputs: ReadonlyArray<NamedParameter>
  readonly outputs: ReadonlyArray<NamedParameter>
  readonly isView: boolean
}

/** What a signature says after its inputs. A string says what is wrong with the outputs. */
interface Returns {
  readonly outputs: ReadonlyArray<AbiParameter> | string
  readonly isView: boolean
}

export const READ_FUNCTION = "function totalSupply() view returns (uint256)"

const EXPECTED = `expected a signature such as ${READ_FUNCTION}`

const VIEW: ReadonlySet<unknown> = new Set(["view", "pure", "constant"])

/** Reads what follows the inputs in the valid signature of a function. */
export const returnsOfText = (text: string, types = new DeclaredTypes()): Returns => {
  const tokens = new Tokens(text)
  while (tokens.peek() !== "(") tokens.take()
  let isView = false
  for (tokens.skipGroup("(", ")"); tokens.peek() !== ""; tokens.skipGroup("(", ")")) {
    const word = tokens.take()
    if (word === "returns") return { isView, outputs: orMessage(() => new ParameterReader(types).list(tokens, false)) }
    isView ||= VIEW.has(word)
  }
  return { isView, outputs: [] }
}

const returnsOfJson = ({ outputs, stateMutability, constant }: JsonItem): Returns => ({
  outputs: readParameters(outputs ?? [], "outputs"),
  isView: VIEW.has(stateMutability) || constant === true,
})

/** Parses a function with its outputs. Null if it has errors, which are added to `problems`. */
export const parseFunction = (
  path: string,
  written: typeof Signature.Type,
  problems: Array<Problem>,
): ReadFunction | null => {
  const refuse = (messages: ReadonlyArray<string>) => {
    for (const message of messages) problems.push({ path, message })
    return null
  }
  const found: Array<Problem> = []
  const [item] = readItems("function", { function: written }, found)
  if (item === undefined)
    return refuse(found.map(({ message }) => message.replace(expectedSignature("function"), EXPECTED)))
  const returns =
    typeof written === "string" && !looksLikeJson(written)
      ? returnsOfText(written)
      : returnsOfJson(entriesOf(written)[0] as JsonItem)
  if (typeof returns.outputs === "string") return refuse([returns.outputs])
  if (returns.outputs.length === 0) return refuse([`the return type is missing; ${EXPECTED}`])
  const outputs = nameParameters(returns.outputs)
  const wrong = parameterProblems(outputs)
  if (wrong.length > 0) return refuse(wrong)
  const { name, inputs: abi } = item.abi
  return {
    name,
    abi,
    selector4: toFunctionSelector(item.abi),
    inputs: item.parameters,
    outputs,
    isView: returns.isView,
  }
}
