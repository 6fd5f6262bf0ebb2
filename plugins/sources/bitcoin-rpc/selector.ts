import { Schema } from "effect"
import type { AddressFormat, RecordType, SelectorDescription, SourcePlugin } from "../../../core/plugin/index.ts"
import { addressListFormat, isListReference } from "../../../core/plugin/index.ts"
import { Addresses, addressProblems } from "../../shared/blocks/addresses.ts"
import { PAYMENT, PAYMENT_ID } from "../../shared/payment.ts"

export const Included = Schema.Literals(["op_return", "OP_RETURN", "payment"])

const expectedAmount = { message: "expected a whole number of the smallest unit, such as 100000000 for one coin" }

const OutputSelector = Schema.Struct({
  kind: Schema.Literal("output").annotateKey({ description: "Selects payments: the outputs of transactions." }),
  to: Schema.optionalKey(Addresses).annotateKey({
    description: "The addresses that are paid. By default, any output.",
  }),
  min_value: Schema.optionalKey(
    Schema.Union([
      Schema.String.check(Schema.isPattern(/^\d{1,20}$/, expectedAmount)),
      Schema.Int.check(Schema.isGreaterThanOrEqualTo(0, expectedAmount)),
    ]),
  ).annotateKey({ description: "The least amount, in the smallest unit. One coin is 100000000." }),
  coinbase: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "Also selects newly mined coins, which cannot be spent at first and vanish in a fork.",
  }),
  include: Schema.optionalKey(Schema.Array(Included)).annotateKey({
    description:
      "With op_return, in either spelling, the event has the data of its transaction's first eight OP_RETURN outputs, in which any sender can write any text. With payment, it has the payment and its id.",
  }),
})
export type OutputSelector = typeof OutputSelector.Type

const SpendSelector = Schema.Struct({
  kind: Schema.Literal("spend").annotateKey({ description: "Selects coins that leave: the inputs of transactions." }),
  from: Addresses.annotateKey({ description: "The addresses whose coins are spent." }),
})
export type SpendSelector = typeof SpendSelector.Type

export const Selector = Schema.Union([
  OutputSelector,
  SpendSelector,
  Schema.Struct({ kind: Schema.Literal("block").annotateKey({ description: "Selects every block." }) }),
])
export type Selector = typeof Selector.Type

export const includesOpReturn = (selector: Selector): boolean =>
  selector.kind === "output" && (selector.include ?? []).some((name) => name.toLowerCase() === "op_return")

export const includesPayment = ({ include = [] }: OutputSelector): boolean => include.includes("payment")

const record = (fields: RecordType["fields"]): RecordType => ({ kind: "record", fields })

const STRING = { kind: "string" } as const
const NUMBER = { kind: "number" } as const

const BLOCK_FIELDS = { number: NUMBER, hash: STRING, timestamp: NUMBER }

const BLOCK: SelectorDescription = {
  fields: record({ kind: STRING, block: record({ ...BLOCK_FIELDS, parent_hash: STRING, transactions: NUMBER }) }),
  identity: ["block.hash"],
}

const OUTPUT: SelectorDescription = {
  fields: record({
    kind: STRING,
    to: { kind: "address", optional: true },
    value: { kind: "int" },
    coinbase: { kind: "bool" },
    output: record({ index: NUMBER, script: { kind: "bytes" } }),
    transaction: record({ hash: STRING, index: NUMBER }),
    block: record(BLOCK_FIELDS),
  }),
  // Two txids of 2010 are in two blocks each.
  identity: ["block.hash", "transaction.hash", "output.index"],
  hints: {
    from: "an output has no sender, and the inputs of its transaction name none",
    payment: 'add "include": ["payment"] to the selector',
    "transaction.op_return": 'add "include": ["op_return"] to the selector',
  },
}

const OP_RETURN = record({ index: NUMBER, data: { kind: "bytes" }, size: NUMBER, text: { ...STRING, optional: true } })

const OUTPUT_WITH_OP_RETURN: SelectorDescription = {
  ...OUTPUT,
  fields: record({
    ...OUTPUT.fields.fields,
    transaction: record({ hash: STRING, index: NUMBER, op_return: { kind: "list", items: OP_RETURN } }),
  }),
}

const describeOutput = (selector: OutputSelector): SelectorDescription => {
  const output = includesOpReturn(selector) ? OUTPUT_WITH_OP_RETURN : OUTPUT
  if (!includesPayment(selector)) return output
  return { ...output, fields: record({ ...output.fields.fields, payment: PAYMENT }), paymentId: PAYMENT_ID }
}

const INT = { kind: "int" } as const
const BOOL = { kind: "bool" } as const

const SPEND: SelectorDescription = {
  fields: record({
    kind: STRING,
    from: { kind: "address" },
    value: INT,
    outpoint: record({ hash: STRING, index: NUMBER }),
    input: record({ index: NUMBER, first: BOOL }),
    outputs: {
      kind: "list",
      items: record({ index: NUMBER, to: { kind: "address", optional: true }, value: INT, change: BOOL }),
    },
    transaction: record({ hash: STRING, index: NUMBER, spent: INT, change: INT, sent: INT }),
    block: record(BLOCK_FIELDS),
  }),
  identity: ["block.hash", "transaction.hash", "input.index"],
  hints: { to: "a transaction can pay several addresses, which are in outputs" },
}

const describeSpend = ({ from }: SpendSelector, address: AddressFormat) => {
  // With `field`, a second read would be shown only the new members, and take change to the others for a payment.
  if (isListReference(from))
    return { ...SPEND, lists: [{ list: from.list, path: "from", anyField: [["from"]], ...addressListFormat(address) }] }
  if (Array.isArray(from) && from.length === 0)
    return { problems: [{ path: "from", message: "the list is empty; name an address" }] }
  const problems = addressProblems("from", from, address)
  return problems.length > 0 ? { problems } : SPEND
}

export const describeWith =
  (address: AddressFormat): SourcePlugin<unknown, Selector>["describe"] =>
  (selector) => {
    if (selector.kind === "block") return BLOCK
    if (selector.kind === "spend") return describeSpend(selector, address)
    const { to } = selector
    const output = describeOutput(selector)
    if (isListReference(to))
      return { ...output, lists: [{ list: to.list, path: "to", field: ["to"], ...addressListFormat(address) }] }
    const problems = addressProblems("to", to, address)
    return problems.length > 0 ? { problems } : output
  }
