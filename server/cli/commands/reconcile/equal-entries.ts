/* Tells which entries of a ledger report equal events of one transaction, where no payment's id tells them apart. */
import { areTwins, type MatchFacts } from "../../../../core/model/for-server.ts"
import type { Entry } from "./ledger.ts"

export interface Equals {
  /** How many equal events its own monitor has reported before it in its block. The transaction must have one more. */
  readonly equalBefore: number
  /** An entry that reports an equal event from another block. */
  readonly inOtherBlock?: Entry | undefined
  /** An earlier entry that reports an equal event of the same block through another monitor or network. */
  readonly ofOtherMonitor?: Entry | undefined
}

/** Is the same for the equal events that one monitor has reported in one block. */
const readingOf = ({ fingerprint, network, monitor, hash }: MatchFacts): string =>
  JSON.stringify([fingerprint, network, monitor, hash])

/** Returns the function that finds the equals of one of these entries. Their order says which ones count first. */
export const makeEqualsOf = (entries: ReadonlyArray<Entry>): ((entry: Entry) => Equals) => {
  const matchesByReading = new Map<string, Set<string>>()
  /** By fingerprint, the first entry of each reading with a payment's id, and the first without. They stand for the others. */
  const firsts = new Map<string, Map<string, Entry>>()
  const twinsOf = (facts: MatchFacts) =>
    [...(firsts.get(facts.fingerprint)?.values() ?? [])].filter((one) => areTwins(facts, one.facts!))
  const earlier = new Map<Entry, Equals>()
  for (const entry of entries) {
    const { facts } = entry
    if (facts === undefined) continue
    const reading = readingOf(facts)
    const matches = (matchesByReading.get(reading) ?? new Set()).add(facts.match)
    matchesByReading.set(reading, matches)
    earlier.set(entry, {
      equalBefore: facts.paymentId === null ? matches.size - 1 : 0,
      ofOtherMonitor: twinsOf(facts).find((one) => one.facts!.hash === facts.hash),
    })
    const known = firsts.get(facts.fingerprint) ?? new Map()
    const key = `${reading} ${facts.paymentId === null}`
    if (!known.has(key)) firsts.set(facts.fingerprint, known.set(key, entry))
  }
  return (entry) => {
    const { facts } = entry
    if (facts === undefined) return { equalBefore: 0 }
    return { ...earlier.get(entry)!, inOtherBlock: twinsOf(facts).find((one) => one.facts!.hash !== facts.hash) }
  }
}
