import { useState } from "react"
import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { counted } from "../../ui/values.tsx"
import { LiveState } from "./live.tsx"
import type { Size } from "./live-matches.ts"
import { MatchList, SpokenRetractions, useLiveMatches } from "./match-list.tsx"

const SIZE: Size = { page: 8, limit: 8 }

interface Props {
  readonly monitor?: string
  /** With `monitor`, it is that monitor's network, which does not narrow the list. */
  readonly network?: string
}

/** The section with the newest few matches, live: those of a monitor, of a network, or of all. */
export const NewestMatches = ({ monitor, network }: Props) => {
  const filter = monitor === undefined ? { network } : { monitor }
  const [isPaused, setPaused] = useState(false)
  const { ref, query, view } = useLiveMatches(filter, SIZE, isPaused)
  return (
    <Section
      title="Newest matches"
      badges={
        <>
          <p role="status" className="row name">
            <LiveState view={view} size={SIZE} isPaused={isPaused} network={network} />
          </p>
          {view.waiting > 0 && !view.isUncounted && (
            <span className="muted">{counted(view.waiting, "new match", "new matches")}</span>
          )}
        </>
      }
      actions={
        <>
          <Link href={paths.matches(filter)}>See all</Link>
          <Button onPress={() => setPaused(!isPaused)}>{isPaused ? "Resume the list" : "Pause the list"}</Button>
        </>
      }
    >
      <div ref={ref} className="section">
        <Loaded query={query}>
          {({ rows }) => (
            <>
              <MatchList
                rows={rows}
                empty={<Empty title="No recent matches">They appear here as they are found.</Empty>}
              />
              <SpokenRetractions rows={rows} />
            </>
          )}
        </Loaded>
      </div>
    </Section>
  )
}
