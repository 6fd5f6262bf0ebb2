import { Link } from "wouter"
import { silencesInForce, unseenAmount, useIncidents } from "../api/incidents.ts"
import type { Tone } from "../ui/badge.tsx"
import { useFaults } from "../ui/faults.tsx"
import { counted } from "../ui/values.tsx"
import { paths } from "./paths.ts"

const EVERY_MS = 15_000

const toneOf = (all: ReadonlyArray<{ readonly severity: string }>): Tone =>
  all.some(({ severity }) => severity === "CRITICAL") ? "bad" : "warning"

/** What needs attention, on every page. */
export const Counts = () => {
  const incidents = useIncidents(EVERY_MS)
  const faults = useFaults(EVERY_MS)
  const counts: Array<readonly [Tone, string]> = []
  if (incidents.data !== undefined) {
    const { firing } = incidents.data
    const unseen = unseenAmount(incidents.data)
    const silences = silencesInForce(incidents.data)
    const messages = firing.groups.flatMap(({ alerts }) => alerts.map(({ message }) => message))
    if (unseen !== undefined) counts.push(["bad", `${unseen} unacknowledged`])
    if (firing.totalCount > 0) counts.push([toneOf(messages), counted(firing.totalCount, "alert")])
    if (silences > 0) counts.push(["warning", counted(silences, "silence")])
  }
  if (faults.data?.faults.length) counts.push([toneOf(faults.data.faults), counted(faults.data.faults.length, "fault")])
  if (incidents.isError || faults.isError) counts.push(["bad", "State unknown"])
  return (
    counts.length > 0 && (
      <Link href={paths.overview()} className="sidebar-counts">
        {counts.map(([tone, text]) => (
          <span key={text} className="badge" data-tone={tone}>
            {text}{" "}
          </span>
        ))}
      </Link>
    )
  )
}
