import { memo, type ReactNode, useEffect, useEffectEvent, useMemo, useRef, useState } from "react"
import { Link } from "wouter"
import { useStore } from "../../api/store.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MessageBadge, MessageText } from "../../ui/message.tsx"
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

/** Shortens each amount of more than 30 digits in a text, as in `≈1.15e71`. The match's page has all digits. */
const withShortAmounts = (text: string): string =>
  text.replaceAll(/(?<![\w,.])(\d{1,3}(?:,\d{3}){10,25})(?:\.\d+)?(?!,?\w)/g, (_, whole: string) => {
    const digits = whole.replaceAll(",", "")
    return `≈${digits[0]}.${digits.slice(1, 3)}e${digits.length - 1}`
  })

interface Row {
  readonly node: ListedMatch
  /** A line below its message. */
  readonly details?: ReactNode
}

const MatchRow = memo(({ node: { id, network, time, retracted, routine, message }, details }: Row) => (
  <li className="match-row">
    <span>
      {retracted ? <Badge tone="neutral">Retracted</Badge> : <MessageBadge {...message} isRoutine={routine} />}
    </span>
    <strong className="truncate" title={message.title}>
      {message.title}
    </strong>
    <Link href={paths.match(id)}>
      <MessageText text={withShortAmounts(message.text)} isRetracted={retracted} />
    </Link>
    <span className="match-network muted truncate">{network}</span>
    <span className="match-time muted">
      <Time value={time} missing="" />
    </span>
    {details}
  </li>
))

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

const SHORT: Size = { page: 8, limit: 8 }

/** The newest few matches, live, for the page of a monitor or network. */
export const RecentMatches = ({ monitor, network }: { readonly monitor?: string; readonly network?: string }) => {
  const [isPaused, setPaused] = useState(false)
  const { ref, query, view } = useLiveMatches({ monitor, network }, SHORT, isPaused)
  return (
    <div className="section">
      <div ref={ref} className="section">
        <Loaded query={query}>
          {({ rows }) => (
            <MatchList
              rows={rows}
              empty={<Empty title="No recent matches">They appear here as they are found.</Empty>}
            />
          )}
        </Loaded>
      </div>
      <div className="row">
        <Button variant="quiet" onPress={() => setPaused(!isPaused)}>
          {isPaused ? "Resume the list" : "Pause the list"}
        </Button>
        {view.isUncounted && <span className="muted">These matches may have been retracted since.</span>}
      </div>
    </div>
  )
}
