/*
 * Judges the surplus of a comparison: the ledger's entries (credits) that were not paired with a payment on the chain.
 * Such an entry repeats a payment that has an entry already, or has no payment at all. It may still be right, as when its
 * monitor was edited after the deposit. An entry's `facts` describe the match for which it was made, if that is known.
 *
 * 1. Leave out the entries of other blocks, networks and chains.
 * 2. Judge what the stored matches explain: a retraction on its way, or a repeat.
 * 3. Ask the nodes about the other entries' blocks and payments, all at once.
 * 4. Judge those by the answers, with the rules of `judge.ts`.
 *
 * For example, a reorg has replaced blocks 50 and 51, and the ledger has a credit from each. The retraction of the first
 * was queued a minute ago, so it is in flight, and no node is asked. Nothing is on its way for the second. The nodes say
 * that its transaction is in no block, so it is orphaned.
 */
import { Effect } from "effect"
import { isWithin } from "./chain.ts"
import type { AsideRecord, Stored } from "./deliveries.ts"
import { type Equals, makeEqualsOf } from "./equal-entries.ts"
import type { Evidence } from "./evidence.ts"
import { type BlockFate, type Question, readFates } from "./fates.ts"
import { disproved, doubled, judgeFlight, judgeRepeat, judgeUnmatched } from "./judge.ts"
import type { Entry } from "./ledger.ts"
import { contentOf, idsOf, indexBy, normal, type Pairing } from "./pairing.ts"
import { type Judged, RIGHT, unchecked, type Verdict } from "./verdict.ts"

type Leftover = Pairing["surplus"][number]

/** Whether an entry is from the network that is compared. It is `maybe` if its network is gone, and its chain unknown. */
type Belonging = "yes" | "no" | "maybe"

/** Returns the function that tells whether an entry belongs to this comparison. An action holds the matches of all networks. */
const makeBelongingOf = ({ setting, chain, applied, entryOf }: Evidence) => {
  const pairedNetworks = new Set(entryOf.values().map(({ facts }) => facts?.network))
  // The ids under which this network's chain is known.
  const chainIds = new Set([setting.chain])
  for (const match of chain.found) chainIds.add(match.chain)
  for (const { facts } of applied?.entries ?? []) if (facts?.network === setting.network) chainIds.add(facts.chain)
  chainIds.delete(null)

  return ({ facts }: Entry): Belonging => {
    if (facts === undefined) return "yes"
    if (setting.gated.includes(facts.monitor)) return "no"
    if (setting.networks.has(facts.network)) return facts.network === setting.network ? "yes" : "no"
    // Its network no longer feeds the action, so it may be this network under an earlier id.
    if (facts.chain !== null && chainIds.size > 0) return chainIds.has(facts.chain) ? "yes" : "no"
    const looksLikeThisNetwork = pairedNetworks.has(facts.network) || setting.monitors.includes(facts.monitor)
    return looksLikeThisNetwork ? "yes" : "maybe"
  }
}

/** Whether no paired entry has the hash of its payment's block, which suggests that the column holds something else. */
const hasForeignHashes = ({ entryOf }: Evidence): boolean => {
  const comparable = [...entryOf].filter(([payment, entry]) => entry.hash !== null && entry.block === payment.block)
  if (comparable.length === 0) return false
  return comparable.every(([payment, entry]) => normal(payment.hash) !== normal(entry.hash))
}

/** Returns the function that tells why an entry may be right although its block is not on this chain, or null. */
const makeDoubtOf = (evidence: Evidence, belongingOf: (entry: Entry) => Belonging) => {
  const { setting, chain, payments, entryOf } = evidence
  const isHashColumnWrong = hasForeignHashes(evidence)
  // A payment without a payment's id gets a new id when it is mined again, so only its address and amount are left to compare.
  const unbooked = payments.filter(
    (payment) => !entryOf.has(payment) && !setting.withPayments.has(payment.matches[0]!.monitor),
  )
  const unbookedByContent = indexBy(unbooked, ({ transfer }) => [transfer && contentOf(transfer)])

  return (entry: Entry): string | null => {
    if (belongingOf(entry) !== "yes") return `the former network "${entry.facts!.network}" may have read another chain`
    if (entry.facts !== undefined) return chain.doubt
    if (isHashColumnWrong) return "no other row has its block's hash either; check the column hash"
    const [equalPayment] = unbookedByContent.get(contentOf(entry)) ?? []
    return equalPayment === undefined ? chain.doubt : `it may have been mined again in block ${equalPayment.block}`
  }
}

/** What is known of an entry before the nodes are asked. */
interface Finding {
  readonly entry: Entry
  /** The retracted matches that have its id, or that of its payment. */
  readonly retracted: ReadonlyArray<Stored>
  readonly equals: Equals
  /** Its verdict, if the stored matches give one. */
  readonly verdict: Verdict | null
  /** What to ask the nodes, or null if the verdict is final. */
  readonly question: Question | null
}

/** The verdict that needs no node: that a retraction is on its way, or that the entry repeats another. */
const judgeByRecords = (
  { entry, repeated }: Leftover,
  retracted: ReadonlyArray<Stored>,
  { entryOf, asOf }: Evidence,
): Verdict | null => {
  if (repeated === undefined) return judgeFlight(retracted, asOf)
  const original = entryOf.get(repeated)!
  // A retraction on its way does not explain why one id is booked twice.
  if (original.id === entry.id) return judgeRepeat(entry, original)
  return judgeFlight(retracted, asOf) ?? judgeRepeat(entry, original)
}

const examine = (leftover: Leftover, equals: Equals, evidence: Evidence): Finding => {
  const { entry } = leftover
  const ids = entry.facts === undefined ? [entry.id] : idsOf(entry.facts)
  const retracted = ids.flatMap((id) => evidence.stored.get(id) ?? []).filter((match) => match.retracted)
  const verdict = judgeByRecords(leftover, retracted, evidence)

  // A repeat of an equal event may be a log that a node has repeated, which its receipt would disprove.
  const mayBeRepeatedLog = verdict?.kind === "doubled" && equals.equalBefore > 0
  if (verdict !== null && !mayBeRepeatedLog) return { entry, retracted, equals, verdict, question: null }

  // The block of its match comes first, so that a wrong column cannot make it an orphan.
  const { block, hash } = entry.facts?.hash ? entry.facts : entry
  const question = { block, hash, credit: entry.facts, equalBefore: equals.equalBefore }
  return { entry, retracted, equals, verdict, question }
}

/** Returns the function that finds the record of an entry whose payment an operator has sent after it was set aside. */
const makeSentOf = ({ setAside }: Evidence) => {
  const sent = setAside.values().flatMap((records) => records.filter(({ state }) => state === "SENT"))
  const byId = indexBy(sent, ({ paymentId, match }) => [paymentId, match])
  return ({ id, facts }: Entry): AsideRecord | undefined => byId.get(facts?.paymentId ?? id)?.[0]
}

/** Judges a row whose payment was sent, and whose match is pruned. Only its record is left to compare. */
const judgeByRecord = (entry: Entry, { recipient }: AsideRecord): Judged => {
  if (recipient === null || normal(entry.address ?? recipient) === normal(recipient))
    return { entry, verdict: RIGHT, wasSent: true }
  return { entry, verdict: { kind: "wrong", cause: "wrong", detail: `the chain has address ${recipient}` } }
}

/** Judges the first entry of a payment that the backtest has not found. */
const judgeByFate = (
  { entry, retracted, equals }: Finding,
  fate: BlockFate,
  doubt: string | null,
  { appliedById }: Evidence,
): Judged => {
  const { inOtherBlock, ofOtherMonitor } = equals
  const applied = appliedById.get(entry.id)?.[0]?.match
  const verdict = judgeUnmatched({ entry, fate, retracted, applied, doubt, inOtherBlock })
  if (verdict.kind === "right" && ofOtherMonitor !== undefined) {
    const advice = "unless one of them is a debit, it is credited twice, so reverse one by hand"
    return { entry, verdict: unchecked(`${ofOtherMonitor.id} reports the same transfer; ${advice}`) }
  }
  const isPaid = fate.credit?.verdict === "PAID" && verdict.kind !== "doubled"
  return { entry, verdict, isPaid }
}

/** Whether an entry's block stands, or its transaction was mined again and nothing denies its payment. */
const isOnChain = ({ stands, credit }: BlockFate): boolean =>
  stands === true || credit?.verdict === "PAID" || credit?.verdict === "UNCHECKED"

export const judgeSurplus = Effect.fnUntraced(function* (evidence: Evidence) {
  const { setting, range, booked, entryOf, surplus } = evidence
  const judged: Array<Judged> = []
  if (surplus.length === 0) return judged
  const belongingOf = makeBelongingOf(evidence)
  const doubtOf = makeDoubtOf(evidence, belongingOf)
  const sentOf = makeSentOf(evidence)
  // Among equal events, the entries that a payment explains count first.
  const equalsOf = makeEqualsOf([...entryOf.values(), ...surplus.map(({ entry }) => entry)])

  const isCompared = ({ entry, repeated }: Leftover): boolean => {
    if (repeated !== undefined) return isWithin(range, repeated.block) || isWithin(booked, entry.block)
    const mayBeInRange = entry.block === null || isWithin(booked, entry.block)
    return mayBeInRange && belongingOf(entry) !== "no"
  }
  const findings = surplus.filter(isCompared).map((leftover) => examine(leftover, equalsOf(leftover.entry), evidence))
  const questions = findings.map(({ question }) => question).filter((question) => question !== null)
  const fateOf = yield* readFates(setting, questions)

  const earlierEntries = new Map<string, Entry>()
  for (const finding of findings) {
    const { entry, verdict, question } = finding
    if (question === null) {
      judged.push({ entry, verdict: verdict! })
      continue
    }
    const fate = fateOf(question)
    if (verdict !== null) {
      const { credit } = fate
      judged.push({ entry, verdict: credit?.verdict === "DISPROVED" ? disproved(credit.reason!) : verdict })
      continue
    }
    const paymentId = entry.facts?.paymentId ?? entry.id
    const earlier = earlierEntries.get(paymentId)
    if (earlier !== undefined && entry.formerName === undefined) {
      judged.push({ entry, verdict: doubled(earlier.id) })
      continue
    }
    // A name that no action has now may have been another action's, so its entry counts only if it has left the chain.
    if (earlier !== undefined && isOnChain(fate)) continue
    earlierEntries.set(paymentId, entry)
    const sent = sentOf(entry)
    if (sent !== undefined && entry.facts === undefined && fate.stands !== false)
      judged.push(judgeByRecord(entry, sent))
    else judged.push({ ...judgeByFate(finding, fate, doubtOf(entry), evidence), wasSent: sent !== undefined })
  }
  return judged
})
