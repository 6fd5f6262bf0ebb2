import type { Tone } from "../../ui/badge.tsx"

const RANKS: Readonly<Record<Tone, number>> = { bad: 0, warning: 1, neutral: 2, good: 2 }

/** Sorts the resources in trouble to the front. The others keep their order, so that they do not move about. */
export const troubledFirst = <A>(all: ReadonlyArray<A>, stateOf: (one: A) => { readonly tone: Tone }): Array<A> =>
  all.toSorted((a, b) => RANKS[stateOf(a).tone] - RANKS[stateOf(b).tone])
