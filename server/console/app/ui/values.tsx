import { type ReactNode, useSyncExternalStore } from "react"
import { formatDuration, formatTime as formatUtc } from "../../../../core/base/format.ts"
import { Store } from "../api/store.ts"

export { counted, formatDuration, shortHex } from "../../../../core/base/format.ts"

/** Formats an integer with separators, exactly for any size. */
export const formatInteger = (value: string | number): string => BigInt(value).toLocaleString("en-US")

const calendar = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "long" })

/**
 * Formats a time as in `14 Nov 2023, 23:13:20 CET`. Every page shows times in the browser's zone, in which they are
 * also typed.
 */
export const formatTime = (ms: number): string =>
  Number.isNaN(new Date(ms).getTime()) ? `${ms} ms` : calendar.format(ms)

/** Formats the period between two times in ms, with a shared day only once. */
export const formatPeriod = (from: number, to: number): string => calendar.formatRange(from, to)

const clock = new Store(Date.now())
setInterval(() => document.hidden || clock.set(Date.now()), 1_000)

/** The time in ms, at most once a second. Rounded down to a step, it renders only when the next begins. */
export const useNow = (stepMs = 1): number =>
  useSyncExternalStore(clock.subscribe, () => clock.get() - (clock.get() % stepMs))

const DAY_MS = 86_400_000
const YEAR_MS = 365.25 * DAY_MS

/** Formats a duration. The longer it is, the less exact. */
const roughly = (ms: number, parts: number): string =>
  ms >= 2 * YEAR_MS
    ? `${Math.floor(ms / YEAR_MS)} years`
    : formatDuration(ms < 1_000 ? ms : ms - (ms % 1_000), ms >= 7 * DAY_MS ? 1 : parts)

const relative = (ms: number): string => {
  if (Math.abs(ms) < 2_000) return "just now"
  return ms > 0 ? `${roughly(ms, 1)} ago` : `in ${roughly(-ms, 2)}`
}

/** Shows a time as in `4 min ago` or `in 2 h`, with the exact time as its tooltip. */
export const Time = ({
  value,
  missing = "never",
}: {
  readonly value: string | null | undefined
  readonly missing?: string
}) => {
  const now = useNow()
  if (value == null) return <span className="muted">{missing}</span>
  return (
    <time dateTime={value} title={formatTime(Date.parse(value))}>
      {relative(now - Date.parse(value))}
    </time>
  )
}

/** `7 min`: how long something has lasted until now. */
export const formatAge = (since: string, now: number): string => roughly(Math.max(1_000, now - Date.parse(since)), 1)

export const Age = ({ since }: { readonly since: string }) => (
  <time dateTime={since} title={`Since ${formatTime(Date.parse(since))}`}>
    {formatAge(since, useNow())}
  </time>
)

/** Shows a time as in `14 Nov 2023, 23:13:20 CET (4 min ago)`. Its tooltip is in UTC, as messages and explorers are. */
export const ExactTime = ({ value }: { readonly value: string }) => {
  const now = useNow()
  const ms = Date.parse(value)
  return (
    <span>
      <time dateTime={value} title={formatUtc(ms)}>
        {formatTime(ms)}
      </time>{" "}
      <span className="muted unbroken">({relative(now - ms)})</span>
    </span>
  )
}

/** Makes characters visible that would hide or reorder the text around them. */
export const visible = (text: string): string =>
  text.replaceAll(
    /(?![\n\t])[\p{Cc}\p{Cf}\u2028\u2029]/gu,
    (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`,
  )

/** A text of the server, with a capital letter if it starts with a word. */
export const sentence = (text: string): string =>
  visible(text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()))

/** A block of code. It wraps, so it needs no scrolling. */
export const Code = ({ children }: { readonly children: string }) => (
  <pre className="code-block">{visible(children)}</pre>
)

export const Json = ({ value }: { readonly value: unknown }) => <Code>{JSON.stringify(value, null, 2) ?? ""}</Code>

/** A link to another site, if the URL is one of HTTP. */
export const ExternalLink = ({
  href,
  children,
}: {
  readonly href: string | null | undefined
  readonly children: ReactNode
}) =>
  href != null && /^https?:\/\//i.test(href) ? (
    <a href={href} target="_blank" rel="noreferrer">
      {children}
    </a>
  ) : (
    children
  )
