import { formatDuration, formatTime } from "../base/format.ts"
import { harmless, oneLine } from "../base/harmless.ts"
import type { Message, MessageField, MessageLink } from "../model/message.ts"
import { severityOf } from "../model/resource.ts"
import type { Alert, Match } from "../model/sink-event.ts"
import type { WordedEvent } from "../plugin/wording.ts"
import { consoleLinks } from "./console-links.ts"
import { wordMatches } from "./gates.ts"
import { type Origin, type Words, wordsOf } from "./words.ts"

export type { Origin }

export interface RenderOptions {
  readonly retracted?: boolean | undefined
  readonly test?: boolean | undefined
  /**
   * Replaces the default sentence, unless it is blank. Its links and mentions stay, so apply `harmless` to the event's
   * texts before they go into it.
   */
  readonly sentence?: string | undefined
}

/** Lengths and counts. A value has room for any 256-bit amount with its unit. Marks and the console's links come on top. */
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

const resolvedMark = ({ reason, since }: Alert, time: number | null): string => {
  // Such a match repeats the firing event, so it does not tell when the alert ended.
  if (reason !== undefined) return `Resolved because ${REASONS[reason]}; the alert was: `
  const seconds = time === null ? -1 : Math.floor(time / 1000) - since
  return seconds < 0 ? "Resolved: " : `Resolved after ${formatDuration(seconds * 1000, 2)}: `
}

const marksOf = (alert: Alert | undefined, time: number | null, retracted: boolean): string => {
  if (alert?.reminder !== undefined) {
    const what = retracted ? " was removed by a reorganisation" : `, unresolved since ${formatTime(alert.since * 1000)}`
    return `Reminder ${alert.reminder}${what}: `
  }
  if (alert?.status !== "resolved") return retracted ? "Removed by a reorganisation: " : ""
  return `${retracted ? "Removed by a reorganisation, so this no longer ends the alert: " : ""}${resolvedMark(alert, time)}`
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
    name: harmless(name, LIMITS.name) || "(empty)",
    value: words.harmless(value, LIMITS.value) || "(empty)",
    url: webUrl(url),
  }))
  return count === fields.length
    ? shown
    : [...shown, { name: "Left out", value: `${fields.length - count} more fields`, url: null }]
}

/** A URL in a sentence, without the punctuation after it. */
const WRITTEN_URL = /https?:\/\/(?:[^\s<>|"()]|\([^\s()]*\))+(?<![.,;:!?'*\]])/gi

const urlsIn = (text: string): ReadonlyArray<URL> =>
  (text.match(WRITTEN_URL) ?? []).flatMap((written) => {
    const url = written.includes("…") ? null : webUrl(written)
    return url === null ? [] : [new URL(url)]
  })

/** Only those to a host that the operator wrote, because `{{ a }}/{{ b }}` can print a URL too. */
const ownUrlsIn = (sentence: string, monitor: Origin["monitor"]): ReadonlyArray<URL> => {
  const urls = urlsIn(sentence)
  if (urls.length === 0) return urls
  const written = [monitor?.message ?? "", ...Object.values(monitor?.labels ?? {})].flatMap(urlsIn)
  return urls.filter(({ origin }) => written.some((own) => own.origin === origin))
}

/** The event's links, and then those in the operator's sentence, because no chat makes a link of text. */
const linksOf = ({ links = [] }: WordedEvent, own: ReadonlyArray<URL>): ReadonlyArray<MessageLink> => {
  const all = links.flatMap((link) => {
    const url = webUrl(link.url)
    return url === null ? [] : [{ name: harmless(link.name, LIMITS.name) || "Link", url }]
  })
  for (const { href, hostname } of own) {
    if (all.every(({ url }) => url !== href)) all.push({ name: oneLine(hostname, LIMITS.name), url: href })
  }
  return all.slice(0, LIMITS.links)
}

/** Renders one match, or the members of a gate's digest (at least one). It is pure and never throws. */
export const renderMessage = (matches: ReadonlyArray<Match>, origin: Origin, options: RenderOptions = {}): Message => {
  const match = matches.at(-1)!
  const { alert, monitor: id, network } = match
  const { retracted = false, test = false } = options
  const sentence = oneLine(options.sentence ?? "", LIMITS.text)
  // The selector and gate of an edited monitor say nothing about its earlier alert.
  const monitor = alert?.reason === "monitor_edited" ? undefined : origin.monitor
  const words = wordsOf({ ...origin, monitor })
  const worded = wordMatches(matches, monitor, words)
  const time = typeof worded.time === "number" && Math.abs(worded.time) <= MAX_TIME ? worded.time : null
  const testMark = test ? "Test: " : ""
  const links = linksOf(worded, ownUrlsIn(sentence, origin.monitor))
  return {
    title: testMark + (oneLine(origin.monitor?.title ?? "", LIMITS.title) || id),
    severity: severityOf(origin.monitor),
    text: testMark + marksOf(alert, time, retracted) + (sentence || words.harmless(worded.text, LIMITS.text)),
    fields: fieldsOf(worded, words),
    // The first link stays the message's URL, and some destinations show only three.
    links: origin.publicUrl === undefined ? links : links.toSpliced(1, 0, ...consoleLinks(origin.publicUrl, match)),
    time,
    status: alert?.status ?? "match",
    retracted,
    test,
    monitor: id,
    network,
    labels: origin.monitor?.labels ?? {},
  }
}
