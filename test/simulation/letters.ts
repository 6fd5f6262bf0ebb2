import { Effect } from "effect"
import type { DeadLetter } from "../../core/index.ts"
import type { Life } from "./life.ts"
import { keyOf } from "./oracle.ts"
import { NETWORK } from "./setup.ts"
import type { Simulation } from "./simulation.ts"

/** Lists the dead letters and records them as known. */
export const listLetters = Effect.fnUntraced(function* (simulation: Simulation, { parts }: Life) {
  const letters: Array<DeadLetter> = []
  for (let after: string | null = null; ;) {
    const page: { readonly items: ReadonlyArray<{ readonly node: DeadLetter }>; readonly endCursor: string | null } & {
      readonly hasNextPage: boolean
    } = yield* parts!.letters.list({ network: NETWORK, first: 1000, after })
    letters.push(...page.items.map(({ node }) => node))
    if (!page.hasNextPage) break
    after = page.endCursor
  }
  for (const { sink, matchId } of letters) simulation.addLetter(sink, matchId)
  return letters
})

/** The oracle's key for a dead letter's hit. */
export const keyOfLetter = ({ monitor, payload }: DeadLetter): string | null => {
  if (payload === null) return null
  const { event } = JSON.parse(payload)
  return event.log === undefined ? null : keyOf(monitor, event.block.hash, event.log.index)
}
