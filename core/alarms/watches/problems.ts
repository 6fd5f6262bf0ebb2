import { type AddressProblem, type Derivation, emptyDerivation } from "../../model/watch.ts"
import type { WatchTarget } from "./targets.ts"

/* Problems are stored with the derivation, so that every server shows them, also after a restart. */

type Texts = { readonly [Code in AddressProblem["code"]]?: string | undefined }

/**
 * Builds an address's problems from their texts by code. A problem that the stored derivation already has keeps its
 * start.
 */
export const problemsWith = (
  derivation: Derivation | undefined,
  now: number,
  texts: Texts,
): ReadonlyArray<AddressProblem> =>
  (Object.keys(texts) as Array<keyof Texts>).flatMap((code) => {
    const since = derivation?.problems?.find((one) => one.code === code)?.since ?? now
    return texts[code] ? [{ code, text: texts[code], since }] : []
  })

export const hasProblem = (derivation: Derivation | undefined, code: AddressProblem["code"]): boolean =>
  derivation?.problems?.some((problem) => problem.code === code) ?? false

/** The last derivation with one more problem, which takes the place of a mere wait. */
export const withProblem = (
  target: WatchTarget,
  derivation: Derivation | undefined,
  problem: AddressProblem,
): Derivation => ({
  ...(derivation ?? emptyDerivation(target)),
  problems: [problem, ...(derivation?.problems ?? []).filter(({ code }) => code !== "address_waiting")],
})
