import { useMutation } from "@tanstack/react-query"
import { useRef, useState } from "react"
import { flushSync } from "react-dom"
import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded, Loading } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Page } from "../../ui/page.tsx"
import { counted } from "../../ui/values.tsx"
import { AcknowledgeAll } from "./acknowledge.tsx"
import { Download } from "./download.tsx"
import { Filters } from "./filters.tsx"
import { History } from "./history.tsx"
import { LiveState } from "./live.tsx"
import type { Filter, Size } from "./live-matches.ts"
import { MatchList, SpokenRetractions, useLiveMatches } from "./match-list.tsx"
import { Results } from "./results.tsx"
import { Suggestions } from "./suggestions.tsx"
import { isLive, useSelection } from "./selection.ts"

const SIZE: Size = { page: 50, limit: 200 }

const Stream = ({ filter }: { readonly filter: Filter }) => {
  const [isPaused, setPaused] = useState(false)
  // The button for the waiting matches must not disappear while it has the focus.
  const [isOnButton, setOnButton] = useState(false)
  const { live, view, ref, query } = useLiveMatches(filter, SIZE, isPaused || isOnButton)
  const newest = view.shown?.rows[0]
  const bar = useRef<HTMLDivElement>(null)
  const focusBar = () => bar.current?.querySelector<HTMLElement>(":scope > :last-child")?.focus({ preventScroll: true })
  const showWaiting = () => {
    focusBar()
    live.show()
    scrollTo(0, 0)
  }
  const older = useMutation({
    mutationFn: async () => {
      const before = view.shown?.rows.length ?? 0
      await live.readOlder()
      // The keyboard continues at the first of them. The button may be gone.
      flushSync(() => {})
      const links = ref.current?.querySelectorAll<HTMLElement>("li a") ?? []
      links[Math.min(before, links.length - 1)]?.focus()
    },
  })
  const empty = Object.values(filter).some((value) => value !== undefined) ? (
    <Empty title="No recent matches pass this filter">
      New ones appear here as they are found. <Link href={paths.matches()}>Show all matches</Link>
    </Empty>
  ) : (
    <Empty title="No recent matches">
      They appear here as soon as a <Link href={paths.monitors()}>monitor</Link> finds them.
    </Empty>
  )
  return (
    <>
      {view.hasMissed && (
        <Notice
          tone="warning"
          title="Some matches are missing from this list"
          action={<Button onPress={() => (focusBar(), live.dismissMissed())}>Dismiss</Button>}
        >
          The feed no longer had the place where this page stopped, so the list starts again from the newest matches.
          Deliveries to sinks do not depend on this page.
        </Notice>
      )}
      <div className="match-bar" ref={bar}>
        <p role="status">
          <LiveState
            view={view}
            size={SIZE}
            isPaused={isPaused}
            network={filter.network}
            advice="Narrow the filter to see each one."
          />
        </p>
        {newest && Object.values(filter).some(Boolean) && <AcknowledgeAll filter={filter} upTo={newest.cursor} />}
        {view.waiting > 0 && (
          <Button variant="primary" onPress={showWaiting} onFocusChange={setOnButton}>
            Show {view.isUncounted ? "many new matches" : counted(view.waiting, "new match", "new matches")}
          </Button>
        )}
        <Button onPress={() => (setPaused(!isPaused), isPaused && showWaiting())}>
          {isPaused ? "Resume" : "Pause"}
        </Button>
      </div>
      <div className="section" ref={ref}>
        <Loaded query={query}>
          {({ rows, hasOlder }) => (
            <>
              <MatchList rows={rows} empty={empty} />
              <SpokenRetractions rows={rows} />
              {older.error && (
                <Notice tone="bad" title="The older matches could not be read">
                  {older.error.message}
                </Notice>
              )}
              {hasOlder && (
                <div>
                  <Button isPending={older.isPending} onPress={() => older.mutate()}>
                    Show older matches
                  </Button>
                </div>
              )}
            </>
          )}
        </Loaded>
      </div>
    </>
  )
}

export const Matches = () => {
  const [selection, isCurrent] = useSelection()
  const key = JSON.stringify(selection)
  const list = isLive(selection) ? <Stream key={key} filter={selection} /> : <Results key={key} selection={selection} />
  return (
    <Page title="Matches" actions={<Download selection={selection} />}>
      <div className="match-finder">
        <Filters />
        <History network={selection.network} />
      </div>
      {isCurrent && <Suggestions selection={selection} />}
      {isCurrent ? list : <Loading />}
    </Page>
  )
}
