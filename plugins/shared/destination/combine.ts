/*
 * Shows many items in one message, so that a burst of matches neither floods a channel nor waits behind its rate limit.
 * A card is a message before it is put into a service's format.
 *
 * `groupsOf` joins each retraction or resolution to the item that it corrects, so that a group shows only how things
 * stand now. `cardOfGroup` makes a card of one group, and `corrected` updates one that was already posted. `combined`
 * makes one card of several groups: it counts them by monitor, and shows the 10 most urgent ones.
 *
 * For example, one monitor has 25 warnings and another has 1. The card counts 26 matches, shows 10, and omits 16.
 * Monitors take turns, so the single warning is one of the first two that are shown.
 */
import { Array, Order, Schema } from "effect"
import { type DeliveryItem, formatCount, Severity } from "../../../core/plugin/index.ts"
import { type Card, cardOf, headingOf, shorten, shortenTitle, stateOf } from "./card.ts"

/** The items of a backlog that are about the same match or alert, in order. */
export type Group = Array.NonEmptyReadonlyArray<DeliveryItem>

/** Whether an item is a retraction or a resolution. */
export const isCorrection = ({ message }: DeliveryItem): boolean => stateOf(message) !== "active"

/** Whether an item is a reminder of an alert, or the retraction of one. */
export const isReminder = ({ matches }: DeliveryItem): boolean => matches[0]?.alert?.reminder !== undefined

/** Whether an item makes a firing alert critical. */
export const escalates = ({ matches: [match], message }: DeliveryItem): boolean =>
  match !== undefined && match.alert?.escalation === match.id && !message.retracted

/** Joins each correction to the item before it with the same key. A digest stays alone, as one retraction undoes only a part. */
export const groupsOf = (items: ReadonlyArray<DeliveryItem>): ReadonlyArray<Group> => {
  const groups: Array<Array.NonEmptyArray<DeliveryItem>> = []
  const latest = new Map<string, Array<DeliveryItem>>()
  for (const item of items) {
    // A resolution corrects the message of the firing match, and not that of a reminder.
    const key = isReminder(item) ? item.matches[0]!.id : item.key
    const earlier = isCorrection(item) ? latest.get(key) : undefined
    if (earlier === undefined) groups.push([item])
    else earlier.push(item)
    if (earlier === undefined && item.matches.length <= 1) latest.set(key, groups.at(-1)!)
  }
  return groups
}

/** What has retracted the match of an item. */
const removerOf = ({ message }: DeliveryItem): string => `a ${message.removedBy ?? "reorg"}`

const firingAgain = (end: DeliveryItem): string => `Firing again, because ${removerOf(end)} removed the resolution`

/** Whether an item retracts the resolution of an alert that does not fire again. The alert's own retraction says more. */
const retractsOnlyResolution = ({ message, reopens }: DeliveryItem): boolean =>
  message.retracted && message.status === "resolved" && reopens === undefined

/** The item that says how a group ends. */
const endOf = (group: Group): DeliveryItem =>
  group.findLast((item) => !retractsOnlyResolution(item)) ?? Array.lastNonEmpty(group)

/** The name of the incident that an item belongs to. Only a critical match has one. */
const incidentOf = ({ matches: [match] }: DeliveryItem): string | undefined => (match?.alert ?? match)?.incident

/** Whether an item resolves an alert whose incident only a person closes. */
const leavesOpen = (item: DeliveryItem): boolean =>
  item.message.status === "resolved" && !item.message.retracted && incidentOf(item) !== undefined

/** An item's sentence. If its incident stays open, that is said first, because a long text is cut. */
const textOf = (item: DeliveryItem): string => {
  const { lapsed, text } = item.message
  return leavesOpen(item) ? `The ${lapsed ? "loss" : "incident"} stays open until it is acknowledged. ${text}` : text
}

/** Shows a group as a new message. */
export const cardOfGroup = (group: Group): Card => {
  const [first] = group
  const end = endOf(group)
  const { message, reopens } = end
  if (reopens !== undefined) return { ...cardOf(reopens), text: `${firingAgain(end)}: ${reopens.text}` }
  const card = { ...cardOf(message), text: textOf(end) }
  if (first.hasEnded === true) return { ...card, text: `Replayed, and has ended since: ${card.text}` }
  // Nobody has seen this alert fire, and a resolution need not say what it was about.
  if (message.status !== "resolved" || message.retracted || isCorrection(first)) return card
  const state = leavesOpen(end) ? "active" : card.state
  return { ...card, state, text: `${shorten(first.message.text, 250)} → ${card.text}` }
}

/** Whether a group tells of something that nobody has seen, and that is neither taken back nor recovered. */
export const isNews = (group: Group): boolean => {
  const [first] = group
  if (isCorrection(first) || first.message.test || first.hasEnded === true) return false
  const { message, reopens } = endOf(group)
  return reopens !== undefined || ["active", "ended"].includes(stateOf(message))
}

/** What the original message of a group should show now. Null if it stays as it is. */
export const corrected = (original: Card, group: Group): Card | null => {
  const end = endOf(group)
  if (retractsOnlyResolution(end)) return null
  if (end.reopens !== undefined) return { ...original, state: "active", note: firingAgain(end) }
  if (end.message.retracted) return { ...original, state: "retracted", note: `Removed by ${removerOf(end)}` }
  return { ...original, state: leavesOpen(end) ? "active" : stateOf(end.message), note: textOf(end) }
}

const hasTransaction = Schema.is(
  Schema.Struct({ transaction: Schema.Struct({ hash: Schema.String.check(Schema.isPattern(/^[a-z\d]{1,90}$/i)) }) }),
)
const hasBlock = Schema.is(Schema.Struct({ block: Schema.Struct({ number: Schema.Int }) }))
const hasHashAsKey = Schema.is(Schema.Struct({ key: Schema.String.check(Schema.isPattern(/^0x[\da-f]{64}$/)) }))

/** The length to which a sentence is cut if a hash follows it, so that both fit into a field. */
const SENTENCE_LENGTH = 290

/** A group's sentence in a combined card. Without links to an explorer, it says where to find the event. */
const lineOf = ({ group: [{ matches }], card }: Entry): string => {
  const event: unknown = matches.at(-1)?.event
  // A hash that a sentence spells out is there to be compared, so it must outlast the cut.
  if (hasHashAsKey(event) && card.text.includes(event.key) && card.text.length > SENTENCE_LENGTH) {
    const start = shorten(card.text, SENTENCE_LENGTH)
    return start.includes(event.key) ? start : `${start} · ${event.key}`
  }
  const place = hasTransaction(event)
    ? `transaction ${event.transaction.hash}`
    : hasBlock(event)
      ? `block ${event.block.number}`
      : null
  const isLinked = card.fields.some(({ url }) => url !== null)
  return place === null || isLinked ? card.text : `${shorten(card.text, SENTENCE_LENGTH)} · ${place}`
}

interface Entry {
  readonly group: Group
  readonly card: Card
  readonly monitor: string
  readonly network: string
  readonly matches: number
}

const STATES = ["active", "retracted", "ended", "resolved"] as const

/** Orders entries: the most severe first, and then those that still hold. */
const byUrgency = Order.combine(
  Order.mapInput(Order.Number, ({ card }: Entry) => -Severity.literals.indexOf(card.severity)),
  Order.mapInput(Order.Number, ({ card }: Entry) => STATES.indexOf(card.state)),
)

/** Counts the matches of entries by their state, as in "3 matches, 1 resolved". */
const tally = (entries: ReadonlyArray<Entry>): string =>
  STATES.flatMap((state) => {
    const count = entries.reduce((sum, entry) => sum + (entry.card.state === state ? entry.matches : 0), 0)
    const matches = count === 1 ? "match" : "matches"
    const removed = entries.filter(({ card }) => card.state === "retracted")
    const removers = new Set(removed.map(({ group }) => removerOf(endOf(group))))
    const words = {
      active: matches,
      retracted: `${matches} removed by ${[...removers].join(" or ")}`,
      ended: "ended",
      resolved: "resolved",
    }
    return count === 0 ? [] : [`${formatCount(count)} ${words[state]}`]
  }).join(", ")

/**
 * The most characters for the counts by monitor. It leaves room in a card's text for the count of the other monitors.
 */
const COUNTS_LENGTH = 800

const countsOf = (monitors: ReadonlyArray<Array.NonEmptyArray<Entry>>): string => {
  const counts: Array<string> = []
  for (const entries of monitors) {
    const count = `${shortenTitle(entries[0].card.title, 60)}: ${tally(entries)}`
    if ([...counts, count].join("; ").length > COUNTS_LENGTH) break
    counts.push(count)
  }
  const others = monitors.slice(counts.length)
  const rest = `${formatCount(others.length)} more ${others.length === 1 ? "monitor" : "monitors"}: ${tally(others.flat())}`
  return [...counts, ...(others.length === 0 ? [] : [rest])].join("; ")
}

const SHOWN = 10

/** Merges lists by urgency. Within one urgency, the first entries of all lists come before any second one. */
const inTurns = (lists: ReadonlyArray<ReadonlyArray<Entry>>): ReadonlyArray<Entry> =>
  lists
    .flatMap((own) => own.map((entry, round) => ({ entry, round })))
    .toSorted((a, b) => byUrgency(a.entry, b.entry) || a.round - b.round)
    .map(({ entry }) => entry)

/** One card for several groups. It counts them by monitor, and has the most urgent ones as fields. */
export const combined = (groups: ReadonlyArray<Group>): Card => {
  const entries = Array.sort(
    groups.map((group): Entry => {
      const [{ message, matches }] = group
      const { monitor, network } = message
      return { group, card: cardOfGroup(group), monitor, network, matches: Math.max(1, matches.length) }
    }),
    byUrgency,
  )
  const monitors = [...Map.groupBy(entries, ({ monitor }) => monitor).values()].filter(Array.isArrayNonEmpty)
  // Monitors take turns, and above them incidents, so that neither a noisy one nor a theft of many tokens hides the others.
  const incidents = Map.groupBy(inTurns(monitors), (entry) => incidentOf(entry.group[0]) ?? entry)
  const shown = inTurns([...incidents.values()]).slice(0, SHOWN)
  return {
    title: tally(entries),
    severity: entries[0]!.card.severity,
    state: STATES.find((state) => entries.some(({ card }) => card.state === state))!,
    text: countsOf(monitors),
    note: null,
    fields: shown.map((entry) => ({
      name: headingOf(entry.card),
      value: lineOf(entry),
      url: entry.card.links[0]?.url ?? null,
    })),
    omitted: entries.length - shown.length,
    critical: entries.filter(({ card }) => card.severity === "critical" && card.state === "active").length,
    // Such as the one that silences a noisy monitor. The first is in the fields.
    links: entries[0]!.card.links
      .slice(1)
      .filter(({ url }) => entries.every(({ card }) => card.links.some((link) => link.url === url))),
    context: Array.dedupe(monitors.map(([{ network }]) => network)).join(", "),
  }
}
