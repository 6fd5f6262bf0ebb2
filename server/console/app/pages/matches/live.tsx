import type { ReactNode } from "react"
import { Status } from "../../ui/badge.tsx"
import { useFaults } from "../../ui/faults.tsx"
import { counted } from "../../ui/values.tsx"

/** Warns that matches may be missing, or else shows its children. */
export const Behind = ({ children }: { readonly children?: ReactNode }) => {
  const faults = useFaults().data?.faults ?? []
  const blind = faults.filter(({ kind, severity }) => kind === "NETWORK" && severity === "CRITICAL")
  const { size } = new Set(blind.map(({ resource }) => resource))
  if (size === 0) return children
  return <Status tone="bad">{`${counted(size, "network")} not up to date`}</Status>
}

/**
 * The sign "Live" of a list, or a warning in its place. A list that follows the server is live only while the server
 * follows its chains.
 */
export const Live = () => (
  <Behind>
    <Status tone="good">Live</Status>
  </Behind>
)
