import type { Vocabulary } from "./cel.ts"
import type { Selector } from "./draft.ts"

/** What the empty fields of the editor suggest. An empty text suggests nothing. */
export type Examples = Readonly<Record<"predicate" | "message" | "of" | "distinct" | "by", string>>

const WITH_ARGS: Examples = {
  predicate: "args.value >= units('10000', 6)",
  message: "{{ event.args.value | units(6) }} USDC left the treasury",
  of: "args.value",
  distinct: "args.owner",
  by: "args.from",
}

const OF_STATE: Omit<Examples, "by"> = {
  predicate: "reads.assets < units('10000', 6)",
  message: "Check this now: {{ message.text }}",
  of: "reads.assets",
  distinct: "reads.owner",
}

/** An event without `args`, such as a payment of Bitcoin, gets examples from its own fields. */
export const examplesFor = (vocabulary: Vocabulary | undefined, selector: Selector): Examples => {
  const fields = vocabulary?.fields ?? []
  const amount = fields.find(({ path }) => path === "value") ?? fields.find(({ type }) => type === "int")
  // A gate's key must last, unlike an amount or anything that is read.
  const lasting =
    fields.find(({ path }) => path === "key") ??
    fields.find(({ path, type }) => type === "address" && !/^(reads|previous)\./.test(path))
  const by = (selector["kind"] === "state" ? "each" in selector && "key" : lasting?.path) || ""
  if (amount === undefined && selector["kind"] === "state") return { ...OF_STATE, by }
  if (amount === undefined || fields.some(({ path }) => path === "args")) return WITH_ARGS
  const key = (fields.find(({ type }) => type === "address") ?? amount).path
  return {
    predicate: `${amount.path} >= 1000000`,
    message: OF_STATE.message,
    of: amount.path,
    distinct: key,
    by,
  }
}
