/* The expressions by which `funds-leaving` judges a balance, on every chain that can compare one with a window of time. */

/** The smallest fall that is reported, and the smallest that is critical, in percent. */
export const LEVELS = { warning: 20, critical: 50 }

export const LONG_WINDOW = { text: "24h", ms: 86_400_000 }

/** Writes the condition that a fall from a value is large enough. Both arguments are expressions. */
export type Limit = (fall: string, from: string) => string

export const share =
  (percent: number): Limit =>
  (fall, from) =>
    `${fall} * 100 >= ${from} * ${percent}`

export const isCritical = share(LEVELS.critical)

/** Writes the expression for what the peak `p` had lost before the window. */
export const earlierThan = (fall: string): string => `(p.fall - ${fall})`

/**
 * Writes the condition that the window's fall takes the peak `p` past a limit. A limit that it had passed before has
 * been reported.
 */
export const passesBy =
  (fall: string) =>
  (limit: Limit): string =>
    `${limit("p.fall", "p.value")} && !(${limit(earlierThan(fall), "p.value")})`

/** Expressions for the last loss of a balance, its values before and after that, its highest, and what is only dust. */
type Step = Readonly<Record<"loss" | "before" | "after" | "highest" | "dust", string>>

/**
 * Writes the condition that a further loss is worth an update: it is more than dust, and reaches the limit by itself,
 * takes half, or leaves only a quarter.
 */
export const isNews = ({ loss, before, after, highest, dust }: Step, limit: Limit): string =>
  `${loss} > ${dust} && (${limit(loss, highest)} || (${loss}) * 2 >= ${before} || ${after} * 4 <= ${highest} && ${before} * 4 > ${highest})`
