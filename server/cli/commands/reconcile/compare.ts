/* Compares one reading of a ledger with one of the chain. Only differences cost further requests. */
import { Effect } from "effect"
import type { MatchFacts } from "../../../../core/model/match-facts.ts"
import { type Found, isWithin } from "./chain.ts"
import { readProgress, readStored, type Stored } from "./deliveries.ts"
import { makeEqualsOf } from "./equal-entries.ts"
import { type Question, readFates } from "./fates.ts"
import {
  disproved,
  doubled,
  isNoPayment,
  judgeColumns,
  judgeFlight,
  judgeMissing,
  judgeRepeat,
  judgeSides,
  judgeUnmatched,
  paysNothing,
} from "./judge.ts"
import type { Entry, Snapshot } from "./ledger.ts"
import { contentOf, idsOf, indexBy, normal, pair, type Pairing, type Payment, paymentsOf } from "./pairing.ts"
import type { Blocks } from "./report.ts"
import { isId } from "./rows/values.ts"
import type { Setting } from "./setting.ts"
import { IN_FLIGHT, type Judged, unchecked, undecided, type Verdict } from "./verdict.ts"

/** What was read of the chain. */
export interface ChainReading {
  /** The matches of the range, and any that were found beside it. */
  readonly found: ReadonlyArray<Found>
  /** Why the network could not find a match, by its id. */
  readonly hidden: ReadonlyMap<string, "omitted" | "unlisted">
  /** Why a payment may have been mined again in a block that was not read. */
  readonly doubt: string | null
}

export interface Sides {
  readonly chain: ChainReading
  readonly rows: Snapshot | null
  readonly applied: Snapshot | null
  /** The blocks whose payments are judged. */
  readonly range: Blocks
  /** The blocks whose entries are judged. */
  readonly booked: Blocks
}

interface Evidence extends Sides, Pairing, Effect.Success<ReturnType<typeof readProgress>> {
  readonly setting: Setting
  readonly payments: ReadonlyArray<Payment>
  readonly asOf: number
  /** The stored matches of the blocks that differ, and the applied ones, by their ids and those of their payments. */
  readonly stored: ReadonlyMap<string | null, ReadonlyArray<Stored>>
  readonly appliedById: ReadonlyMap<string | null, ReadonlyArray<MatchFacts>>
}

/** Gives a row the match that it was made for. */
const withFacts = (entry: Entry, known: ReadonlyArray<MatchFacts>): Entry => {
  const [facts] = known
  return entry.facts !== undefined || facts === undefined ? entry : { ...entry, facts }
}

/** The block of an entry. That of its match comes first, so that a wrong column cannot make it an orphan. */
const creditedBlockOf = (entry: Entry) => (entry.facts?.hash ? entry.facts : entry)

/** Returns the function that tells whether an entry belongs to this comparison. An action holds the matches of all networks. */
const makeScope = ({ setting, chain, applied, entryOf }: Evidence) => {
  const paired = new Set(entryOf.values().map(({ facts }) => facts?.network))
  const own = (applied?.entries ?? []).flatMap(({ facts }) => (facts?.network === setting.network ? [facts] : []))
  const chains = new Set([setting, ...chain.found, ...own].flatMap((one) => one.chain ?? []))
  return ({ facts }: Entry): "yes" | "no" | "maybe" => {
    if (facts === undefined) return "yes"
    if (setting.gated.includes(facts.monitor)) return "no"
    if (setting.networks.has(facts.network)) return facts.network === setting.network ? "yes" : "no"
    if (facts.chain !== null && chains.size > 0) return chains.has(facts.chain) ? "yes" : "no"
    return paired.has(facts.network) || setting.monitors.includes(facts.monitor) ? "yes" : "maybe"
  }
}

/** Returns the function that tells why an entry may be right although its block is not on this chain. */
const makeDoubts = ({ setting, chain, payments, entryOf }: Evidence) => {
  const hashed = [...entryOf].filter(([{ block }, entry]) => entry.hash !== null && entry.block === block)
  const hasOtherHashes = hashed.length > 0 && hashed.every(([{ hash }, entry]) => normal(hash) !== normal(entry.hash))
  const unbooked = indexBy(
    payments.filter((one) => !entryOf.has(one) && !setting.withPayments.has(one.matches[0]!.monitor)),
    ({ transfer }) => [transfer && contentOf(transfer)],
  )
  return (entry: Entry, isOfChain: boolean): string | null => {
    if (!isOfChain) return `the former network "${entry.facts!.network}" may have read another chain`
    if (entry.facts !== undefined) return chain.doubt
    if (hasOtherHashes) return "no other row has its block's hash either; check the column hash"
    const [equal] = unbooked.get(contentOf(entry)) ?? []
    return equal === undefined ? chain.doubt : `it may have been mined again in block ${equal.block}`
  }
}

/** Whether several matches report a payment to a ledger that counts matches, and so may book a debit and a credit. */
const mayHaveSides = ({ withPayments }: Setting, { matches }: Payment): boolean =>
  matches.length > 1 && matches.some(({ monitor }) => !withPayments.has(monitor))

const judgeSurplus = Effect.fnUntraced(function* (evidence: Evidence) {
  const { setting, range, booked, entryOf, stored, appliedById, asOf } = evidence
  if (evidence.surplus.length === 0) return []
  const [scopeOf, doubtOf] = [makeScope(evidence), makeDoubts(evidence)]
  // The entries that a payment explains count first.
  const equalsOf = makeEqualsOf([...entryOf.values(), ...evidence.surplus.map(({ entry }) => entry)])
  const open = evidence.surplus
    .filter(({ entry, repeated }) => {
      if (repeated === undefined)
        return (entry.block === null || isWithin(booked, entry.block)) && scopeOf(entry) !== "no"
      return isWithin(range, repeated.block) || isWithin(booked, entry.block)
    })
    .map(({ entry, repeated }) => {
      const ids = entry.facts === undefined ? [entry.id] : idsOf(entry.facts)
      const retracted = ids.flatMap((id) => stored.get(id) ?? []).filter((one) => one.retracted)
      const twin = repeated && entryOf.get(repeated)!
      const flight = twin?.id === entry.id ? null : judgeFlight(retracted, asOf)
      const verdict = flight ?? (twin === undefined ? null : judgeRepeat(entry, twin))
      const { block, hash } = creditedBlockOf(entry)
      const { equalBefore, ...equals } = equalsOf(entry)
      // A repeat of an equal event may be a log that a node has repeated.
      const isAsked = verdict === null || (verdict.kind === "doubled" && equalBefore > 0)
      const question: Question | null = isAsked ? { block, hash, credit: entry.facts, equalBefore } : null
      return { entry, retracted, verdict, question, ...equals }
    })
  const fateOf = yield* readFates(
    setting,
    open.flatMap(({ question }) => question ?? []),
  )
  const seen = new Map<string, Entry>()
  return open.flatMap(
    ({ entry, retracted, verdict, question, inOtherBlock, ofOtherMonitor }): ReadonlyArray<Judged> => {
      if (question === null) return [{ entry, verdict: verdict! }]
      const [id, fate] = [entry.facts?.paymentId ?? entry.id, fateOf(question)]
      const { verdict: found, reason } = fate.credit ?? {}
      if (verdict !== null) return [{ entry, verdict: found === "DISPROVED" ? disproved(reason!) : verdict }]
      if (seen.has(id) && entry.formerName === undefined) return [{ entry, verdict: doubled(seen.get(id)!.id) }]
      if (seen.has(id) && (fate.stands || found === "PAID" || found === "UNCHECKED")) return []
      seen.set(id, entry)
      const [doubt, applied] = [doubtOf(entry, scopeOf(entry) === "yes"), appliedById.get(entry.id)?.[0]?.match]
      const judged = judgeUnmatched({ entry, fate, retracted, applied, doubt, inOtherBlock })
      if (judged.kind === "right" && ofOtherMonitor !== undefined) {
        const advice = "unless one of them is a debit, it is credited twice, so reverse one by hand"
        return [{ entry, verdict: unchecked(`${ofOtherMonitor.id} reports the same transfer; ${advice}`) }]
      }
      return [{ entry, verdict: judged, isPaid: found === "PAID" && judged.kind !== "doubled" }]
    },
  )
})

/** Returns the function that finds an undecided entry which may be a payment under another id. To send that would credit it twice. */
const makeLookalikes = (surplus: ReadonlyArray<Judged>) => {
  const unknown = surplus.flatMap(({ entry, verdict }) =>
    verdict.kind === "undecided" && !entry!.facts?.paymentId ? [entry!] : [],
  )
  const index = indexBy(unknown, (entry) => [
    contentOf(entry),
    // A row whose id is a serial may be any payment of its block, booked to a wrong address.
    `${entry.block} ${isId(entry.id) ? normal(entry.address ?? null) : null}`,
  ])
  return ({ block, transfer }: Payment): Entry | undefined => {
    const keys = [
      transfer && contentOf(transfer),
      `${block} ${normal(transfer?.address ?? null)}`,
      `${block} null`,
      "null null",
    ]
    return keys.map((key) => index.get(key)?.[0]).find((entry) => entry !== undefined)
  }
}

const judgePayments = (evidence: Evidence, surplus: ReadonlyArray<Judged>): ReadonlyArray<Judged> => {
  const { setting, chain, rows, applied, payments, entryOf, stored, asOf } = evidence
  const lookalikeOf = makeLookalikes(surplus)
  const appliedFor = rows && applied && pair(applied.entries, payments).entryOf
  const byId = new Map(payments.map((payment) => [payment.id, payment]))
  const canonicalOf = ({ id, matches }: Payment) =>
    [...matches.map(({ match }) => match), id]
      .flatMap((key) => stored.get(key) ?? [])
      .filter(({ retracted, paymentId }) => !retracted && (paymentId ?? id) === id)

  /** The match by which to send a payment. If a node omitted the first of two equal logs, the two have exchanged their ids. */
  const matchOf = ({ matches }: Payment): Found => {
    const match = matches.find(({ monitor }) => !setting.disabled.has(monitor)) ?? matches[0]!
    const other = byId.get(stored.get(match.match)?.[0]?.paymentId ?? "")
    return other?.matches.find(({ monitor }) => monitor === match.monitor) ?? match
  }

  const judgeAbsent = (payment: Payment): Verdict => {
    const match = matchOf(payment)
    const canonical = canonicalOf(payment).filter(
      (one) => one.delivery.state !== "none" || setting.monitors.includes(one.monitor),
    )
    const flight = judgeFlight(canonical, asOf)
    if (flight !== null) return flight
    if (canonical.length === 0 && payment.block > evidence.checkpoint)
      return evidence.isStuck
        ? undecided("the network is late, paused or has failed, and has not read this block")
        : IN_FLIGHT
    const lookalike = lookalikeOf(payment)
    if (lookalike !== undefined) return undecided(`the ledger lacks it, unless it is ${lookalike.id}`)
    const isApplied = applied && (appliedFor?.has(payment) ?? false)
    const missing = judgeMissing({
      match,
      stored: canonical,
      isApplied,
      isSink: setting.ledger.kind === "sink",
      hiddenBy: chain.hidden.get(match.match),
    })
    return missing.cause === "dropped" && isNoPayment(payment, setting)
      ? undecided("its event is no payment; if the ledger rightly skips those, add has(payment) to the predicate")
      : missing
  }

  return payments.flatMap((payment): ReadonlyArray<Judged> => {
    const entry = entryOf.get(payment)
    if (!isWithin(evidence.range, payment.block) && !isWithin(evidence.booked, entry?.block ?? null)) return []
    if (entry === undefined) return paysNothing(payment, setting) ? [] : [{ payment, verdict: judgeAbsent(payment) }]
    // If this action was given the same match too, the other name may be that of another action.
    const own = entry.formerName ? (stored.get(entry.id) ?? []) : []
    if (own.some(({ retracted, delivery }) => !retracted && !["none", "waiting"].includes(delivery.state)))
      return [
        {
          payment,
          verdict:
            judgeFlight(own, asOf) ??
            undecided(`only "${entry.formerName}" has applied it; compare your table with --rows`),
        },
      ]
    const sides = mayHaveSides(setting, payment) ? payment.matches.flatMap(({ match }) => stored.get(match) ?? []) : []
    return [{ payment, entry, verdict: judgeSides(sides) ?? judgeColumns(entry, payment.transfer, payment.matches) }]
  })
}

export const compare = Effect.fnUntraced(function* (setting: Setting, sides: Sides) {
  const { chain, rows, applied, range, booked } = sides
  const { entries, asOf } = (rows ?? applied)!
  const payments = paymentsOf(chain.found)
  const first = pair(entries, payments)
  // The progress is read first, so that a block never counts as read while its matches are missing.
  const progress = yield* readProgress(setting)
  const isOpen = (payment: Payment) =>
    !first.entryOf.has(payment) ||
    first.entryOf.get(payment)!.formerName !== undefined ||
    mayHaveSides(setting, payment)
  const blocks = [
    ...payments.filter((payment) => isWithin(range, payment.block) && isOpen(payment)),
    ...first.surplus.flatMap(({ entry, repeated }) => (repeated || isWithin(booked, entry.block) ? [entry] : [])),
  ].map(({ block }) => block)
  const matches = yield* readStored(setting, blocks)
  const stored = indexBy(
    matches.toSorted((a, b) => Number(a.retracted) - Number(b.retracted)),
    idsOf,
  )
  const appliedById = indexBy(
    first.surplus.length === 0 ? [] : (applied?.entries ?? []).map(({ facts }) => facts!),
    idsOf,
  )
  const pairing =
    rows === null || first.surplus.length === 0
      ? first
      : pair(
          entries.map((entry) => withFacts(entry, stored.get(entry.id) ?? appliedById.get(entry.id) ?? [])),
          payments,
        )
  const evidence = { ...sides, ...pairing, ...progress, setting, payments, asOf, stored, appliedById }
  const surplus = yield* judgeSurplus(evidence)
  const judged: ReadonlyArray<Judged> = [...judgePayments(evidence, surplus), ...surplus]
  return { judged, checkpoint: progress.checkpoint }
})

export type Comparison = Effect.Success<ReturnType<typeof compare>>
