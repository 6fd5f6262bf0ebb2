import type { ReactNode } from "react"
import { connection } from "../../api/follow.ts"
import { useStore } from "../../api/store.ts"
import { Status } from "../../ui/badge.tsx"
import { useFaults } from "../../ui/faults.tsx"
import { counted, formatDuration } from "../../ui/values.tsx"
import { POLL_MS, type Size, type View } from "./live-matches.ts"

interface BehindProps {
  /** The only network whose matches the list shows. */
  readonly network?: string | null | undefined
  readonly children?: ReactNode
}

/** Warns that matches may be missing, or else shows its children. */
export const Behind = ({ network, children }: BehindProps) => {
  const faults = useFaults().data?.faults ?? []
  const blind = faults.filter(({ kind, severity }) => kind === "NETWORK" && severity === "CRITICAL")
  const { size } = new Set(blind.map(({ resource }) => resource).filter((id) => !network || id === network))
  if (size === 0) return children
  return <Status tone="bad">{`${counted(size, "network")} not up to date`}</Status>
}

interface StateProps extends Pick<BehindProps, "network"> {
  readonly view: View
  readonly size: Size
  readonly isPaused: boolean
  /** What to do while matches are too fast to follow. */
  readonly advice?: string
}

/**
 * The sign "Live" of a list, or why it is not. A list that follows the server is live only while the server follows its
 * chains.
 */
export const LiveState = ({
  view: { error, isSampling, isUncounted },
  size,
  isPaused,
  network,
  advice,
}: StateProps) => {
  const isLost = useStore(connection) === "lost"
  if (isLost || error !== null) return <Status tone="bad">Not live</Status>
  if (isUncounted)
    return (
      <>
        <Status tone="neutral">{isPaused ? "Paused" : "Too fast to follow"}</Status>
        <span className="muted">The matches below may have been retracted since.</span>
      </>
    )
  if (isPaused) return <Status tone="neutral">Paused</Status>
  if (isSampling)
    return (
      <>
        <Status tone="neutral">Too fast to follow</Status>
        <span className="muted">
          Showing the newest {size.page} every {formatDuration(POLL_MS)}. {advice}
        </span>
      </>
    )
  return (
    <Behind network={network}>
      <Status tone="good">Live</Status>
    </Behind>
  )
}
