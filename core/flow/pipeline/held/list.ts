/* Words the list of the critical matches that a silence has held back. */
import { Effect } from "effect"
import { counted } from "../../../base/format.ts"
import { firstFew } from "../../../base/text.ts"
import type { Severity } from "../../../model/message.ts"
import type { Notice } from "../../../model/notice.ts"
import type { Match } from "../../../model/sink-event.ts"
import type { HeldMatch } from "../../../storage/operations/held-matches.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"

/** How many monitors a list names, and how many matches it shows. */
const SHOWN = 10

/** Chooses the matches to show: the newest of each monitor before the second newest of any, so that a flood hides no other. */
const shownOf = (byMonitor: Iterable<ReadonlyArray<HeldMatch>>): ReadonlyArray<HeldMatch> =>
  [...byMonitor]
    .flatMap((matches) =>
      matches
        .slice(-SHOWN)
        .toReversed()
        .map((match, rank) => ({ match, rank })),
    )
    .toSorted((a, b) => a.rank - b.rank)
    .slice(0, SHOWN)
    .map(({ match }) => match)
    .toSorted((a, b) => a.pk - b.pk)

const fieldsOf = Effect.fnUntraced(function* ({ id, monitor, cursor: { primary }, pk, revision }: HeldMatch) {
  const { network, storage, messages } = yield* OwnedNetwork
  const payloads = yield* storage.payloads(network, primary, primary, [monitor])
  const match = payloads.map((payload): Match => JSON.parse(payload)).find((stored) => stored.id === id)
  if (match === undefined) return []
  const { title, text } = yield* messages.of([match], { provenance: { pk, revision } })
  return [{ name: title, value: text }]
})

/**
 * Builds the notice that lists the matches that a silence has held back.
 * @param severity `critical` if the list is to page
 */
export const listOf = Effect.fnUntraced(function* (matches: ReadonlyArray<HeldMatch>, severity: Severity) {
  const { network } = yield* OwnedNetwork
  const byMonitor = Map.groupBy(
    matches.toSorted((a, b) => a.pk - b.pk),
    ({ monitor }) => monitor,
  )
  const monitors = firstFew([...byMonitor.keys()], SHOWN, (id) => `${byMonitor.get(id)!.length} of ${id}`)
  return {
    title: `A silence held back ${counted(matches.length, "critical match", "critical matches")} on ${network}`,
    text: `Check that these were expected, and acknowledge them in the console: ${monitors}.`,
    severity,
    fields: (yield* Effect.forEach(shownOf(byMonitor.values()), fieldsOf)).flat(),
  } satisfies Notice
})
