/* Why a transaction reverted. Receipts do not say. */
import { Effect, Predicate } from "effect"
import type { Mined } from "../explain/locate.ts"
import { executionError, revertData } from "../../reading/state/calls.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { hasFailed, type Raw } from "../../reading/traces/parsing/frames.ts"
import { SELECTOR_LENGTH } from "../../wire/transactions.ts"
import { optionalAddress, optionalInteger, toQuantity } from "../../wire/values.ts"
import type { Decoded, Decoder } from "./decoder.ts"
import { PANICS } from "./standards.ts"
import type { Trace } from "./trace.ts"

const REPLAYED =
  "No trace gave the reason, so the call was repeated on the state before its block. Earlier transactions of the block may have led to another reason."

const objectOf = (value: unknown): Raw => (Predicate.isObject(value) ? value : {})

/** The innermost call that returned the error, because that contract's ABI has it. */
const originOf = (call: Raw): Raw => {
  const last = objectOf(Array.isArray(call["calls"]) && call["calls"].at(-1))
  return hasFailed(last) && last["output"] === call["output"] ? originOf(last) : call
}

/**
 * The data that a transaction reverted with, and the contract that returned it. Null if the trace does not tell, as
 * with many nodes' flat traces.
 */
const inTrace = ({ answer, calls }: Trace) => {
  if (!Array.isArray(answer)) {
    const { output, to } = originOf(objectOf(answer))
    return { data: revertData(output), contract: optionalAddress(to) }
  }
  const { output } = objectOf(objectOf(answer[0])["result"])
  return output == null ? null : { data: revertData(output), contract: calls.to }
}

const replay = (nodes: Nodes, { transactions, header }: Mined) => {
  const { from, to, input, value, gas } = transactions[0]!
  const call = {
    method: "eth_call",
    params: [{ from, to, data: input, value: `0x${(value ?? 0n).toString(16)}`, gas }, toQuantity(header.number - 1)],
    resultOfError: (error: unknown) => executionError(error) && { data: error },
  }
  return nodes
    .use(({ client }) => client.call(call))
    .pipe(
      Effect.map((answer) => (Predicate.isObject(answer) ? { data: revertData(answer), contract: to } : null)),
      Effect.timeout("10 seconds"),
      Effect.orElseSucceed(() => null),
    )
}

const wordError = ({ signature, values }: Decoded): string => {
  if (signature === "Error(string)") return values[0]!.value
  const code = signature === "Panic(uint256)" ? values[0]!.quantity : undefined
  if (code !== undefined) return `Panic 0x${code.toString(16)}: ${PANICS.get(code) ?? "a check of the compiler failed"}`
  return `${signature.split("(")[0]}(${values.map(({ name, value }) => `${name}: ${value}`).join(", ")})`
}

/** Words what a call reverted with. Undefined if that is no error. */
export const reasonOf = (
  { contract, data }: { readonly contract: string | null; readonly data: string },
  { decode }: Decoder,
) =>
  data.length < SELECTOR_LENGTH
    ? Effect.undefined
    : Effect.map(decode("error", contract, data.toLowerCase()), (decoded) =>
        decoded ? wordError(decoded) : `Unknown error ${data}`,
      )

export const revertOf = Effect.fnUntraced(function* (
  nodes: Nodes,
  mined: Mined,
  trace: Trace | string,
  decoder: Decoder,
) {
  const traced = typeof trace === "string" ? null : inTrace(trace)
  const returned = traced ?? (yield* replay(nodes, mined))
  const notes = traced === null ? [REPLAYED] : []
  const reason = returned === null ? undefined : yield* reasonOf(returned, decoder)
  if (reason !== undefined) return { reason, notes }
  const gas = optionalInteger(mined.transactions[0]!.gas)
  if (gas !== null && gas === optionalInteger(mined.receipt.gasUsed))
    return { reason: "It used all of its gas: the limit was too low, or it ran an invalid instruction.", notes: [] }
  if (returned !== null) return { reason: "The contract gave no reason.", notes }
  return {
    reason: undefined,
    notes: ["The reason is unknown: no node traced the transaction or could repeat its failure."],
  }
})
