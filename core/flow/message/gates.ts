/*
 * Words what a gate has made of a monitor's events. A source plugin can word one event, but a gate's match may stand
 * for many events, or for none. There are four cases:
 *
 * - A digest of several matches says how many there were, and their total if all have the same unit.
 * - A sum gives the total and the limit that it passed.
 * - An absence says what has not happened, and for how long.
 * - Any other match keeps the wording of its event.
 *
 * For example, a digest of 8 transfers of 10 DAI says that they total 80 DAI. Its fields show the last 5, named "4 of
 * 8" to "8 of 8", and "Earlier: 3 more". The monitor may be gone or have another gate by now, so the gate's window and
 * limit are mentioned only if the gate still fits the match.
 */
import { Predicate } from "effect"
import { formatAmount, formatCount, formatDuration, formatTime } from "../../base/format.ts"
import type { JsonObject } from "../../model/fields.ts"
import { windowOf } from "../../model/gate.ts"
import type { Gate } from "../../model/policy.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { Alert, Match } from "../../model/sink-event.ts"
import type { WordedAmount, WordedEvent, WordedField } from "../../plugin/contract/wording.ts"
import { resolveGate } from "../../rules/gates/resolve-gate.ts"
import type { Words } from "./words.ts"

/** How many members of a digest are shown. */
const MEMBERS = 5

/** The event of a firing absence. */
type Absence = {
  readonly since: number
  readonly opened: JsonObject | null
  readonly block: { readonly number: number; readonly timestamp: number }
}

const isAbsence = (event: JsonObject): event is Absence =>
  event["kind"] === "absence" && typeof event["since"] === "number" && Predicate.isObject(event["block"])

const sentence = (...parts: ReadonlyArray<string | false | undefined>): string => parts.filter(Boolean).join(" ")

/** The value of an expression that is only the path of a field. */
const valueAt = (event: JsonObject, path: string | null | undefined): string | undefined => {
  const value = path
    ?.trim()
    .split(".")
    .reduce<unknown>((at, key) => (Predicate.isObject(at) ? at[key] : undefined), event)
  return typeof value === "string" || typeof value === "number" ? String(value) : undefined
}

/** The last name of an expression that is only the path of a field. */
const fieldIn = (expression: string): string | undefined => /^(?:\w+\.)*(\w+)$/.exec(expression.trim())?.[1]

/** Words whose hits a gate has counted and where, such as `from Treasury on Vault`. */
const scopeOf = (key: string | undefined, by: string | null | undefined, place: string | undefined, words: Words) => {
  const label = key ? words.label(key) : undefined
  if (label === undefined || place?.includes(label) === true) return place
  return sentence(/(?:^|\.)(from|to)$/.exec(by?.trim() ?? "")?.[1] ?? "for", label, place)
}

const inUnit = (value: bigint, amount: WordedAmount | undefined): string =>
  sentence(formatAmount(value, amount?.decimals), amount?.unit)

const gateOf = (monitor: MonitorDefinition | undefined): Gate | undefined =>
  monitor?.gate ? resolveGate(monitor.gate) : undefined

const within = (gate: Gate | undefined) => gate && `within ${formatDuration(windowOf(gate))}`

const wordAbsence = (
  absence: Absence,
  { key, reminder }: Alert,
  monitor: MonitorDefinition | undefined,
  words: Words,
): WordedEvent => {
  const gate = monitor?.gate?.type === "absence" ? monitor.gate : undefined
  const time = absence.block.timestamp * 1000
  const silence = time - absence.since * 1000
  // Times are cut to seconds. A window that is still longer than the silence was set later.
  const isWindow = reminder === undefined && gate !== undefined && windowOf(gate) < silence + 1000
  const length = formatDuration(isWindow ? windowOf(gate) : silence, reminder === undefined ? undefined : 2)
  const since = { name: "Since", value: formatTime(absence.since * 1000) }
  if (absence.opened) {
    const { text, fields = [], links } = words.event(absence.opened)
    return { text: `No follow-up for ${length} after ${text}`, fields: [since, ...fields], links, time }
  }
  const { one, place, fields = [] } = words.selector()
  return {
    text: sentence(
      "No",
      Boolean(monitor?.predicate) && "matching",
      one,
      "for",
      length,
      scopeOf(key, gate?.by, place, words),
    ),
    fields: [since, ...fields],
    links: fields.flatMap(({ name, url }) => (url ? [{ name, url }] : [])),
    time,
  }
}

/**
 * Words the total of a `sum` gate. It is shown in whole tokens only if it certainly is an amount of one token: the
 * selector has one signature, the gate's `of` is just the amount's field, and either the selector has one token or the
 * gate's `by` is the token's address.
 */
const wordSum = ({ event, count = 1 }: Match, sum: bigint, anyGate: Gate | undefined, words: Words): WordedEvent => {
  // A total that is not above the limit is that of an earlier gate.
  const gate = anyGate?.type === "sum" && sum > BigInt(anyGate.above) ? anyGate : undefined
  const last = words.event(event)
  const isCertain = ({ path, unitPath }: WordedAmount) =>
    gate !== undefined && gate.of.trim() === path && (unitPath === undefined || unitPath === gate.by?.trim())
  const amount = last.amount !== undefined && isCertain(last.amount) ? last.amount : undefined
  const { one, many, place } = words.selector()
  const scope = scopeOf(valueAt(event, gate?.by), gate?.by, amount?.note ?? place, words)
  const hits = count === 1 ? `1 ${one} totals` : `${formatCount(count)} ${many} total`
  const limit = gate === undefined ? [] : [{ name: "Limit", value: inUnit(BigInt(gate.above), amount) }]
  return {
    ...last,
    amount: amount && { ...amount, value: sum },
    text: sentence(hits, inUnit(sum, amount), within(gate), scope),
    fields: [...limit, { name: "Last", value: last.text }, ...(last.fields ?? [])],
  }
}

/** The sum of the members' amounts, if all have the same unit. */
const totalOf = (matches: ReadonlyArray<Match>, members: ReadonlyArray<WordedEvent>): WordedAmount | undefined => {
  const units = members.map(({ amount }, i) =>
    amount === undefined || amount.overlaps
      ? undefined
      : JSON.stringify([amount.decimals, amount.unit, valueAt(matches[i]!.event, amount.unitPath)]),
  )
  if (units[0] === undefined || new Set(units).size > 1) return undefined
  const value = members.reduce((total, { amount }) => total + amount!.value, 0n)
  return value === 0n ? undefined : { ...members[0]!.amount!, value }
}

const wordDigest = (matches: ReadonlyArray<Match>, anyGate: Gate | undefined, words: Words): WordedEvent => {
  const gate = anyGate?.type === "threshold" ? anyGate : undefined
  const members = matches.map(({ event }) => words.event(event))
  const last = members.at(-1)!
  const total = totalOf(matches, members)
  const { many, place } = words.selector()
  const count = formatCount(members.length)
  const scope = scopeOf(valueAt(matches[0]!.event, gate?.by), gate?.by, total?.note ?? place, words)
  const distinct = gate?.distinct && sentence("with different", fieldIn(gate.distinct), "values")
  const text = sentence(count, many, distinct, total && `total ${inUnit(total.value, total)}`, within(gate), scope)
  const shown = members.slice(-MEMBERS)
  const hidden = members.length - shown.length
  const whole = shown.flatMap(({ fields = [] }) => fields.filter(({ identifies }) => identifies))
  return {
    ...last,
    amount: total,
    text: total === undefined ? `${text}; the last: ${last.text}` : text,
    fields: [
      ...shown.map((member, i) => ({
        name: `${hidden + i + 1} of ${count}`,
        value: member.text,
        url: member.links?.[0]?.url,
      })),
      ...(hidden === 0 ? [] : [{ name: "Earlier", value: `${hidden} more` }]),
      ...new Map(whole.map((field) => [field.value, field])).values(),
    ],
  }
}

const wordMatch = (match: Match, monitor: MonitorDefinition | undefined, words: Words): WordedEvent => {
  const { event, alert, sum } = match
  if (alert !== undefined && isAbsence(event)) return wordAbsence(event, alert, monitor, words)
  return sum === undefined ? words.event(event) : wordSum(match, BigInt(sum), gateOf(monitor), words)
}

/** Words one match, or the members of a digest. */
export const wordMatches = (
  matches: ReadonlyArray<Match>,
  monitor: MonitorDefinition | undefined,
  words: Words,
): WordedEvent => {
  const gate = gateOf(monitor)
  if (matches.length > 1) return wordDigest(matches, gate, words)
  const { alert } = matches[0]!
  const worded = wordMatch(matches[0]!, monitor, words)
  const fields: Array<WordedField> = [...(worded.fields ?? [])]
  if (alert?.key && !fields.some(({ value }) => value === alert.key || value.endsWith(`(${alert.key})`)))
    fields.unshift({ name: "Key", value: alert.key })
  if (alert?.reason !== undefined) fields.push({ name: "Reason", value: alert.reason })
  if (gate?.type === "max_once") {
    const which = gate.by === null ? "Further events" : "Further events with the same key"
    fields.push({ name: "Cooldown", value: `${which} are not reported for ${formatDuration(gate.windowMs)}` })
  }
  return { ...worded, fields }
}
