import { memo, type ReactNode, useEffect, useEffectEvent, useId, useMemo, useRef, useState } from "react"
import { Link } from "wouter"
import { useStore } from "../../api/store.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { MessageBadge, MessageText, withShortAmounts } from "../../ui/message.tsx"
import { Time } from "../../ui/values.tsx"
import { type Filter, LiveMatches, type Size } from "./live-matches.ts"
import type { ListedMatch } from "./operations.ts"
import "./matches.css"

/**
 * Follows the matches of a filter. New ones wait while it is paused, and while the element of `ref` has the keyboard's
 * focus or is scrolled past.
 */
export const useLiveMatches = ({ network, monitor, severity }: Filter, size: Size, isPaused = false) => {
  const live = useMemo(() => new LiveMatches({ network, monitor, severity }, size), [network, monitor, severity, size])
  const ref = useRef<HTMLDivElement>(null)
  const isHeld = useEffectEvent(
    () =>
      isPaused ||
      (ref.current !== null &&
        (ref.current.querySelector(":focus-visible") !== null || ref.current.getBoundingClientRect().top < 0)),
  )
  useEffect(() => live.start(() => isHeld()), [live])
  const view = useStore(live.view)
  return { live, view, ref, query: { data: view.shown, error: view.error, isFetching: false, refetch: live.resume } }
}

interface Row {
  readonly node: ListedMatch
  /** A line below its message. */
  readonly details?: ReactNode
}

const MatchRow = memo(({ node: { id, network, time, retracted, routine, message }, details }: Row) => {
  const badge = useId()
  return (
    <li className="match-row">
      <span id={badge}>
        {retracted ? <Badge tone="neutral">Retracted</Badge> : <MessageBadge {...message} isRoutine={routine} />}
      </span>
      <strong className="truncate" title={message.title}>
        {message.title}
      </strong>
      <Link href={paths.match(id)} aria-describedby={badge}>
        <MessageText text={withShortAmounts(message.text)} isRetracted={retracted} />
      </Link>
      <span className="match-network muted truncate">{network}</span>
      <span className="match-time muted">
        <Time value={time} missing="" />
      </span>
      {details}
    </li>
  )
})

interface ListProps {
  readonly rows: ReadonlyArray<Row>
  readonly empty: ReactNode
}

export const MatchList = ({ rows, empty }: ListProps) =>
  rows.length === 0 ? (
    empty
  ) : (
    <ol className="match-list panel" aria-label="Matches, newest first">
      {rows.map(({ node, details }) => (
        <MatchRow key={node.id} node={node} details={details} />
      ))}
    </ol>
  )

/** Tells a screen reader when a match on the screen is struck out. New matches are too many to announce. */
export const SpokenRetractions = ({ rows }: Pick<ListProps, "rows">) => {
  const [last, setLast] = useState({ rows, text: "" })
  if (last.rows !== rows) {
    const standing = new Set(last.rows.flatMap(({ node }) => (node.retracted ? [] : node.id)))
    const [first, ...others] = rows.filter(({ node }) => node.retracted && standing.has(node.id))
    const more = others.length > 0 ? ` (and ${others.length} more)` : ""
    setLast({ rows, text: first === undefined ? last.text : `Retracted: ${first.node.message.text}${more}` })
  }
  return (
    <p className="visually-hidden" aria-live="polite" aria-atomic>
      {last.text}
    </p>
  )
}
