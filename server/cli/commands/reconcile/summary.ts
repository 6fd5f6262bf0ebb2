/* Turns verdicts into the report. */
import { counted, formatCount } from "../../../../core/base/for-server.ts"
import type { Transfer } from "../../../../core/model/for-server.ts"
import type { Scan } from "./chain.ts"
import type { Comparison } from "./compare.ts"
import type { Entry } from "./ledger.ts"
import { normal } from "./pairing.ts"
import { prescribe } from "./remedies.ts"
import type { Finding, Report, Total, UncheckedCredit } from "./report.ts"
import { gateProblem, type Setting } from "./setting.ts"
import { lacks, uncomparedOf } from "./uncompared.ts"
import {
  countsAsPaid,
  type Difference,
  isSetAside,
  isUnchecked,
  type Judged,
  type SetAside,
  type Unchecked,
} from "./verdict.ts"

const UNKNOWN_ASSET = "unknown"

/** What was paid on the chain. The match of an entry counts only if a check has proved its payment. */
const paidOf = (one: Judged): Transfer | null | undefined =>
  countsAsPaid(one) ? (one.payment ?? one.entry?.facts)?.transfer : null

/** What the ledger has booked, or should have. The columns that a row lacks are taken from its match. */
const bookedOf = ({ payment, entry, verdict }: Judged): Partial<Transfer> => ({
  ...(payment ?? entry?.facts)?.transfer,
  ...(verdict.kind !== "right" && entry),
})

const assetOf = ({ asset = UNKNOWN_ASSET }: Partial<Transfer>) => asset

type Column = Exclude<keyof Total, "asset">

const totalsOf = (judged: ReadonlyArray<Judged>): ReadonlyArray<Total> => {
  const totals = new Map<string | null, { asset: string | null } & Record<Column, bigint>>()
  const add = (column: Column, { asset = UNKNOWN_ASSET, amount }: Partial<Transfer>, sign = 1n) => {
    if (amount === undefined) return
    const key = normal(asset)
    const total = totals.getOrInsert(key, { asset, chain: 0n, ledger: 0n, inFlight: 0n, setAside: 0n })
    total[column] += sign * BigInt(amount)
  }
  for (const one of judged) {
    add("chain", paidOf(one) ?? {})
    if (one.entry !== undefined) add("ledger", bookedOf(one))
    if (one.verdict.kind === "in_flight") add("inFlight", bookedOf(one), one.entry === undefined ? 1n : -1n)
    if (isSetAside(one)) add("setAside", bookedOf(one))
  }
  const unsummed = new Set(judged.filter((one) => lacks(one, "amount")).map((one) => normal(assetOf(bookedOf(one)))))
  return Array.from(totals.values(), ({ asset, chain, ledger, inFlight, setAside }) => ({
    asset,
    chain: `${chain}`,
    ledger: unsummed.has(normal(asset)) ? null : `${ledger}`,
    inFlight: `${inFlight}`,
    ...(setAside > 0n && { setAside: `${setAside}` }),
  })).toSorted((a, b) => (a.asset ?? "").localeCompare(b.asset ?? ""))
}

/** The id under which the ledger has an entry. */
const bookedIdOf = ({ id, line, facts }: Entry): string => (line === undefined ? (facts?.paymentId ?? id) : id)

const creditOf = ({ withPayments }: Setting, judged: Judged<Difference | Unchecked | SetAside>): UncheckedCredit => {
  const { payment, entry, verdict } = judged
  const { address = null, asset = UNKNOWN_ASSET, amount = null } = bookedOf(judged)
  const match = entry?.facts ?? ("toFind" in verdict ? verdict.toFind : undefined) ?? payment?.matches[0]
  const ofEntry = entry && bookedIdOf(entry)
  const details = [
    entry?.line === undefined ? [] : `line ${entry.line}`,
    entry?.formerName ? `applied as "${entry.formerName}"` : [],
    verdict.detail ?? [],
  ]
  return {
    id: ofEntry ?? (match === undefined || withPayments.has(match.monitor) ? payment!.id : match.match),
    match: match?.match ?? null,
    block: (entry ?? payment)!.block,
    address,
    asset,
    amount,
    detail: details.flat().join(": ") || null,
  }
}

const findingOf = (setting: Setting, judged: Judged<Difference>): Finding => ({
  kind: judged.verdict.kind,
  cause: judged.verdict.cause,
  ...creditOf(setting, judged),
})

/** Whether nothing speaks against an entry or a payment. */
const passes = ({ verdict }: Judged): boolean => verdict.kind === "right" || verdict.kind === "unchecked"

/** The most credits that a note names. */
const MAX_NAMED = 3

const firstCreditsOf = (entries: ReadonlyArray<Entry>): string => {
  const named = entries
    .toSorted((a, b) => (a.block ?? 0) - (b.block ?? 0))
    .slice(0, MAX_NAMED)
    .map((entry) => `${bookedIdOf(entry)}${entry.block === null ? "" : ` in block ${entry.block}`}`)
  const more = entries.length - MAX_NAMED
  return [...named, ...(more > 0 ? [`and ${formatCount(more)} more`] : [])].join(", ")
}

function* notesOf(setting: Setting, { to, problems, unread }: Scan, { judged, checkpoint }: Comparison) {
  yield* problems.filter((problem) => !unread.some(({ reason }) => reason === problem))
  for (const monitor of setting.disabled) yield `Monitor "${monitor}" is disabled, but its payments count.`
  if (checkpoint < to) yield `The network has not finished block ${checkpoint + 1} yet.`
  const unverified = judged.flatMap(({ unverified: reason }) => reason ?? [])
  if (unverified.length > 0)
    yield `${counted(unverified.length, "credit was", "credits were")} not checked against a receipt or a fresh trace, which does not fail --strict. The first reason is: ${unverified[0]}`
  const right = judged.filter(passes)
  const { length: unpaid } = right.filter(({ entry }) => entry === undefined)
  if (unpaid > 0)
    yield `A node has reported ${counted(unpaid, "payment")} that the chain has not made, and that the ledger rightly lacks. Replace that node.`
  const moved = judged.filter(({ verdict }) => verdict.kind === "moved").length
  if (moved > 0)
    yield `${counted(moved, "payment is", "payments are")} left out, because another ledger's list had the address at the time, before or after a move.`
  const pruned = right.filter(({ wasSent, entry }) => wasSent && entry!.facts === undefined).length
  if (pruned > 0)
    yield `${counted(pruned, "row is", "rows are")} of payments that were set aside and sent, and whose matches are pruned. Their amounts are not compared, and count in no total.`
  const earlier = right.filter(({ payment, wasSent }) => payment === undefined && !wasSent).map(({ entry }) => entry!)
  if (earlier.length > 0)
    yield (
      `${counted(earlier.length, "credit")} would not be matched today: ${firstCreditsOf(earlier)}. ` +
      "That is expected if you have since dropped a token, raised a minimum or otherwise narrowed a monitor. " +
      "If a list has lost addresses by mistake, put them back, because their missing payments are not found. " +
      "If you have listed one of your own addresses late, as after a restore, its transfers may have been credited as deposits. " +
      "A rewind reverts those, but also every good deposit that no longer matches, so first try it with --dry-run."
    )
  for (const name of new Set(right.flatMap(({ entry }) => entry?.formerName ?? [])))
    yield `What "${name}" has applied counts as this action's, as after a rename. To be sure, compare your table with --rows.`
}

export const summarise = (setting: Setting, first: Scan, comparison: Comparison): Report => {
  const { judged } = comparison
  const { from, to } = first
  const { differences, remedies } = prescribe(setting, judged)
  const matchesNoCredit = first.found.length === 0 && judged.some(passes)
  const blindSpots = [
    ...setting.gated.map(gateProblem),
    ...(matchesNoCredit ? setting.emptyLists : []).map(
      (list) =>
        `the list "${list}" is empty, and no credit would be matched today; put back the addresses that it has lost`,
    ),
  ]
  const unread = [...first.unread, ...blindSpots.map((reason) => ({ from, to, reason }))]
  const uncompared = [...uncomparedOf(setting, comparison)]
  const isCompared = uncompared.every(({ isOmitted }) => isOmitted && !setting.strict)
  return {
    network: setting.network,
    from,
    to,
    clean: differences.length === 0 && unread.length === 0 && isCompared,
    payments: judged.filter(countsAsPaid).length,
    inFlight: judged.filter(({ verdict }) => verdict.kind === "in_flight").length,
    totals: totalsOf(judged),
    findings: differences.map((one) => findingOf(setting, one)),
    unchecked: judged.filter(isUnchecked).map((one) => creditOf(setting, one)),
    setAside: judged
      .filter(isSetAside)
      .toSorted((a, b) => a.payment!.block - b.payment!.block)
      .map((one) => ({ kind: one.verdict.kind, ...creditOf(setting, one) })),
    remedies,
    unread,
    notes: [...notesOf(setting, first, comparison), ...uncompared.map(({ note }) => note)],
    ...(uncompared.some(({ isOmitted }) => isOmitted) && { omitsColumns: true }),
  }
}
