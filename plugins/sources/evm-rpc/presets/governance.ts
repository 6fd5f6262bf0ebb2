import type { Inspected } from "../inspection/inspect.ts"
import type { QueueName } from "../selectors/queue.ts"
import { STANDARDS } from "../standards/index.ts"
import { EXECUTIONS } from "../standards/safe.ts"
import { alarmSelector, declares, eventSelector, mayEmit } from "./events.ts"
import { DEFAULT_SENTENCE, is, labelOf, preset, unless } from "./preset.ts"
import { waitingCalls } from "./waiting.ts"

const needsSafe = (subject: Inspected) => unless(is(subject, "safe"), subject, "a Safe")

const BOTH_VERSIONS =
  "Safe 1.4.1 indexes arguments that 1.3.0 does not. Both forms are listed, because a Safe can migrate."

export const safeExecuted = preset({
  name: "safe-executed",
  description: "A Safe runs a transaction of its owners or of a module, with or without success.",
  reveals: "activity",
  misfit: needsSafe,
  generate: (safe) => [
    {
      title: `${labelOf(safe)} ran a transaction`,
      severity: "info",
      selector: { ...eventSelector(safe, Object.keys(EXECUTIONS)), include: ["transaction", "calls"] },
      message: `${DEFAULT_SENTENCE}{% if event.args.module is defined %}. A module needs no signatures.{% endif %}`,
      comments: { selector: BOTH_VERSIONS },
    },
  ],
})

/** The events with which the timelocks of OpenZeppelin and Compound schedule a call. */
const SCHEDULED = STANDARDS.timelock.queues!.map(({ added }) => added)

/**
 * Whether a contract's calls can be followed while they wait. It must log them in the usual form, and be in a watch, whose
 * other monitors say what would page. Otherwise only the event is reported.
 */
const isFollowable = (subject: Inspected, form: string): boolean =>
  subject.facts.isWatched && mayEmit(subject, [form]) && alarmSelector(subject, [form]).event.length === 1

/** The kind of queue that a timelock, a Delay or an AccessManager is, if its calls are to be followed. */
const queueOf = (subject: Inspected): QueueName | null => {
  if (is(subject, "zodiac-delay")) return "zodiac-delay"
  const { name, added } = STANDARDS.timelock.queues!["getMinDelay" in subject.facts.answers ? 0 : 1]!
  if (is(subject, "timelock")) return isFollowable(subject, added) ? name : null
  return is(subject, "access-manager") ? "access-manager" : null
}

export const timelockScheduled = preset({
  name: "timelock-scheduled",
  essential: true,
  description: "A call is scheduled in a timelock.",
  misfit: (subject) =>
    unless(
      is(subject, "timelock", "zodiac-delay", "access-manager") || declares(subject, SCHEDULED),
      subject,
      "a timelock",
    ),
  generate: (timelock) => {
    const title = `Call scheduled in ${labelOf(timelock)}`
    const queue = queueOf(timelock)
    if (queue !== null) return [waitingCalls(timelock, queue, title)]
    const selector = { ...alarmSelector(timelock, SCHEDULED), include: ["transaction", "calls"] }
    return [{ title, severity: "warning", selector, message: DEFAULT_SENTENCE }]
  },
})

const PROPOSED = STANDARDS.governor.queues!.map(({ added }) => added)

/** Venus's event. The type chooses one of several timelocks, so such a proposal is judged only once it waits there. */
const TYPED_PROPOSAL = PROPOSED[0]!.replace(")", ", uint8 proposalType)")

export const proposalCreated = preset({
  name: "proposal-created",
  essential: true,
  description: "A proposal is made to a governor.",
  misfit: (subject) => unless(is(subject, "governor") || declares(subject, PROPOSED), subject, "a governor"),
  generate: (governor) => {
    if (is(governor, "governor") && isFollowable(governor, PROPOSED[0]!))
      return [waitingCalls(governor, "governor", `Proposal in ${labelOf(governor)}`)]
    const forms = mayEmit(governor, [TYPED_PROPOSAL]) ? [TYPED_PROPOSAL] : PROPOSED
    const selector = { ...alarmSelector(governor, forms), include: ["calls"] }
    return [{ title: `New proposal in ${labelOf(governor)}`, severity: "info", selector, message: DEFAULT_SENTENCE }]
  },
})
