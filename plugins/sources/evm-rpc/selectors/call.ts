import { Schema } from "effect"
import {
  oncePerObject,
  type Problem,
  type RecordType,
  type SelectorDescription,
} from "../../../../core/plugin/index.ts"
import { formName, type NamedParameter, recordOfAny, UINT256 } from "../wire/abi.ts"
import { Contracts, readContracts, type WatchedContracts } from "./factory.ts"
import { blockFields, Depth, originFields, transactionFields } from "./fields.ts"
import { Abi, type Item, readItems, Signatures } from "./items.ts"
import { addressList, type WithLists } from "./addresses-and-lists.ts"

/**
 * Selects transactions that call a function in `function` or `abi`. `address` limits them to given contracts or to a
 * factory's children. `depth: "any"` adds calls between contracts, and `delegate` their delegate calls.
 */
export const CallSelector = Schema.Struct({
  kind: Schema.Literal("call").annotateKey({ description: "Selects calls of functions." }),
  address: Schema.optionalKey(Contracts).annotateKey({
    description: "The contract: one address, several, a list or a factory. All by default.",
  }),
  function: Schema.optionalKey(Signatures).annotateKey({ description: "The signature of a function, or several." }),
  abi: Schema.optionalKey(Abi).annotateKey({
    description: "Instead of function: an ABI, all of whose functions are selected.",
  }),
  depth: Schema.optionalKey(Depth).annotateKey({
    description: "With any, also the calls that contracts make, which needs traces.",
  }),
  delegate: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "Whether delegate calls count. Their to is the implementation.",
  }),
})
export type CallSelector = typeof CallSelector.Type

/** One of the functions that a selector looks for. */
export interface WatchedFunction {
  readonly name: string
  /** The canonical signature, such as `transfer(address,uint256)`. */
  readonly signature: string
  readonly parameters: ReadonlyArray<NamedParameter>
  /** The first four bytes of the input of a call. */
  readonly selector4: string
}

const functionOf = oncePerObject(({ abi, signature, parameters, hash }: Item<"function">): WatchedFunction => ({
  name: abi.name,
  signature,
  parameters,
  selector4: hash.slice(0, 10),
}))

/** A parsed selector. */
export interface WatchedCalls extends WatchedContracts, WithLists {
  readonly kind: "call"
  readonly functions: ReadonlyArray<WatchedFunction>
  readonly depth: Depth
  readonly delegate: boolean
}

/** Parses a selector, or returns all its problems. */
export const readCalls = (selector: CallSelector): WatchedCalls | { readonly problems: ReadonlyArray<Problem> } => {
  const problems: Array<Problem> = []
  const contracts = readContracts(selector.address, problems)
  const functions = new Map<string, WatchedFunction>()
  for (const item of readItems("function", selector, problems)) {
    const { path } = item
    const one = functionOf(item)
    const other = functions.get(one.selector4)
    if (other === undefined) functions.set(one.selector4, one)
    else if (other.signature !== one.signature)
      problems.push({
        path,
        message: `calls of it look like those of ${other.signature}: both begin with ${one.selector4}; watch them in two monitors`,
      })
    else if (formName(other.signature, other.parameters) !== formName(one.signature, one.parameters))
      problems.push({ path, message: `${one.signature} is listed before with other names; leave one out` })
  }
  const { depth = "transaction", delegate = false } = selector
  if (delegate && depth !== "any")
    problems.push({
      path: "delegate",
      message: 'only contracts make delegate calls; add "depth": "any", or leave it out',
    })
  return problems.length > 0
    ? { problems }
    : {
        kind: "call",
        ...contracts,
        lists: addressList("address", selector.address, "to"),
        functions: [...functions.values()],
        depth,
        delegate,
      }
}

/** What is known of a call before it is mined. */
export const signedCall = ({ functions }: WatchedCalls): RecordType["fields"] => ({
  kind: { kind: "string" },
  name: { kind: "string" },
  signature: { kind: "string" },
  from: { kind: "address", optional: true },
  to: { kind: "address" },
  value: { ...UINT256, optional: true },
  args: recordOfAny(functions),
})

/** The fields of a call that matches the selector, and those that identify it. */
export const describeCalls = (watched: WatchedCalls): SelectorDescription => ({
  fields: {
    kind: "record",
    fields: {
      ...signedCall(watched),
      ...(watched.depth === "any" ? originFields : {}),
      status: { kind: "string", optional: true },
      transaction: transactionFields,
      block: blockFields,
    },
  },
  identity: ["block.number", "block.hash", "transaction.index", "to", "signature", "args"],
  isDecodedBySelector: true,
  // Anyone can send a function's selector with other data.
  hasLookalikes: true,
})
