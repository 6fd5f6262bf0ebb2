import { formatAmount, inWords, shortHex } from "../../../../core/plugin/index.ts"
import { coinValue, type Context } from "./context.ts"
import type { Sample } from "./event.ts"

type Returned = NonNullable<Sample["returned"]>[number]

/** Matches a symbol that is safe to show. One that is more than a word could pass for a part of the sentence. */
const WORD = /^\$?[A-Za-z0-9][\w.+₮-]{0,19}$/

const amountOf = ({ token, value, symbol, decimals, verified }: Returned, context: Context): string => {
  if (token === null) return coinValue("", value, context).value
  const amount = formatAmount(BigInt(value), decimals ?? 0)
  const unit = decimals === null ? "units" : WORD.test(symbol ?? "") ? symbol : "tokens"
  return verified ? `${amount} ${unit}` : `${amount} unverified ${unit} (token ${shortHex(token)})`
}

/** Sentences about what came back in the transaction of a fall. Anybody can make a token that logs whatever they like. */
export const returnedTexts = ({ returned }: Sample, context: Context): ReadonlyArray<string> => {
  const amounts = (isVerified: boolean) =>
    inWords((returned ?? []).filter(({ verified }) => verified === isVerified).map((one) => amountOf(one, context)))
  const known = amounts(true)
  const unknown = amounts(false)
  return [
    known && `In that transaction, ${known} came back`,
    unknown && `The transaction logs that ${unknown} came back, which may be worthless`,
  ].filter(Boolean)
}
