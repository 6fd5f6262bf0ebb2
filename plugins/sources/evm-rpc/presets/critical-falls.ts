import type { JsonObject } from "../../../../core/plugin/index.ts"
import { earlierThan, isCritical as half, passesBy, share } from "../../../shared/fall-levels.ts"
import type { Worth } from "../inspection/holdings/worth.ts"
import type { Pooled } from "../inspection/recognise.ts"

/* Which falls of a balance are critical. Whatever cannot be read counts against the address, so it never quietens one. */

/** The coin or a token of an address. */
export interface Holding {
  readonly variant: string
  readonly read: JsonObject
  readonly decimals: number
  readonly worth: Worth | null
}

export interface Levels {
  /** The optional reads that the expressions need. */
  readonly reads: JsonObject
  /** Whether a slow drain has reached a limit within the window; null without a long window. */
  readonly isDrained: string | null
  readonly criticalWhen: string
  /** The comment that explains the levels in the seed file. */
  readonly comment: string
}

export interface Scope {
  /** The amount that is only dust, as an expression. */
  readonly dust: string
  readonly hasLongWindow: boolean
  /** How many more reads the window has capacity for. */
  readonly capacity: number
}

const FALL = "highest.balance.fall"
const HIGHEST = "highest.balance.value"

const EARLIER = earlierThan(FALL)
const passes = passesBy(FALL)

const anyPeak = ({ dust }: Scope, test: string): string => `peaks.balance.exists(p, p.fall > ${dust} && ${test})`

/**
 * The most that a holding may be worth, in cents, to count as a trifle. It must also be at most a hundredth of the
 * address's other holdings.
 */
const MOST_TRIFLE = 200_000_00n

const MAX_OTHERS = 6

/** `value * times / per`, without the zeros that both have. */
const scaled = (value: string, times: bigint, per: bigint): string => {
  while (times % 10n === 0n && per % 10n === 0n) [times, per] = [times / 10n, per / 10n]
  return `${value} * ${times} / ${per}`
}

const unitOf = ({ decimals }: Holding): bigint => 10n ** BigInt(decimals)

/**
 * Writes the conditions for a critical loss of a holding. A fall of half is critical, unless the holding is a trifle
 * beside the least that the others were in the window.
 */
export const holdingLevels = (own: Holding, all: ReadonlyArray<Holding>, scope: Scope): Levels => {
  const valued = own.worth === null ? [] : all.filter((one) => one !== own && one.worth !== null)
  const others = valued.slice(0, Math.min(MAX_OTHERS, scope.capacity))
  const nameOf = ({ variant }: Holding) => `other_${variant}`
  const hundredths = others.map((other) => {
    const lowest = `lowest.${nameOf(other)}`
    const times = other.worth!.least * unitOf(own)
    const per = own.worth!.most * 100n * unitOf(other)
    return `(has(${lowest}) ? ${scaled(`${lowest}.value`, times, per)} : 0)`
  })
  const andMatters = (value: string) =>
    others.length === 0
      ? ""
      : ` && ${value} > min(${(MOST_TRIFLE * unitOf(own)) / own.worth!.most}, ${hundredths.join(" + ")})`
  const slowly = scope.hasLongWindow ? [anyPeak(scope, passes(half) + andMatters("p.value"))] : []
  return {
    reads: Object.fromEntries(
      others.map((other) => {
        const { decimals: _, unit: __, ...read } = other.read
        return [nameOf(other), { ...read, optional: true }]
      }),
    ),
    isDrained: scope.hasLongWindow ? anyPeak(scope, passes(half)) : null,
    criticalWhen: [half(FALL, HIGHEST) + andMatters(HIGHEST), ...slowly].join(" || "),
    comment: `A fall of 50 % is critical${others.length === 0 ? "" : ", unless this holding is a trifle beside the others that are read"}.`,
  }
}

/**
 * The conditions for a critical loss of a vault's or a market's cash, measured against its total assets. The total is
 * the lowest in the window, with what was withdrawn since. So a thief gains nothing by inflating it first.
 *
 * - Within the window: 20 % of the total, or 80 % of the cash if that was at least 2 % of the total.
 * - Within the long window: half of the total that is left, or 95 % of the cash if that was at least 10 % of the total.
 */
export const cashLevels = (address: string, { getter }: Pooled, { read }: Holding, scope: Scope): Levels => {
  const name = getter === "totalBorrows" ? "lent" : "total"
  const [least, whole] =
    name === "lent"
      ? ["(lowest.lent.value + reads.balance)", `(lowest.lent.value + ${HIGHEST})`]
      : ["lowest.total.value", `(lowest.total.value + min(highest.total.fall, ${FALL}))`]
  const isKnown = `has(lowest.${name})`
  const atOnce = `${share(20)(FALL, whole)} || ${share(80)(FALL, HIGHEST)} && ${share(2)(HIGHEST, whole)}`
  const ofTotal = `p.fall >= ${least} / 2 && ${EARLIER} < ${whole} / 2`
  const ofCash = `${passes(share(95))} && ${share(10)("p.value", whole)}`
  const isDrained = scope.hasLongWindow
    ? anyPeak(scope, `(${isKnown} ? ${ofTotal} || ${ofCash} : ${passes(half)})`)
    : null
  const { decimals = 18, unit } = read
  const total = { address, function: `function ${getter}() view returns (uint256)`, optional: true }
  return {
    reads: { [name]: { ...total, ...(unit !== undefined && { unit }), ...(unit !== "units" && { decimals }) } },
    isDrained,
    criticalWhen: [`!${isKnown}`, atOnce, ...(isDrained === null ? [] : [isDrained])].join(" || "),
    comment:
      "Critical for 20 % of the total assets, for 80 % of the cash unless that is a trifle of them, for a slow drain, and if the total cannot be read.",
  }
}
