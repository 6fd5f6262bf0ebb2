import type { Vocabulary } from "./cel.ts"

/** What the empty fields of the editor suggest. */
export type Examples = Readonly<Record<"predicate" | "message" | "of" | "distinct" | "by", string>>

const WITH_ARGS: Examples = {
  predicate: "args.value >= units('10000', 6)",
  message: "{{ event.args.value | units(6) }} USDC left the treasury",
  of: "args.value",
  distinct: "args.owner",
  by: "args.from",
}

/** An event without `args`, such as a payment of Bitcoin, gets examples from its own fields. */
export const examplesFor = (vocabulary: Vocabulary | undefined): Examples => {
  const fields = vocabulary?.fields ?? []
  const amount = fields.find(({ path }) => path === "value") ?? fields.find(({ type }) => type === "int")
  if (amount === undefined || fields.some(({ path }) => path === "args")) return WITH_ARGS
  const key = (fields.find(({ type }) => type === "address") ?? amount).path
  return {
    predicate: `${amount.path} >= 1000000`,
    message: "Check this now: {{ message.text }}",
    of: amount.path,
    distinct: key,
    by: key,
  }
}
