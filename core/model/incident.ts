/* The keys of the incidents at a pager that are no alert's id. */
import { hash } from "node:crypto"

/** The start of the key of a gate's incident. It sorts after the id of every match. */
export const INCIDENT_PREFIX = "incident-"

/** How long blockwatcher waits for an acknowledgement. After that, an incident can only be closed at its pager. */
export const INCIDENT_LASTS_MS = 365 * 86_400_000

/** The key of the incident that the critical matches of one primary share if their gates have this `incident`. */
export const incidentKey = (network: string, name: string, primary: number): string =>
  `${INCIDENT_PREFIX}${primary}-${hash("sha256", JSON.stringify([network, name.trim()]), "hex").slice(0, 32)}`

/** The primary of all of an incident's matches. */
export const primaryOfIncident = (key: string): number => Number.parseInt(key.slice(INCIDENT_PREFIX.length))

/** The key of the incident for the escalation of an alert whose gate has no `incident`. */
export const escalationKey = (alert: string): string => `${alert}-critical`

/** The id of an alert, given either that id or the key of its escalation. */
export const alertIdIn = (key: string): string => key.replace(/-critical$/, "")
