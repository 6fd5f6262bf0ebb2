import { Effect } from "effect"
import type { HeldMatch } from "../../../storage/operations/held-matches.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"

/** Held matches per read, which keeps it to a few ms. */
const PAGE = 256

/**
 * Reads the matches that silences have kept from a sink, or only those of one alert. Those of an alert are in order.
 * A match is `superseded` if a newer one took its place when a silence ended. It is `held` again once that is retracted.
 */
export const readHeld = Effect.fnUntraced(function* (sink: string, alert?: string) {
  const { network, storage } = yield* OwnedNetwork
  const held: Array<HeldMatch> = []
  const superseded: Array<HeldMatch> = []
  let after: HeldMatch | undefined
  while (true) {
    const page = yield* storage.heldMatches(network, sink, { subject: alert, after, limit: PAGE })
    const pks = new Set(page.flatMap(({ successor }) => successor ?? []))
    const successors = pks.size === 0 ? [] : yield* storage.attentionOf([...pks])
    const retracted = new Set(successors.flatMap(({ pk, isRetracted }) => (isRetracted ? [pk] : [])))
    for (const match of page) {
      if (match.successor === null || retracted.has(match.successor)) held.push(match)
      else superseded.push(match)
    }
    if (page.length < PAGE) return { held, superseded }
    after = page.at(-1)
    yield* Effect.yieldNow
  }
})
