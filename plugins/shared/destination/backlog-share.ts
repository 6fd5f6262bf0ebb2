/* Decides how much of a backlog the next message takes. */
import { MAX_WAIT_MS, type Rate } from "./rate.ts"

/** What a delivery needs: a new message, an edit of its original, or a reply to a combined message. */
export type Kind = "new" | "edit" | `reply to ${string}`

export interface Backlog {
  readonly kinds: ReadonlyArray<Kind>
  /** Whether a critical match waits. */
  readonly isUrgent: boolean
  /** How long the backlog has been going out in parts. */
  readonly behindMs: number
}

/** A backlog goes out one by one if the rate allows that within this time. */
const SOON_MS = 5_000

/** How long edits and separate replies may hold up the rest. With the last message, it all takes less than a minute. */
const MAX_HOLD_UP_MS = 25_000

const isReply = (kind: Kind): boolean => kind !== "new" && kind !== "edit"

/** How many deliveries of a backlog the next message takes: one, the first run of one kind, or all. */
export const deliveriesInNextMessage = (
  { kinds, isUrgent, behindMs }: Backlog,
  rate: Pick<Rate, "waitFor">,
): number => {
  const first = kinds[0]!
  const runs = kinds.filter((kind, i) => kind !== kinds[i - 1])
  const replies = runs.filter(isReply)
  // Separate runs would give a combined message several replies.
  if (new Set(replies).size < replies.length) return kinds.length

  const requests = kinds.reduce((sum, kind) => sum + (kind === "edit" ? 2 : kind === "new" ? 1 : 0), replies.length)
  if (!isReply(first) && rate.waitFor(requests) <= SOON_MS) return 1

  const run = runs.length === 1 ? kinds.length : kinds.findIndex((kind) => kind !== first)
  let edits = first === "edit" ? 1 : 0
  // One request is kept in reserve, because requests take time too.
  while (edits > 0 && edits < run && rate.waitFor(edits + 3) <= MAX_WAIT_MS) edits++
  if (behindMs + rate.waitFor(runs.length + edits) > (isUrgent ? SOON_MS : MAX_HOLD_UP_MS)) return kinds.length
  return first === "edit" ? edits : run
}
