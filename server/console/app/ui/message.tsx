import { graphql, type ResultOf } from "../api/graphql.ts"
import { paths } from "../shell/paths.ts"
import { Badge, SeverityBadge } from "./badge.tsx"
import { LinkButton } from "./button.tsx"
import { Identifier, WordedValue } from "./identifiers.tsx"
import { Facts } from "./page.tsx"
import { ExactTime, ExternalLink, formatInteger } from "./values.tsx"

export const WholeMessage = graphql(`
  fragment WholeMessage on Message {
    title
    severity
    status
    lapsed
    text
    time
    fields {
      name
      value
      url
    }
    links {
      name
      url
    }
  }
`)

type Message = ResultOf<typeof WholeMessage>

/** The links to show below a message. Those into the console are for chats, and a field already has its own. */
const furtherLinks = ({ links, fields }: Message) =>
  links.filter(({ url }) => !fields.some((field) => field.url === url) && !/\/#\/(matches\/|new-silence\?)/.test(url))

interface BadgeProps extends Pick<Message, "status" | "lapsed" | "severity"> {
  /** Whether the match is a program's ordinary work, which is a warning only by default. */
  readonly isRoutine: boolean
}

export const MessageBadge = ({ status, lapsed, severity, isRoutine }: BadgeProps) => {
  if (isRoutine && severity === "WARNING") return <Badge tone="neutral">Routine</Badge>
  if (status !== "RESOLVED") return <SeverityBadge severity={severity} />
  return lapsed ? <Badge tone="neutral">Ended</Badge> : <Badge tone="good">Resolved</Badge>
}

/** Keeps a short address such as `0x7099…79C8` on one line. */
const unbroken = (text: string) =>
  text.split(/(0x[\da-f]{4}…[\da-f]{4}|\w{8}…\w{6})/i).map((part, i) =>
    i % 2 === 0 ? (
      part
    ) : (
      <span key={i} className="unbroken">
        {part}
      </span>
    ),
  )

/** Shortens each amount of more than 30 digits in a text, as in `≈1.15e71`. The match's page has all digits. */
export const withShortAmounts = (text: string): string =>
  text.replaceAll(/(?<![\w,.])(\d{1,3}(?:,\d{3}){10,25})(?:\.\d+)?(?!,?\w)/g, (_, whole: string) => {
    const digits = whole.replaceAll(",", "")
    return `≈${digits[0]}.${digits.slice(1, 3)}e${digits.length - 1}`
  })

/**
 * Shows the text of a message, struck out if its match is retracted. The words that say so would then seem denied, so
 * ask with `retraction: false` and show a badge.
 */
export const MessageText = ({ text, isRetracted }: { readonly text: string; readonly isRetracted?: boolean }) =>
  isRetracted ? <s>{unbroken(text)}</s> : unbroken(text)

/** The network and the event of the match that a message is about. */
interface MessageMatch {
  readonly network: string
  readonly event: unknown
}

/** The transaction and the block of a match, which the sources of chains put into their events. */
export const placeOf = (match: MessageMatch | undefined) => {
  const { transaction, block } = (match?.event ?? {}) as Partial<Record<string, Record<string, unknown> | null>>
  const hash = transaction?.["hash"]
  const number = block?.["number"]
  const page = match && typeof hash === "string" ? paths.transaction(match.network, hash) : undefined
  const isSample = (match?.event as { readonly kind?: unknown } | null | undefined)?.kind === "state"
  return { hash, page, isSample, block: Number.isSafeInteger(number) ? String(number) : undefined }
}

const TransactionButton = ({ match }: { readonly match: MessageMatch }) => {
  const { page } = placeOf(match)
  return (
    page !== undefined && (
      <div>
        <LinkButton href={page}>See what the transaction did</LinkButton>
      </div>
    )
  )
}

/**
 * Matches a time as the server writes it, in UTC, so that it can be shown in the browser's zone like the rest of the
 * page.
 */
const UTC_TIME = /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC$/

const Field = ({
  name,
  value,
  url,
  match,
}: Message["fields"][number] & { readonly match: MessageMatch | undefined }) => {
  const { hash, page, block, isSample } = placeOf(match)
  const time = UTC_TIME.test(value) ? new Date(value.replace(UTC_TIME, "$1T$2Z")).toJSON() : null
  if (time !== null && url === null) return <ExactTime value={time} />
  if (value === hash) return <Identifier value={value} href={page} url={url} />
  return (
    <>
      <WordedValue value={value === block ? formatInteger(value) : value} url={url} />
      {name === "Block" && isSample && page !== undefined && (
        <p className="hint">The state was read at this block. The transaction may be in an earlier one.</p>
      )}
    </>
  )
}

/** A match as a destination gets it. The server renders it. */
export const MessageCard = ({
  message,
  match,
  isRetracted,
  isRoutine = false,
}: {
  readonly message: Message
  /** With it, the card leads to the page of its transaction. */
  readonly match?: MessageMatch
  readonly isRetracted?: boolean
  readonly isRoutine?: boolean
}) => (
  <article className="message panel padded stack">
    <div className="row">
      {isRetracted ? <Badge tone="neutral">Retracted</Badge> : <MessageBadge {...message} isRoutine={isRoutine} />}
      <strong>{message.title}</strong>
      {message.time !== null && (
        <span className="muted">
          <ExactTime value={message.time} />
        </span>
      )}
    </div>
    <p className="lead">
      <MessageText text={message.text} isRetracted={isRetracted} />
    </p>
    {match && <TransactionButton match={match} />}
    <Facts items={message.fields.map((field) => [field.name, <Field key={field.name} {...field} match={match} />])} />
    {furtherLinks(message).length > 0 && (
      <div className="row message-links">
        {furtherLinks(message).map(({ name, url }) => (
          <ExternalLink key={url} href={url}>
            {name}
          </ExternalLink>
        ))}
      </div>
    )}
  </article>
)
