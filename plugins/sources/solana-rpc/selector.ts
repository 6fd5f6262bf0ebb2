import { Schema } from "effect"
import type { ListUse, Problem, RecordType, SelectorDescription } from "../../../core/plugin/index.ts"
import { addressListFormat, isListReference } from "../../../core/plugin/index.ts"
import { Addresses, addressProblems } from "../../shared/blocks/addresses.ts"
import { solanaAddress } from "./address.ts"

const addresses = (what: string) =>
  Schema.optionalKey(Addresses).annotateKey({ description: `${what}: one address, several or a list.` })

const change = (unit: string) => ({
  direction: Schema.optionalKey(Schema.Literals(["in", "out"])).annotateKey({
    description: "Selects only balances that rise (in), or only those that fall (out).",
  }),
  min_value: Schema.optionalKey(
    Schema.Union([
      Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
      Schema.String.check(Schema.isPattern(/^\d{1,20}$/)),
    ]).annotate({ message: `expected an amount in ${unit}: an integer, as a string if it is above 2^53 - 1` }),
  ).annotateKey({ description: `The least change, in ${unit}.` }),
})

/** What a monitor looks for. An omitted key matches anything. */
export const Selector = Schema.Union([
  Schema.Struct({
    kind: Schema.Literal("token_balance").annotateKey({ description: "Selects changes of token balances." }),
    owner: addresses("The wallet that owns the token account"),
    account: addresses("The token account"),
    mint: addresses("The token"),
    ...change("the token's smallest unit"),
  }),
  Schema.Struct({
    kind: Schema.Literal("native_balance").annotateKey({ description: "Selects changes of balances in SOL." }),
    address: addresses("The account"),
    ...change("lamports"),
  }),
])
export type Selector = typeof Selector.Type

/** Each is also the name of the field that it tests. */
export type AddressKey = "address" | "account" | "owner" | "mint"

/** The keys that name addresses, the most selective first. */
export const addressKeys = (selector: Selector): ReadonlyArray<readonly [AddressKey, Addresses]> => {
  const keys: { readonly [key in AddressKey]?: Addresses } = selector
  return (["address", "account", "owner", "mint"] as const).flatMap((key) =>
    keys[key] === undefined ? [] : [[key, keys[key]] as const],
  )
}

const AMOUNT = { kind: "int", width: { bits: 64, signed: false } } as const

const fieldsWith = (own: RecordType["fields"]): RecordType => ({
  kind: "record",
  fields: {
    kind: { kind: "string" },
    direction: { kind: "string" },
    ...own,
    value: AMOUNT,
    balance: AMOUNT,
    transaction: {
      kind: "record",
      fields: {
        hash: { kind: "string" },
        index: { kind: "number" },
        fee_payer: { kind: "address" },
        fee: AMOUNT,
        memos: { kind: "list", items: { kind: "string" } },
      },
    },
    block: {
      kind: "record",
      fields: { number: { kind: "number" }, hash: { kind: "string" }, timestamp: { kind: "number", optional: true } },
    },
  },
})

const FIELDS = {
  native_balance: fieldsWith({ address: { kind: "address" } }),
  token_balance: fieldsWith({
    owner: { kind: "address" },
    account: { kind: "address" },
    associated: { kind: "bool" },
    mint: { kind: "address" },
    decimals: { kind: "number" },
  }),
}

export const describeSelector = (
  selector: Selector,
): SelectorDescription | { readonly problems: ReadonlyArray<Problem> } => {
  const keys = addressKeys(selector)
  const problems = keys.flatMap(([key, written]) => addressProblems(key, written, solanaAddress))
  if (problems.length > 0) return { problems }
  const lists = keys.flatMap(([path, written]): ReadonlyArray<ListUse> =>
    isListReference(written) ? [{ list: written.list, path, field: [path], ...addressListFormat(solanaAddress) }] : [],
  )
  return { fields: FIELDS[selector.kind], identity: ["block.hash", "transaction.hash"], lists }
}
