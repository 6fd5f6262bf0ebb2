import { type Address, encodeAbiParameters, encodeEventTopics, toFunctionSelector } from "viem"
import { TOKEN_ABI, TOKEN_ADDRESS } from "../token.ts"
import type { Move } from "../traffic.ts"
import { arbitraryState } from "./state.ts"
import type { LogSpec, StateOf } from "./view.ts"

/** The accounts that hold the simulated token. */
export const HOLDERS: ReadonlyArray<Address> = [1, 2, 3, 4, 5].map(
  (holder) => `0x${String(holder).repeat(40)}` as const,
)

const text = (value: string) => encodeAbiParameters([{ type: "string" }], [value])

const METADATA = new Map<string, bigint | string>([
  [toFunctionSelector("name()"), text("Devnet Dollar")],
  [toFunctionSelector("symbol()"), text("DEVD")],
  [toFunctionSelector("decimals()"), 6n],
])

/** The token describes itself like the real one. All other state is arbitrary. */
export const tokenState: StateOf = (question, block) => {
  const isOfToken = question.kind === "call" && question.address === TOKEN_ADDRESS.toLowerCase()
  return (isOfToken ? METADATA.get(question.data) : undefined) ?? arbitraryState(question, block)
}

/** The log that the token emits for a move. */
export const logOf = ({ kind, from, to, value }: Move): LogSpec => ({
  address: TOKEN_ADDRESS.toLowerCase(),
  topics: encodeEventTopics({
    abi: TOKEN_ABI,
    ...(kind === "transfer"
      ? { eventName: "Transfer", args: { from, to } }
      : { eventName: "Approval", args: { owner: from, spender: to } }),
  }) as ReadonlyArray<string>,
  data: encodeAbiParameters([{ type: "uint256" }], [value]),
})
