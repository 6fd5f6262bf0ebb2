import { Predicate } from "effect"
import type { JsonObject, Preset } from "../../../../core/plugin/index.ts"
import { limitsOf } from "../../../shared/fall-limits.ts"
import { worthOf } from "../inspection/holdings/worth.ts"

/** The critical losses of a vault's or a market's cash, as `cashLevels` judges them. */
const OF_CASH = "a loss of 20 % of the total assets, of 80 % of this cash unless it is a trifle, or a slow drain"

/** The middle of the bounds for a symbol's worth, in dollars. */
const guessWorth = (unit: string): number | undefined => {
  const worth = worthOf(unit)
  return worth === null ? undefined : Math.sqrt(Number(worth.least * worth.most)) / 100
}

/** Tells which balance, or which vault's total assets, a monitor of `funds-leaving` reads. */
export const holdingOf: NonNullable<Preset["holdingOf"]> = (monitor, unitAt) => {
  const { reads } = monitor.selector
  if (!Predicate.isObject(reads)) return null
  const name = ["balance", "total"].find((one) => one in reads)
  if (name === undefined) return null
  const path = ["reads", name]
  const { address } = reads[name] as JsonObject
  const isTotal = name === "total"
  const asset = unitAt(path) ?? "Coin"
  const critical = (half: string) => {
    if ("total" in reads || "lent" in reads) return OF_CASH
    const hasOthers = Object.keys(reads).some((one) => one.startsWith("other_"))
    return hasOthers ? `${half}, unless it is a trifle beside the other holdings` : half
  }
  return {
    asset,
    token: isTotal || typeof address !== "string" ? undefined : address,
    isTotal,
    path,
    worth: guessWorth(asset),
    ...limitsOf(monitor, critical),
  }
}
