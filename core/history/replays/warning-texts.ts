/* What the runtime and the command `dead-letters` say when a discard can leave a ledger wrong. */
import { counted } from "../../base/format.ts"
import { firstFew, shellWord } from "../../base/text.ts"
import type { DeadLetterRow } from "../../storage/dead-letter.ts"

/** A retraction that has not reached its sink. */
export type UnsentRetraction = Pick<DeadLetterRow, "network" | "sink" | "matchId">

const MAX_MATCHES_SHOWN = 20

const offerCommand = ({ network, sink }: UnsentRetraction): string =>
  `\`blockwatcher dead-letters offer-retractions --network ${shellWord(network)} --sink ${shellWord(sink)}\``

/** The warning of a dead retraction whose match is not back on the chain. */
export const deadRetractionWarning = (retraction: UnsentRetraction): string =>
  "if this retraction is discarded, the receiver may keep a match that the chain has dropped, such as a credited " +
  `deposit; send it again with ${offerCommand(retraction)}`

/** The warnings for retractions that were discarded, one for each network and sink. */
export const discardWarnings = (retractions: ReadonlyArray<UnsentRetraction>): ReadonlyArray<string> =>
  Array.from(Map.groupBy(retractions, ({ network, sink }) => `${network} ${sink}`).values(), (ofSink) => {
    const first = ofSink[0]!
    const matches = ofSink.map(({ matchId }) => matchId)
    return (
      `${counted(ofSink.length, "retraction was", "retractions were")} discarded, so the receiver of sink ${first.sink} ` +
      `may keep what the chain of network ${first.network} has dropped, and an orphaned deposit stays credited; undo ` +
      `these matches there yourself: ${firstFew(matches, MAX_MATCHES_SHOWN)}; \`blockwatcher reconcile\` finds orphaned ` +
      `credits, and ${offerCommand(first)} sends dead retractions again instead of discarding them`
    )
  })
