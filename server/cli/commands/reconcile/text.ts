/* Words a report for a terminal. */
import { counted, formatCount } from "../../../../core/base/format.ts"
import { oneLine, table } from "../../terminal/table.ts"
import type { Finding, Remedy, Report, UncheckedCredit } from "./report.ts"

/** The most findings that are shown for one remedy. Its commands cover all of them. */
const MAX_SHOWN = 50

const findingText = ({
  kind,
  id,
  match,
  block,
  address,
  asset,
  amount,
  detail,
}: UncheckedCredit & { readonly kind: string }): string => {
  const paid = [
    amount && `${amount} (${asset ?? "native token"})`,
    address && `to ${address}`,
    block !== null && `in block ${block}`,
  ]
  const lines = [
    `${kind} ${id}`,
    `  ${paid.filter(Boolean).join(" ")}`,
    match === null || match === id ? "" : `  as the match ${match}`,
    `  ${detail ?? ""}`,
  ]
  return lines
    .filter((line) => line.trim() !== "")
    .map((line) => `  ${oneLine(line)}`)
    .join("\n")
}

const listText = (all: ReadonlyArray<Parameters<typeof findingText>[0]>): ReadonlyArray<string> => {
  const more = all.length - MAX_SHOWN
  return [
    ...all.slice(0, MAX_SHOWN).map(findingText),
    ...(more > 0 ? [`  --json lists ${formatCount(more)} more.`] : []),
  ]
}

const remedyText = ({ cause, advice, commands }: Remedy, all: ReadonlyArray<Finding>): string =>
  [advice, ...commands.map(oneLine), ...listText(all.filter((finding) => finding.cause === cause))].join("\n")

const uncheckedText = (all: ReadonlyArray<UncheckedCredit>): string =>
  [
    "These credits could not be checked on the chain. If a block does not list the transaction, look for it in a block explorer, " +
      "and undo the credit if it never existed. For an Action.whileStanding, then run `actions repair ACTION ID --by-hand`.",
    ...listText(all.map((one) => ({ ...one, kind: "unchecked" }))),
  ].join("\n")

const TABLE_NOT_READ =
  "This has compared only what the action was given, and not what its code has booked. To check your table, export it and add --rows."

/** @param hasRows whether the ledger's own rows were compared, and not only the matches that its action has applied */
export const reportText = (report: Report, hasRows: boolean): string => {
  const { network, from, to, totals, findings, unchecked, remedies, unread, notes } = report
  const compared = hasRows ? "The ledger" : "What the action was given"
  const sums = totals.map(({ asset, chain, ledger, inFlight }) => [
    asset ?? "native",
    chain,
    ledger ?? "not read",
    inFlight,
  ])
  const gaps = unread.map((gap) => [`${gap.from} to ${gap.to}`, gap.reason])
  const limits = [
    report.omitsColumns ? " in the columns that the file has" : "",
    report.inFlight > 0 ? ", apart from what is in flight" : "",
  ]
  return [
    `${network}, blocks ${from} to ${to}: ${counted(report.payments, "payment")}, ${formatCount(report.inFlight)} in flight`,
    sums.length > 0 && table(["ASSET", "CHAIN", hasRows ? "LEDGER" : "GIVEN", "IN FLIGHT"], sums),
    ...remedies.map((remedy) => remedyText(remedy, findings)),
    unchecked.length > 0 && uncheckedText(unchecked),
    gaps.length > 0 && table(["NOT READ", "REASON"], gaps),
    notes.map(oneLine).join("\n"),
    report.clean && `${compared} equals the chain${limits.join("")}.`,
    !hasRows && TABLE_NOT_READ,
  ]
    .filter(Boolean)
    .join("\n\n")
}

/** Why a report is not clean. */
export const failureOf = ({ findings, unread }: Report): string => {
  const counts = Array.from(
    Map.groupBy(findings, ({ kind }) => kind),
    ([kind, { length }]) => `${formatCount(length)} ${kind}`,
  )
  if (counts.length === 0)
    return `not everything was ${unread.length > 0 ? "read" : "compared"}, so the ledger may differ from the chain`
  const isSure = findings.some(({ kind }) => kind !== "undecided")
  return `the ledger ${isSure ? "differs" : "may differ"} from the chain: ${counts.join(", ")}`
}
