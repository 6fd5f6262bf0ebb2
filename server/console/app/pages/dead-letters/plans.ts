/* What can be done with dead letters, as jobs. */
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { ApiError, request } from "../../api/request.ts"
import { counted } from "../../ui/values.tsx"
import type { Plan, Step } from "./job.ts"

export interface Filter {
  readonly network?: string
  readonly sink?: string
  readonly monitor?: string
  readonly group?: string
}

export const GROUPS = graphql(`
  query DeadLetterGroups($network: ID, $sink: ID, $monitor: ID, $group: ID) {
    deadLetters(network: $network, sink: $sink, monitor: $monitor, group: $group, first: 1) {
      totalCount
    }
    deadLetterGroups(network: $network, sink: $sink, monitor: $monitor, group: $group, first: 1000) {
      id: group
      sink
      cause
      code
      reason
      count
      canonical
      retractions
      networks
      oldestAt
      newestAt
    }
  }
`)

export type Group = ResultOf<typeof GROUPS>["deadLetterGroups"][number]

/** The dead letters that a filter selected when it was read. */
export interface Selection {
  readonly filter: Filter
  readonly total: number
  readonly groups: ReadonlyArray<Group>
}

/** Whether the monitor has failed on its events, so that they may not be matches. */
export const isUnjudged = ({ code }: Group): boolean => ["unread_state", "predicate", "gate"].includes(code)

/** Whether its dead letters are payments that are set aside, which are only sent one by one. */
export const isSetAside = ({ code }: Group): boolean => code === "set_aside"

export const sumOf = (groups: ReadonlyArray<Group>, key: "count" | "canonical" | "retractions"): number =>
  groups.reduce((sum, group) => sum + group[key], 0)

const REPLAY = graphql(`
  mutation ReplayDeadLetters($network: ID, $sink: ID, $monitor: ID, $group: ID, $first: Int, $after: String) {
    replayDeadLetters(
      network: $network
      sink: $sink
      monitor: $monitor
      group: $group
      kind: MATCH
      ended: false
      first: $first
      after: $after
    ) {
      delivered
      matched
      unmatched
      failed
      skipped
      whySkipped
      endCursor
    }
  }
`)

const DISCARD = graphql(`
  mutation DiscardDeadLetters($network: ID, $sink: ID, $monitor: ID, $group: ID, $first: Int!, $until: DateTime!) {
    discardDeadLetters(
      network: $network
      sink: $sink
      monitor: $monitor
      group: $group
      all: true
      first: $first
      until: $until
    )
  }
`)

const OFFER = graphql(`
  mutation OfferRetractions($network: ID!, $sink: ID!) {
    offerRetractions(network: $network, sink: $sink)
  }
`)

const REPLAY_ONE = graphql(`
  mutation ReplayDeadLetter($id: ID!, $sendUnjudged: Boolean) {
    replayDeadLetter(id: $id, sendUnjudged: $sendUnjudged) {
      delivered
      warning
      deadLetter {
        reason
      }
    }
  }
`)

const DISCARD_ONE = graphql(`
  mutation DiscardDeadLetter($id: ID!) {
    discardDeadLetter(id: $id)
  }
`)

type Steps = AsyncGenerator<Step>

interface Lane {
  readonly network: string
  readonly sink: string
}

const LANE_ERRORS = new Set(["CONFLICT", "NOT_FOUND", "NOT_OWNER"])

/** Runs `steps` for each sink of each network on its own, so that one that is down or paused holds up no other. */
async function* byLane(groups: ReadonlyArray<Group>, steps: (lane: Lane) => Steps): Steps {
  for (const [sink, ofSink] of Map.groupBy(groups, (group) => group.sink)) {
    for (const network of new Set(ofSink.flatMap(({ networks }) => networks))) {
      try {
        yield* steps({ network, sink })
      } catch (error) {
        if (!(error instanceof ApiError && LANE_ERRORS.has(error.code))) throw error
        yield { reasons: [error.message] }
      }
    }
  }
}

/**
 * The bounds on the dead letters of one request. It should take about `ms`, so that progress shows and a stop is quick,
 * also with a slow receiver.
 */
const STEP = { least: 10, most: 500, ms: 1_000 }

async function* replayLane(filter: Filter): Steps {
  let first = STEP.least
  let after: string | null = null
  do {
    const start = performance.now()
    const { replayDeadLetters: step }: ResultOf<typeof REPLAY> = await request(REPLAY, { ...filter, first, after })
    const reasons = step.failed > 0 ? ["Those that failed again are kept, with their new reason."] : []
    if (step.unmatched > 0) reasons.push("Events that turned out not to match were removed, and not sent.")
    yield {
      succeeded: step.delivered + step.matched,
      dropped: step.unmatched,
      failed: step.failed,
      reasons: [...reasons, ...step.whySkipped],
    }
    // The sink is down. The cursor would lead to the skipped ones, and each step would use up the retries of a few more.
    if (step.delivered + step.matched + step.unmatched === 0 && step.skipped > 0) return
    const fitting = Math.floor((first * STEP.ms) / (performance.now() - start + 1))
    first = Math.max(STEP.least, Math.min(fitting, 2 * first, STEP.most))
    after = step.endCursor
  } while (after !== null)
}

async function* replaySteps({ filter, groups: all }: Selection): Steps {
  const groups = all.filter((group) => !isSetAside(group))
  if (groups.length < all.length)
    yield { reasons: ["No payment that is set aside was sent. Review those, and send or discard each one."] }
  const retractions = sumOf(groups, "retractions")
  const ended = sumOf(groups, "count") - sumOf(groups, "canonical") - retractions
  if (ended > 0) yield { reasons: [`${counted(ended, "retracted match", "retracted matches")} must not be sent.`] }
  if (retractions > 0) yield { reasons: [`${counted(retractions, "retraction")} can only be resent, not replayed.`] }
  yield* byLane(
    groups.filter(({ canonical }) => canonical > 0),
    (lane) => replayLane({ ...filter, ...lane }),
  )
}

const DISCARD_STEP = 2_000

async function* discardSteps({ filter, total, groups }: Selection): Steps {
  const until = groups.reduce((newest, { newestAt }) => (newestAt > newest ? newestAt : newest), "")
  for (let left = total; left > 0;) {
    const { discardDeadLetters } = await request(DISCARD, { ...filter, until, first: Math.min(left, DISCARD_STEP) })
    if (discardDeadLetters === 0) return yield { reasons: ["The others are being replayed, or were already gone."] }
    left -= discardDeadLetters
    yield { succeeded: discardDeadLetters }
  }
}

async function* once(step: () => Promise<Step>): Steps {
  yield await step()
}

const REPLAYING = { name: "Replay", success: "delivered", canFail: true }
const DISCARDING = { name: "Discard", success: "discarded" }

export const replayAll = (selection: Selection): Plan => ({
  ...REPLAYING,
  total: selection.total,
  steps: replaySteps(selection),
})

/** Plans to discard a selection. It removes no more dead letters than the selection had, and none that is newer. */
export const discardAll = (selection: Selection): Plan => ({
  ...DISCARDING,
  total: selection.total,
  steps: discardSteps(selection),
})

export const resendRetractions = (groups: ReadonlyArray<Group>): Plan => ({
  name: "Resending",
  success: "queued",
  total: sumOf(groups, "retractions"),
  steps: byLane(
    groups.filter(({ retractions }) => retractions > 0),
    (lane) =>
      once(async () => ({
        succeeded: (await request(OFFER, lane)).offerRetractions,
        reasons: ["A retraction that fails again returns to this list. One whose match holds again is skipped."],
      })),
  ),
})

export const replayOne = (id: string, { sendUnjudged = false } = {}): Plan => ({
  ...REPLAYING,
  total: 1,
  steps: once(async () => {
    const { delivered, deadLetter, warning } = (await request(REPLAY_ONE, { id, sendUnjudged })).replayDeadLetter
    if (warning !== null) return { dropped: 1, reasons: [warning] }
    return delivered ? { succeeded: 1 } : { failed: 1, reasons: deadLetter === null ? [] : [deadLetter.reason] }
  }),
})

/** Plans to send a payment that is set aside. It is only queued, since its ledgers may wait for confirmations. */
export const sendPayment = (id: string): Plan => ({ ...replayOne(id), name: "Sending", success: "sent" })

export const discardOne = (id: string): Plan => ({
  ...DISCARDING,
  total: 1,
  steps: once(() => request(DISCARD_ONE, { id }).then(() => ({ succeeded: 1 }))),
})
