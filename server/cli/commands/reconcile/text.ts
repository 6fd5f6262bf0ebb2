/* Words a report for a terminal. */
import { counted, formatCount } from "../../../../core/base/for-server.ts"
import { oneLine, table } from "../../terminal/table.ts"
import type { Finding, Remedy, Report, SetAsidePayment, UncheckedCredit } from "./report.ts"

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

const setAsideText = (all: ReadonlyArray<SetAsidePayment>): string => {
  const { set_aside: waiting = [], discarded = [] } = Object.groupBy(all, ({ kind }) => kind)
  const intro = "These payments are set aside or were discarded, so the ledger rightly lacks them."
  const advice =
    "Decide about each that is set aside: `dead-letters replay ID` sends it, and `dead-letters discard ID` drops it."
  return [
    waiting.length > 0 ? `${intro} ${advice}` : intro,
    ...listText([...waiting.map((one) => ({ ...one, kind: "set aside" })), ...discarded]),
  ].join("\n")
}

const TABLE_NOT_READ =
  "This has compared only what the action was given, and not what its code has booked. To check your table, export it and add --rows."

/** @param hasRows whether the ledger's own rows were compared, and not only the matches that its action has applied */
export const reportText = (report: Report, hasRows: boolean): string => {
  const { network, from, to, totals, findings, unchecked, setAside, remedies, unread, notes } = report
  const compared = hasRows ? "The ledger" : "What the action was given"
  const hasSetAside = setAside.length > 0
  const heading = [
    "ASSET",
    "CHAIN",
    hasRows ? "LEDGER" : "GIVEN",
    "IN FLIGHT",
    ...(hasSetAside ? ["SET ASIDE OR DISCARDED"] : []),
  ]
  const sums = totals.map((total) => [
    total.asset ?? "native",
    total.chain,
    total.ledger ?? "not read",
    total.inFlight,
    ...(hasSetAside ? [total.setAside ?? "0"] : []),
  ])
  const exceptions = [report.inFlight > 0 && "in flight", hasSetAside && "set aside or discarded"].filter(Boolean)
  const gaps = unread.map((gap) => [`${gap.from} to ${gap.to}`, gap.reason])
  const limits = [
    report.omitsColumns ? " in the columns that the file has" : "",
    exceptions.length > 0 ? `, apart from what is ${exceptions.join(", ")}` : "",
  ]
  return [
    `${network}, blocks ${from} to ${to}: ${counted(report.payments, "payment")}, ${formatCount(report.inFlight)} in flight`,
    sums.length > 0 && table(heading, sums),
    ...remedies.map((remedy) => remedyText(remedy, findings)),
    unchecked.length > 0 && uncheckedText(unchecked),
    hasSetAside && setAsideText(setAside),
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
