/*
 * Turns a match into the `Message` that people read in a destination such as a chat. Anyone can put text on a chain,
 * and chat services refuse oversized messages, so the event's texts are defanged and every part has a limit.
 *
 * 1. Word the event, which gives a sentence, fields and links. The operator's own sentence replaces the default one.
 * 2. Begin the text with a mark that says what became of the match, such as "Removed by a reorg: ".
 * 3. Build the title, cut the parts to `LIMITS`, and add the links to the console.
 *
 * For example, of an event with 30 fields the message shows the first 24, and a 25th named "Left out" that says "6 more
 * fields".
 */
import { Array as Arrays, Order } from "effect"
import { counted, formatAmount, formatDuration, formatTime } from "../../base/format.ts"
import { defang, oneLine } from "../../base/defang.ts"
import { firstFew } from "../../base/text.ts"
import { isFollowUp } from "../../model/acknowledgement.ts"
import type { Message, MessageAmount, MessageField, MessageLink } from "../../model/message.ts"
import { severityOf } from "../../model/resource.ts"
import { type Alert, isEscalation, type Match } from "../../model/sink-event.ts"
import type { WordedAmount, WordedEvent } from "../../plugin/contract/wording.ts"
import { consoleLinks } from "./console-links.ts"
import { wordMatches } from "./gates.ts"
import { type MatchOrigin, type Words, wordsOf } from "./words.ts"
import { readsBlocks } from "../../model/position-noun.ts"

export type { MatchOrigin }

export interface RenderOptions {
  readonly retracted?: boolean | undefined
  readonly test?: boolean | undefined
  /**
   * The text that replaces the default sentence, unless it is blank. Its links and mentions stay, so apply `defang` to
   * the event's texts before they go into it.
   */
  readonly sentence?: string | undefined
}

/**
 * The longest texts and lists of a message. A value has room for any 256-bit amount with its unit. Marks and the
 * console's links come on top.
 */
export const LIMITS = { title: 200, text: 1_000, fields: 25, name: 60, value: 400, links: 5, url: 500 } as const

/** The latest time that a `Date` can hold. */
const MAX_TIME = 8.64e15

const REASONS: Record<NonNullable<Alert["reason"]>, string> = {
  monitor_edited: "the monitor was edited",
  monitor_disabled: "the monitor was disabled",
  monitor_deleted: "the monitor was deleted",
  key_removed: "its key was removed from the list",
  backfill_ended: "its backfill has ended",
}

/** How long an alert has lasted at an event's time, in ms; null if that is not known. */
const ageOf = ({ since }: Alert, time: number | null): number | null =>
  time === null || time < since * 1000 ? null : (Math.floor(time / 1000) - since) * 1000

/** Whether a match ends its alert without showing a recovery. */
const lapses = (alert: Alert | undefined, time: number | null, { lapsesAfterMs }: WordedEvent): boolean =>
  alert?.status === "resolved" &&
  (alert.reason !== undefined || (lapsesAfterMs !== undefined && (ageOf(alert, time) ?? Infinity) >= lapsesAfterMs))

const endMark = (alert: Alert, time: number | null, worded: WordedEvent): string => {
  // Such a match repeats the firing event, so it does not tell when the alert ended.
  if (alert.reason !== undefined) return `Ended because ${REASONS[alert.reason]}; the alert was: `
  const age = ageOf(alert, time)
  const after = age === null ? "" : ` after ${formatDuration(age, 2)}`
  if (!lapses(alert, time, worded)) return `Resolved${after}: `
  // The last step of a plan says itself why the alert ends.
  return worded.isProgress ? `Ended${after}: ` : `No further change beyond the limit, so the alert ends${after}: `
}

/**
 * The words before a sentence that say what became of its match.
 * @param removedBy what has retracted the match; null if it stands
 */
const marksOf = ({ id, alert }: Match, time: number | null, removedBy: string | null, worded: WordedEvent): string => {
  const retracted = removedBy !== null
  if (isEscalation({ id, alert })) {
    return retracted
      ? `Removed by a ${removedBy}, so this no longer makes the alert critical: `
      : `Now critical, after the alert of ${formatTime(alert!.since * 1000)}: `
  }
  if (alert?.update) {
    return retracted
      ? `Removed by a ${removedBy}, which does not by itself end the alert: `
      : `New since the alert of ${formatTime(alert.since * 1000)}: `
  }
  if (alert?.reminder !== undefined) {
    const what = retracted ? ` was removed by a ${removedBy}` : `, unresolved since ${formatTime(alert.since * 1000)}`
    return `Reminder ${alert.reminder}${what}: `
  }
  if (alert?.status !== "resolved") return retracted ? `Removed by a ${removedBy}: ` : ""
  return `${retracted ? `Removed by a ${removedBy}, so this no longer ends the alert: ` : ""}${endMark(alert, time, worded)}`
}

const webUrl = (text: string | null | undefined): string | null => {
  const url = text ? URL.parse(text) : null
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== "" || url.password !== "") return null
  return url.href.length <= LIMITS.url ? url.href : null
}

const fieldsOf = ({ fields = [] }: WordedEvent, words: Words): ReadonlyArray<MessageField> => {
  const count = fields.length > LIMITS.fields ? LIMITS.fields - 1 : fields.length
  // Chat services refuse a field with an empty name or value.
  const shown = fields.slice(0, count).map(({ name, value, url }) => ({
    name: defang(name, LIMITS.name) || "(empty)",
    value: words.defang(value, LIMITS.value) || "(empty)",
    url: webUrl(url),
  }))
  return count === fields.length
    ? shown
    : [...shown, { name: "Left out", value: counted(fields.length - count, "more field"), url: null }]
}

const amountOf = ({ value, decimals, unit, token }: WordedAmount, words: Words): MessageAmount => ({
  value: formatAmount(value, decimals).replaceAll(",", ""),
  asset: words.defang(unit, LIMITS.name),
  token: token === undefined ? null : defang(token, LIMITS.value),
})

/** A URL in a sentence, without the punctuation after it. */
const WRITTEN_URL = /https?:\/\/(?:[^\s<>|"()]|\([^\s()]*\))+(?<![.,;:!?'*\]])/gi

const urlsIn = (text: string): ReadonlyArray<URL> =>
  (text.match(WRITTEN_URL) ?? []).flatMap((written) => {
    const url = written.includes("…") ? null : webUrl(written)
    return url === null ? [] : [new URL(url)]
  })

/**
 * Returns the URLs in a sentence whose host the operator wrote in the template or a label. Others are left out, because
 * `{{ a }}/{{ b }}` can print a URL from an event too.
 */
const ownUrlsIn = (sentence: string, monitor: MatchOrigin["monitor"]): ReadonlyArray<URL> => {
  const urls = urlsIn(sentence)
  if (urls.length === 0) return urls
  const written = [monitor?.message ?? "", ...Object.values(monitor?.labels ?? {})].flatMap(urlsIn)
  return urls.filter(({ origin }) => written.some((own) => own.origin === origin))
}

/** The event's links, and then those in the operator's sentence, because no chat makes a link of text. */
const linksOf = ({ links = [] }: WordedEvent, own: ReadonlyArray<URL>): ReadonlyArray<MessageLink> => {
  const all = links.flatMap((link) => {
    const url = webUrl(link.url)
    return url === null ? [] : [{ name: defang(link.name, LIMITS.name) || "Link", url }]
  })
  for (const { href, hostname } of own) {
    if (all.every(({ url }) => url !== href)) all.push({ name: oneLine(hostname, LIMITS.name), url: href })
  }
  return all.slice(0, LIMITS.links)
}

/** The most characters for several names in a title. A single name always fits. */
const NAMES_LENGTH = 120

/**
 * The end of a title, which names the addresses whose controller the monitor watches. Those that the event concerns come
 * first, such as the vault whose beacon it upgrades. The controller is not named after them, because it may be a thief.
 * A step of a plan, such as a proposal, need not affect their control.
 */
const controlledText = (
  { monitor, controlled = [], foundWith }: MatchOrigin,
  { label }: Words,
  worded: WordedEvent,
): string => {
  if (controlled.length === 0 || monitor?.title === undefined) return ""
  const values = (worded.fields ?? []).map(({ value }) => value.toLowerCase()).join()
  const mentionsOf = (address: string) =>
    [address, ...(foundWith?.(address) ?? [])].filter((one) => values.includes(one.toLowerCase())).length
  const ordered = Arrays.sortWith(controlled, (address) => -mentionsOf(address), Order.Number)
  const count = [3, 2].find((few) => firstFew(ordered, few, label).length <= NAMES_LENGTH) ?? 1
  return ` (${worded.isProgress ? "which" : "affects who"} controls ${firstFew(ordered, count, label)})`
}

/** Cuts a part of a title after a word, so that no number or address is cut. */
const cutAtWord = (text: string, length: number): string =>
  text.length <= length ? text : `${text.slice(0, Math.max(0, length - 1)).replace(/\S*$/, "")}…`

/**
 * The title of a message. That of a derived monitor begins with the event's headline, so that a payroll and a theft in
 * the same queue do not look alike. Its last part names the watched address, so the other parts are shortened first.
 */
const titleOf = (origin: MatchOrigin, words: Words, worded: WordedEvent): string => {
  const headline = origin.isDerived && worded.headline ? words.defang(worded.headline, LIMITS.title) : ""
  const end = controlledText(origin, words, worded)
  const room = LIMITS.title - end.length - ": ".length
  const whole = origin.monitor?.title ?? ""
  const title = end === "" ? whole : cutAtWord(whole, Math.max(room - headline.length, room / 3))
  return oneLine((headline && `${cutAtWord(headline, room - title.length)}: `) + title + end, LIMITS.title)
}

/**
 * Whether `origin.monitor` can describe an alert. It cannot if it comes from the edit that ended the alert, because its
 * selector, gate and template are then not the alert's.
 */
export const fitsMonitor = (alert: Alert | undefined, { isFormer }: MatchOrigin): boolean =>
  alert?.reason !== "monitor_edited" || isFormer === true

/** Renders one match, or the members of a gate's digest (at least one). It is pure and never throws. */
export const renderMessage = (
  matches: ReadonlyArray<Match>,
  origin: MatchOrigin,
  options: RenderOptions = {},
): Message => {
  const match = matches.at(-1)!
  const { alert, monitor: id, network } = match
  const { retracted = false, test = false } = options
  const sentence = oneLine(options.sentence ?? "", LIMITS.text)
  const monitor = fitsMonitor(alert, origin) ? origin.monitor : undefined
  const words = wordsOf({ ...origin, monitor })
  const worded = wordMatches(matches, monitor, words)
  const time = typeof worded.time === "number" && Math.abs(worded.time) <= MAX_TIME ? worded.time : null
  const lapsed = lapses(alert, time, worded)
  const isCorrected = retracted && origin.source !== undefined && !readsBlocks(origin.source, match.event)
  const removedBy = isCorrected ? "correction" : retracted ? "reorg" : null
  const testMark = test ? "Test: " : ""
  const links = linksOf(worded, ownUrlsIn(sentence, origin.monitor))
  return {
    title: testMark + (titleOf(origin, words, worded) || id),
    severity: alert?.severity ?? severityOf(origin.monitor),
    text: testMark + marksOf(match, time, removedBy, worded) + (sentence || words.defang(worded.text, LIMITS.text)),
    fields: fieldsOf(worded, words),
    // The first link stays the message's URL, and some destinations show only three.
    links:
      origin.publicUrl === undefined
        ? links
        : links.toSpliced(1, 0, ...consoleLinks(origin.publicUrl, match, origin.monitor)),
    ...(worded.amount?.value && !isFollowUp(alert) ? { amount: amountOf(worded.amount, words) } : {}),
    time,
    status: alert?.status ?? "match",
    ...(lapsed && { lapsed }),
    ...(alert?.update && worded.isProgress && { isProgress: true }),
    retracted,
    ...(isCorrected && { removedBy: "correction" as const }),
    test,
    monitor: id,
    network,
    labels: origin.monitor?.labels ?? {},
  }
}
