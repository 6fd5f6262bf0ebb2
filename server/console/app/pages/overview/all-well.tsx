import type { UseQueryResult } from "@tanstack/react-query"
import { connection } from "../../api/follow.ts"
import { useStore } from "../../api/store.ts"
import { Status } from "../../ui/badge.tsx"
import { useNow } from "../../ui/values.tsx"

/** How old an answer may be to count as current. An older one comes from a tab that slept, or a server that hangs. */
const FRESH_MS = 12_000

/**
 * The line that says "All is well", but only while the answers that it rests on are current.
 * The overview shows it only if a monitor is enabled.
 */
export const AllWell = ({ queries }: { readonly queries: ReadonlyArray<UseQueryResult> }) => {
  const now = useNow()
  const isConnected = useStore(connection) === "connected"
  const isCurrent = queries.every(
    ({ isSuccess, isFetchedAfterMount, dataUpdatedAt }) =>
      isSuccess && isFetchedAfterMount && now - dataUpdatedAt < FRESH_MS,
  )
  return (
    <p className="overview-well row name">
      {isConnected && isCurrent ? (
        <>
          <Status tone="good">
            <strong>All is well</strong>
          </Status>
          <span className="muted">Nothing is firing, unacknowledged, silenced or broken.</span>
        </>
      ) : (
        <>
          <Status tone="neutral">
            <strong>Not known</strong>
          </Status>
          <span className="muted">Waiting for the server to tell the current state.</span>
        </>
      )}
    </p>
  )
}
