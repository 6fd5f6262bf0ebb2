import { formatAmount, type JsonObject } from "../../../../core/plugin/index.ts"
import { isCritical, isNews, LONG_WINDOW, passesBy } from "../../../shared/fall-levels.ts"
import { INCIDENT_COMMENT, type Values } from "../../../shared/preset-values.ts"
import { dustOf } from "../inspection/holdings/tokens.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { GATE_COMMENT, type watchingWindow } from "./moves.ts"
import { type Draft, labelOf, unitOf } from "./preset.ts"

/** A vault's balance of its own asset, as the monitor of that token reads it. */
export interface Cash {
  readonly read: JsonObject
  readonly decimals: number
  readonly dust: bigint
}

/** The values of `funds-leaving`, as that preset has read them. */
type Limits = Pick<ReturnType<Values["percent"]>, "shown" | "isReachedBy"> &
  Omit<ReturnType<typeof watchingWindow>, "windowMs"> & { readonly hasLongWindow: boolean }

const FALL = "highest.total.fall"
const HIGHEST = "highest.total.value"

/**
 * Generates the monitor of `funds-leaving` for a vault's total assets, or none if the address is no vault. A vault that
 * lends out its deposits can lose them without any of its balances falling.
 *
 * A loss of cash is left to the monitor of that token, so that it is reported once. If a vault of 1,000 pays out 600 in
 * cash, only that monitor pages. If it also loses 200 that it had lent, both do.
 */
export const totalAssetsMonitors = (vault: Inspected, limits: Limits, cash: Cash | undefined): ReadonlyArray<Draft> => {
  const { address, facts } = vault
  if (facts.pooled?.getter !== "totalAssets") return []
  const { shown, isReachedBy, within, maxReads, draftOf, hasLongWindow } = limits
  const asset = facts.asset ?? { symbol: null, decimals: null }
  const decimals = cash?.decimals ?? asset.decimals ?? 0
  const unit = cash?.read["unit"] ?? (asset.decimals === null ? "units" : unitOf(asset))
  const least = cash?.dust ?? dustOf({ ...asset, address, totalSupply: null })
  const dust = `units('${formatAmount(least, decimals)}', ${decimals})`
  const readsCash = cash !== undefined && maxReads > 1
  const hasTrusted = readsCash && "trusted" in cash.read

  const hasFallen = [
    `${FALL} > ${dust} && ${isReachedBy(FALL, HIGHEST)}`,
    ...(hasLongWindow ? [`peaks.total.exists(p, p.fall > ${dust} && ${passesBy(FALL)(isCritical)})`] : []),
  ].join(" || ")
  const loss = `previous.reads.total - reads.total${hasTrusted ? " - trusted.cash" : ""}`
  const isLossOfCash = [
    "has(highest.cash)",
    isReachedBy("highest.cash.fall", HIGHEST),
    `!(${isReachedBy(`(${FALL} - highest.cash.fall)`, HIGHEST)})`,
  ].join(" && ")
  const { selector, ...shared } = draftOf({
    total: { address, function: "function totalAssets() view returns (uint256)", decimals, unit },
    // A read with trusted receivers cannot be optional.
    ...(readsCash && { cash: { ...cash.read, ...(!hasTrusted && { optional: true }) } }),
  })
  const step = { loss, before: "previous.reads.total", after: "reads.total", highest: HIGHEST, dust }
  return [
    {
      variant: "assets",
      title: `Assets are leaving ${labelOf(vault)}`,
      ...shared,
      selector: { ...selector, ...(hasLongWindow && { long_window: LONG_WINDOW.text }) },
      // The tokens of a vault do not change when its total falls, so that is no reason to inspect it again.
      upkeep: { covers: ["its total assets"], reveals: undefined },
      predicate: [
        `has(highest.total) && (!has(previous.reads.total) || ${loss} > 0)`,
        `(${hasFallen})`,
        ...(readsCash ? [`!(${isLossOfCash})`] : []),
      ].join("\n&& "),
      gate: {
        type: "edge",
        resolves: `has(highest.total) && !(${hasFallen})`,
        repeatWhen: `has(previous.reads.total) && ${isNews(step, isReachedBy)}`,
        incident: address,
      },
      comments: {
        selector: "The total includes what the vault has lent out, which none of its balances shows.",
        predicate: `A fall of ${shown} ${within}${hasLongWindow ? ", or of half within a day" : ""}.${readsCash ? " A loss of cash is left to the monitor of that token." : ""}`,
        gate: `${GATE_COMMENT} ${INCIDENT_COMMENT}`,
      },
    },
  ]
}
