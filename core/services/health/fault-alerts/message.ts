/* Words faults as the messages of an alert. */
import { hostname } from "node:os"
import { type Array, String } from "effect"
import { counted, formatDuration, formatTime } from "../../../base/format.ts"
import { defang, oneLine } from "../../../base/defang.ts"
import { firstFew } from "../../../base/text.ts"
import { LIMITS } from "../../../flow/message/render.ts"
import type { Message } from "../../../model/message.ts"
import { type Fault, textOfCause } from "../faults/fault.ts"
import { type FaultAlert, isNotice, type Report } from "./alert.ts"
import { DATABASE, failingPart, type RootFault } from "./root-faults.ts"

/** How many further faults a message shows. */
const SHOWN = 5

/** The most characters of a fault's text in a message. It leaves room for the remedy in the same sentence. */
const TEXT_LENGTH = 550

/** The name that a message about a fault shows where it needs a monitor or a network. */
export const PRODUCT = "blockwatcher"

const nameOf = ({ kind, resource }: Fault): string => (resource === null ? PRODUCT : `${kind} ${resource}`)

const titleOf = (roots: Array.NonEmptyReadonlyArray<RootFault>): string => {
  const [{ fault, severity }] = roots
  const part = failingPart(fault)
  if (part === DATABASE) return `${PRODUCT} cannot use its database`
  if (fault.kind === "server") return `${PRODUCT}: ${textOfCause(fault.cause)}`
  const count = new Set(roots.map(({ ref }) => ref.resource)).size
  const isBlind = severity === "critical" && (fault.kind === "network" || fault.kind === "monitor")
  if (count > 1)
    return `${counted(count, fault.kind, fault.kind === "watch" ? "watches" : undefined)} ${isBlind ? "are not seeing events" : "need attention"}`
  const name = String.capitalize(nameOf(fault))
  if (isBlind) return `${name} is not seeing events`
  return `${name} ${fault.kind === "sink" && part !== null && severity === "critical" ? "is not delivering" : "needs attention"}`
}

const safeField = ({ name, value }: Report["fields"][number]) => ({
  name: oneLine(name, LIMITS.name),
  value: defang(value, LIMITS.value) || "(empty)",
})

const fieldsOf = (others: ReadonlyArray<Fault>): Report["fields"] => {
  const rest = others.slice(SHOWN).map(nameOf)
  return [
    ...others.slice(0, SHOWN).map((fault) => ({ name: `Also ${nameOf(fault)}`, value: fault.text })),
    ...(rest.length === 0 ? [] : [{ name: counted(rest.length, "more fault"), value: firstFew(rest, SHOWN) }]),
    { name: "Reported by", value: hostname() },
  ].map(safeField)
}

export const reportOf = (roots: Array.NonEmptyReadonlyArray<RootFault>): Report => {
  const [{ fault, severity }] = roots
  // It may quote a node, a receiver or a chain.
  const text = defang(fault.text, TEXT_LENGTH)
  return {
    title: oneLine(titleOf(roots), LIMITS.title),
    severity,
    cause: fault.cause,
    network: fault.kind === "network" ? fault.resource : (fault.network ?? null),
    text: fault.resource === null ? text : `${oneLine(nameOf(fault))}: ${text}`,
    remedy: oneLine(fault.remedy),
    fields: fieldsOf(roots.flatMap((root) => [root.fault, ...root.effects]).slice(1)),
  }
}

const sentenceOf = ({ since, end, report: { text, remedy } }: FaultAlert): string => {
  if (end === undefined) return `${String.capitalize(text).replace(/[^.…]$/, "$&.")} ${remedy}`
  switch (end.how) {
    case "recovered":
      return `Resolved after ${formatDuration(Math.max(1, Math.round((end.at - since) / 1000)) * 1000, 2)}. The fault was: ${text}`
    case "removed":
      return `Ended because the resource was deleted or disabled. The fault was: ${text}`
    case "unrecorded":
      return `Resolved: the database works. A server had crashed or lost its database at ${formatTime(since)}.`
    case "notice":
      // It may quote the names of tokens.
      return defang(text, LIMITS.text)
  }
}

/**
 * The heading of a message about a fault, its end or a notice. It must stand alone, because a notification may show
 * nothing else.
 */
const headingOf = ({ end, report }: FaultAlert): string => {
  if (end === undefined) return report.title
  if (end.how === "notice") return defang(report.title, LIMITS.title)
  return end.how === "unrecorded" ? `${PRODUCT} runs again` : `Over: ${report.title}`
}

export const messageOf = (alert: FaultAlert, publicUrl: string | undefined): Message => {
  const { report, since, end } = alert
  const fields = isNotice(alert) ? report.fields.map(safeField) : end === undefined ? report.fields : []
  return {
    title: headingOf(alert),
    severity: report.severity,
    text: oneLine(sentenceOf(alert), LIMITS.text),
    fields: fields.map((field) => ({ ...field, url: null })),
    links: publicUrl === undefined ? [] : [{ name: "Console", url: `${publicUrl}/` }],
    time: end?.at ?? since,
    status: isNotice(alert) ? "match" : end === undefined ? "firing" : "resolved",
    ...(end?.how === "removed" && { lapsed: true }),
    retracted: false,
    test: false,
    monitor: PRODUCT,
    network: report.network ?? PRODUCT,
    labels: isNotice(alert) ? {} : { fault: report.cause },
  }
}
