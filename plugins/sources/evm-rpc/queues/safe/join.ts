/* Joins the looks at a Safe's two lists by the hashes that were computed from their proposals. */
import type { Look } from "./look.ts"

/** Adds the last look at the other list to a new look. The newer one says who the owners are, and a signature in either counts. */
export const joinLooks = (newer: Look, older: Look | undefined): Look => {
  if (older === undefined) return newer
  const proposals = new Map(newer.proposals)
  for (const [hash, proposal] of older.proposals) {
    const same = proposals.get(hash)
    const signers = new Set([...(same?.signers ?? []), ...proposal.signers]).intersection(newer.owners)
    proposals.set(hash, { ...(same ?? proposal), signers: [...signers].toSorted() })
  }
  return { ...newer, proposals, lack: newer.lack ?? older.lack }
}
