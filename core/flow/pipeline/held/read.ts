import { Effect } from "effect"
import type { HeldMatch } from "../../../storage/operations/held-matches.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"

/** Held matches per read, which keeps it to a few ms. */
const PAGE = 256

/** Reads the matches that silences have kept from a sink, or only those of one alert. Those of an alert are in order. */
export const readHeld = Effect.fnUntraced(function* (sink: string, alert?: string) {
  const { network, storage } = yield* OwnedNetwork
  const held: Array<HeldMatch> = []
  while (true) {
    const page = yield* storage.heldMatches(network, sink, { subject: alert, after: held.at(-1), limit: PAGE })
    held.push(...page)
    if (page.length < PAGE) return held
    yield* Effect.yieldNow
  }
})
