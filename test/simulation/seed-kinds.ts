/* What a large seed has follows from its number. */

/** Two out of this many seeds use several nodes; the others use one. */
const SHARE = 6

export const hasProviders = (seed: number): boolean => seed % SHARE >= SHARE - 2

/** One seed of three has state, native transfers, lists and gates over time. A quarter of those has several nodes. */
export const hasRules = (seed: number): boolean => [2, 3, 9, 11].includes(seed % 12)

/** Routes and silences can be added to the seeds with one node and no rules. */
export const allowsRouting = (seed: number): boolean => !hasProviders(seed) && !hasRules(seed)
