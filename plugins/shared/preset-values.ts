import { Schema } from "effect"
import {
  counted,
  type MonitorDraft,
  type PresetParameter,
  type PresetValues,
  type Problem,
} from "../../core/plugin/index.ts"
import { durationMs, formatAmount, ListReference, oneLine } from "../../core/plugin/index.ts"

const NUMBER = /^(\d*|[1-9]\d{0,2}(?:,\d{3})+|\d+(?:_\d+)+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i

/** Decimal text times 10^`decimals`, or why that is no exact integer. */
const scaled = (text: string, decimals: number): bigint | string => {
  const [, whole = "", fraction = "", exponent = "0"] = NUMBER.exec(text) ?? []
  const digits = whole.replaceAll(/[,_]/g, "") + fraction
  if (digits === "") {
    if (text.startsWith("-")) return "is negative"
    return /^[\d.,]+$/.test(text) && text.includes(",")
      ? "is ambiguous; a comma separates thousands, and a point the decimals, as in 250,000.5"
      : "is not a number such as 250,000, 1.5 or 1e6"
  }
  const shift = decimals + Number(exponent) - fraction.length
  const power = 10n ** BigInt(Math.abs(shift))
  if (shift < 0 && BigInt(digits) % power !== 0n)
    return `has more than the ${counted(decimals, "decimal that is", "decimals that are")} possible here`
  const value = shift < 0 ? BigInt(digits) / power : BigInt(digits) * power
  return value < 2n ** 256n ? value : "is larger than any amount can be"
}

export interface Amount {
  /** The amount, in the smallest unit. */
  readonly value: bigint
  /** The amount as people read it: `250,000`. */
  readonly shown: string
  /** The amount as a predicate writes it: `units('250000', 6)`. */
  readonly expression: string
}

const PERCENT_DECIMALS = 4
const WHOLE = 100n * 10n ** BigInt(PERCENT_DECIMALS)

export interface Percent {
  /** The share as people read it: `20 %`. */
  readonly shown: string
  readonly millionths: bigint
  /** For a predicate: whether one expression is at least this share of another. */
  readonly isReachedBy: (change: string, base: string) => string
  readonly isExceededBy: Percent["isReachedBy"]
}

type Range = NonNullable<PresetParameter["range"]>

/** What `tolerance` accepts. */
export const TOLERANCES: Range = [0, 99.9999]

/** What `duration` accepts. */
export const upToDays = (days: number): Range => [1000, days * 86_400_000]

/** What `percent` accepts. Only a value that can rise moves by more than the whole. */
const percentsOf = (what: Move): Range => [0.0001, what === "fall" ? 100 : 1000]

type Move = "fall" | "rise" | "change"

/** The parameters of a preset that watches for a value to move by a share within a window of time. */
export const windowParameters = (what: Move, percent: string): ReadonlyArray<PresetParameter> => [
  {
    name: "percent",
    description: `the smallest ${what} to report, in percent`,
    type: "number",
    default: percent,
    range: percentsOf(what),
  },
  {
    name: "window",
    description: "the period over which the change is measured",
    type: "duration",
    default: "1h",
    range: upToDays(7),
  },
]

/**
 * The parameters of a preset that watches a value over a window, and whose monitors have two levels unless `percent` is
 * given.
 * @param usual what holds without `percent`
 */
export const levelParameters = (what: Move, formerDefault: string, usual: string): ReadonlyArray<PresetParameter> => [
  {
    name: "percent",
    description: `the smallest ${what} that is critical, in percent; by default, ${usual}`,
    type: "number",
    formerDefault,
    range: percentsOf(what),
  },
  ...windowParameters(what, formerDefault).slice(1),
]

/** Reads the values of a preset. A wrong one adds to `problems` and gives a stand-in, so that all are reported at once. */
export class Values {
  readonly problems: Array<Problem> = []
  readonly #values: PresetValues

  constructor(values: PresetValues) {
    this.#values = values
  }

  text(name: string): string | undefined {
    return this.#values[name]
  }

  refuse(name: string, fault: string): void {
    this.problems.push({ path: name, message: `'${oneLine(this.#values[name] ?? "", 60)}' ${fault}` })
  }

  /** Reads a parameter as an amount with so many decimals. It is zero if it is not given. */
  amount(name: string, decimals: number): Amount {
    const read = scaled(this.#values[name] ?? "0", decimals)
    if (typeof read === "string") this.refuse(name, read)
    const value = typeof read === "string" ? 1n : read
    const shown = formatAmount(value, decimals)
    return { value, shown, expression: `units('${shown.replaceAll(",", "")}', ${decimals})` }
  }

  /** A share above 0 and up to `most` percent. */
  percent(name: string, most: number, otherwise?: string): Percent {
    const fits = (part: bigint) => part > 0n && part * 100n <= BigInt(most) * WHOLE
    return this.#share(name, fits, `is not above 0 and at most ${most}`, otherwise)
  }

  /** A share to ignore, from 0 to below 100 percent. */
  tolerance(name: string, otherwise?: string): Percent {
    return this.#share(name, (part) => part < WHOLE, "is not below 100", otherwise)
  }

  #share(name: string, fits: (part: bigint) => boolean, fault: string, otherwise?: string): Percent {
    const read = scaled((this.#values[name] ?? otherwise!).replace(/\s*%$/, ""), PERCENT_DECIMALS)
    let part = typeof read === "string" ? 1n : read
    let whole = WHOLE
    if (typeof read === "string") this.refuse(name, read)
    else if (!fits(part)) this.refuse(name, fault)
    const shown = `${formatAmount(part, PERCENT_DECIMALS)} %`
    const millionths = part
    while (whole > 100n && part % 10n === 0n) [part, whole] = [part / 10n, whole / 10n]
    const compare = (operator: string) => (change: string, base: string) =>
      `(${change}) * ${whole} ${operator} ${base} * ${part}`
    return { shown, millionths, isReachedBy: compare(">="), isExceededBy: compare(">") }
  }

  /** The id of a list, if it is given. */
  list(name: string): string | undefined {
    const list = this.#values[name]
    if (list !== undefined && !Schema.is(ListReference)({ list })) this.refuse(name, "is not the id of a list")
    return list
  }

  count(name: string, most: number): number {
    const count = scaled(this.#values[name]!, 0)
    if (typeof count === "bigint" && count >= 1 && count <= most) return Number(count)
    this.refuse(name, `is not a whole number from 1 to ${most}`)
    return 1
  }

  /** Reads a parameter as a duration, and returns it as selectors write it and in ms. */
  duration(name: string, mostDays = 365): { readonly text: string; readonly ms: number } {
    const text = this.#values[name]!.replace(" ", "").replace(/min$/, "m")
    const ms = text.endsWith("ms") ? Number.NaN : durationMs(text)
    if (ms > 0 && ms <= mostDays * 86_400_000) return { text, ms }
    this.refuse(name, `is not a time such as 90s, 15m, 25h or 7d, of at most ${mostDays} days`)
    return { text: "1s", ms: 1000 }
  }
}

/** The result of a preset's `generate`: the drafts, or every problem that reading the values found. */
export const draftsFrom = (
  written: PresetValues,
  generate: (values: Values) => ReadonlyArray<MonitorDraft>,
): ReadonlyArray<MonitorDraft> | { readonly problems: ReadonlyArray<Problem> } => {
  const values = new Values(written)
  const drafts = generate(values)
  return values.problems.length > 0 ? { problems: values.problems } : drafts
}

/**
 * The comment in a seed file that explains the incident of a loss. Its alert runs out with the window, while the funds
 * are still gone.
 */
export const INCIDENT_COMMENT =
  "At a pager, the losses of this address in one block are one incident, which stays open until a person acknowledges its matches in blockwatcher."

/** The parameter of `funds-leaving` that leaves tokens out. It wins over `tokens`, which a whole watch may share. */
export const EXCLUDE: PresetParameter = {
  name: "exclude",
  description: "tokens to ignore, separated by commas",
  type: "address",
  many: true,
}
