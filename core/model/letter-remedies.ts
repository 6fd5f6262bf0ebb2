/* What the console and the command `dead-letters groups` advise for each cause of a dead letter. */

const MONITOR_FAILED =
  "The monitor failed on these events, so they may not match. Correct it. A replay of the group then sends only the matches."

/** What to do about a group of dead letters, by its code. */
const LETTER_REMEDIES: Readonly<Record<string, string>> = {
  sink_down: "They are sent when the receiver recovers.",
  behind_retraction: "Make the receiver accept retractions, then replay.",
  transient: "Replay when the receiver has recovered.",
  rate_limited: "Reduce the sink's load with a throttle or digests, then replay.",
  too_large: "Shorten the sink's template or raise the receiver's limit, then replay.",
  throttled: "The sink's throttle held them back. Replays are not throttled.",
  sink_paused: "Resume the sink, then replay.",
  sink_missing: "Create the sink again and resend, or correct the receiver and discard.",
  unread_state:
    "A read or a function failed, so these events may not match. Repair it. A replay of the group then sends only the matches.",
  predicate: MONITOR_FAILED,
  gate: MONITOR_FAILED,
  set_aside:
    "No ledger gets these payments until you decide. Send or discard each one. A replay of the group sends none.",
  permanent: "Fix the sink or its receiver, then replay.",
}

/** What decides the remedy for a group of dead letters. */
interface GroupContent {
  readonly code: string
  /** How many are matches that still hold. Only those can be replayed. */
  readonly canonical: number
  readonly retractions: number
}

/** What to do about a group of dead letters. */
export const remedyOfGroup = ({ code, canonical, retractions }: GroupContent): string | undefined => {
  const remedy = LETTER_REMEDIES[code]
  if (canonical > 0) return remedy
  if (retractions === 0)
    return "A reorg or a rewind has retracted these matches, so they must not be sent. Discard them."
  return code === "sink_down" || code === "sink_missing"
    ? remedy
    : "None of these can be replayed. Resend the retractions once the sink and its receiver accept them."
}
