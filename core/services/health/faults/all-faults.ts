import { Clock, type Duration, Effect } from "effect"
import { Actions } from "../../../actions/actions.ts"
import type { StuckAction } from "../../../actions/model/stuck-action.ts"
import { COUNTED } from "../../../actions/store/views.ts"
import type { ActionView } from "../../../actions/operate/views.ts"
import { counted } from "../../../base/format.ts"
import { isOfDatabase } from "../../../model/causes.ts"
import type { Hold } from "../../../model/hold/hold.ts"
import { asNumberedText } from "../../../model/hold/steps.ts"
import { Cluster, type Server } from "../../../runtime/cluster/cluster.ts"
import type { Leftover } from "../../../definitions/seeds/leftovers.ts"
import type { RuleStatus } from "../../../definitions/views.ts"
import type { Trouble } from "../../../plugin/trouble.ts"
import { isUnjudgedReason, setAsideIn } from "../../../storage/letter-reason.ts"
import { Activity } from "../../activity.ts"
import type { AllConditions, Conditions } from "../conditions.ts"
import { type DeadLetterGroup, DeadLetters } from "../../dead-letters.ts"
import type { RereadView } from "../../resources/reread-view.ts"
import { Resources } from "../../resources.ts"
import { type Fault, faultOf, troubleFault } from "./fault.ts"
import { incidentFault } from "./incident-faults.ts"
import { monitorFaults } from "./monitor-faults.ts"
import { despiteDatabase, journalGapFault, networkFaults } from "./network-faults.ts"
import { sinkFault } from "./sink-faults.ts"
import { watchFaults } from "./watch-faults.ts"

/** How many groups of dead letters are read, the largest first. */
const LETTER_GROUPS = 100

const serverFaults = ({ storage, troubles }: Conditions): ReadonlyArray<Fault> => {
  const fault = (trouble: Pick<Trouble, "cause" | "labels" | "detail"> & Pick<Fault, "since">): Fault => {
    // Only a network knows why a write failed.
    const detail = trouble.detail ?? (isOfDatabase(trouble) ? storage : null)
    const {
      server: resource = null,
      plugin,
      setting,
      action,
      task: subject = plugin ?? setting ?? action,
    } = trouble.labels
    const found = troubleFault({ ...trouble, detail }, { kind: "server", resource, ...(subject && { subject }) })
    return action === undefined ? found : { ...found, text: `action ${action}: ${found.text}` }
  }
  const own = troubles.filter(
    ({ cause, labels }) =>
      cause !== "action_blind" &&
      cause !== "commits_lost" &&
      !("network" in labels || "sink" in labels || "node" in labels),
  )
  // Every server reports it.
  const loss = troubles.find(({ cause }) => cause === "commits_lost")
  const isUnexplained = storage !== null && !own.some(isOfDatabase)
  return [
    ...own,
    ...(loss === undefined ? [] : [{ ...loss, labels: {} }]),
    ...(isUnexplained ? [{ cause: "database_down", labels: {}, detail: null, since: null }] : []),
  ].map(fault)
}

const ofHold = ({ text, steps, since }: Hold): Fault => ({
  ...faultOf("on_hold", { kind: "server", resource: null, text, since }),
  remedy: asNumberedText(steps),
})

const ofServer = ({ address }: Server): Fault =>
  faultOf("server_unreachable", {
    kind: "server",
    resource: address,
    text: "it is a member of the cluster, but does not answer the server that was asked",
  })

const codeOfLetters = ({ autoReplay, canonical, reason }: DeadLetterGroup) => {
  const setAside = setAsideIn(reason)
  if (setAside !== undefined) return setAside.code
  if (autoReplay) return "dead_letters_resent"
  if (canonical === 0) return "dead_letters_ended"
  return isUnjudgedReason(reason) ? "dead_letters_unjudged" : "dead_letters"
}

const ofDeadLetters = (group: DeadLetterGroup): Fault =>
  faultOf(codeOfLetters(group), {
    kind: "sink",
    resource: group.sink,
    instance: group.id,
    count: group.canonical,
    text: `it has ${counted(group.count, "dead letter")}: ${group.reason}`,
    since: group.oldestAt,
  })

/**
 * The fault of a network whose recheck has ended incomplete, if it has. A recheck can outlive its request, and then
 * nobody gets its report.
 */
const ofRecheck = ({ id, state, error, skipped, ...whole }: RereadView): ReadonlyArray<Fault> => {
  if (error === null || state === "RUNNING" || state === "CANCELLED") return []
  const missed = state === "FAILED" ? [{ from: whole.from, to: whole.to ?? whole.from }] : skipped
  const from = Math.min(...missed.map((range) => range.from))
  const to = Math.max(...missed.map((range) => range.to))
  const text = `its last recheck is incomplete: ${error}`
  return [faultOf("recheck_incomplete", { kind: "network", resource: id, text, blocks: { from, to } })]
}

const ofRules = (kind: "route" | "silence", rules: ReadonlyArray<RuleStatus & { readonly id: string }>) =>
  rules.flatMap(({ id, warning: text }) =>
    text === null ? [] : faultOf(`${kind}_warning`, { kind, resource: id, text }),
  )

const ofLeftover = ({ kind, id, text, remedy }: Leftover): Fault => ({
  ...faultOf(
    "resource_left_over",
    kind === "list" ? { kind: "server", resource: null, text: `list ${id}: ${text}` } : { kind, resource: id, text },
  ),
  remedy,
})

const HALTED = ["failed", "parked"] as const

const ofAction = ({ name, counts }: ActionView, stuck: ReadonlyArray<StuckAction>): ReadonlyArray<Fault> =>
  HALTED.flatMap((state) => {
    const stores = counts.filter((one) => one.state === state)
    // Possible duplicates, held deliveries and those of a missing action have faults of their own, with other advice.
    const own = stuck.filter((one) => one.name === name && one[state])
    const explained = own.reduce((sum, one) => sum + one[state]!, 0)
    const hasDuplicates = state === "parked" && own.some(({ cause }) => cause !== "on_hold")
    const total = stores.reduce((sum, { deliveries }) => sum + deliveries, 0) - explained
    if (total <= 0) return []
    const caution = hasDuplicates ? " besides its possible duplicates, which you must settle before any bulk retry" : ""
    const isCapped = stores.some(({ deliveries }) => deliveries >= COUNTED)
    return faultOf(`action_${state}`, {
      kind: "action",
      resource: name,
      text: `it has ${isCapped ? "at least " : ""}${counted(total, `${state} delivery`, `${state} deliveries`)}${caution}`,
      since: Math.min(...stores.map(({ oldest }) => oldest)),
    })
  })

const ofStuckAction = ({ name, cause, text, remedy, since }: StuckAction): Fault => ({
  ...faultOf(cause, { kind: "action", resource: name, text, since }),
  remedy,
})

/** One fault for each action with the trouble `action_blind`, although each server that has the action reports it. */
const ofBlindActions = (troubles: ReadonlyArray<Trouble>): ReadonlyArray<Fault> => {
  const blind = troubles.filter(({ cause }) => cause === "action_blind")
  return Array.from(new Map(blind.map((one) => [one.labels["action"] ?? null, one])), ([resource, trouble]) =>
    troubleFault(trouble, { kind: "action", resource }),
  )
}

/** The fault of a list of faults that lacks a part. */
export const incompleteFault = (reason: string): Fault =>
  faultOf("status_incomplete", {
    kind: "server",
    resource: null,
    text: `a part of the state could not be read, so faults may be missing: ${reason}`,
  })

export type FaultSources = Resources | DeadLetters | Activity | Actions

export interface FaultList {
  /** The faults, the critical ones first. */
  readonly faults: ReadonlyArray<Fault>
  /** False if the database or a server did not answer, so that a fault that is missing may still last. */
  readonly isComplete: boolean
}

/**
 * The faults that these conditions and the stored state amount to.
 * @param usualWait how long to wait for each stored part, unless the database is known to fail
 */
export const faultsFrom = Effect.fnUntraced(function* (
  conditions: AllConditions,
  usualWait: Duration.Input & string = "5 seconds",
): Effect.fn.Return<FaultList, never, FaultSources> {
  const { sinks, networks, troubles } = conditions
  const wait = conditions.storage === null ? usualWait : "1 second"
  const resources = yield* Resources
  const unread = new Set<string>()
  const read = <A, E extends { readonly message: string }, R>(part: Effect.Effect<ReadonlyArray<A>, E, R>) =>
    part.pipe(
      Effect.mapError(({ message }) => message),
      Effect.timeoutOrElse({ duration: wait, orElse: () => Effect.fail(`no answer within ${wait}`) }),
      Effect.catch((reason) => Effect.sync((): ReadonlyArray<A> => (unread.add(reason), []))),
    )
  const parts = yield* Effect.all(
    {
      holds: read(Effect.map(resources.hold, (hold) => (hold === null ? [] : [hold]))),
      backfills: read(resources.backfills),
      deadLetters: read(DeadLetters.use((letters) => letters.groups({}, LETTER_GROUPS))),
      incidents: read(resources.strandedIncidents),
      journalGaps: read(resources.journalGaps),
      rechecks: read(resources.rechecks),
      routes: read(resources.routes),
      silences: read(resources.silences),
      watches: read(resources.watches),
      sinks: read(Activity.use((activity) => activity.sinks(sinks.map(({ id }) => id)))),
      actions: read(Actions.use((actions) => actions.overview(HALTED))),
      stuckActions: read(Actions.use((actions) => actions.stuck)),
      servers: read(Cluster.use((cluster) => cluster.servers)),
    },
    { concurrency: "unbounded" },
  )
  const now = yield* Clock.currentTimeMillis
  const ofSinks = sinks.flatMap((sink, i) => sinkFault(sink, parts.sinks[i], troubles, now) ?? [])
  const ofServers = serverFaults(conditions)
  const isDatabaseFaulty = ofServers.some(isOfDatabase)
  const incomplete = [...(isDatabaseFaulty ? [] : unread)].map(incompleteFault)
  const found = [
    ...ofServers,
    ...parts.holds.map(ofHold),
    ...parts.servers.filter(({ reachable }) => !reachable).map(ofServer),
    ...ofSinks,
    ...networks
      .flatMap((one) => networkFaults(isDatabaseFaulty ? despiteDatabase(one, troubles, ofSinks) : one, troubles))
      // Resuming does not end a hold.
      .filter(({ cause, resource }) => cause !== "network_paused" || !parts.holds[0]?.networks.includes(resource!)),
    ...parts.journalGaps.map(journalGapFault),
    ...parts.deadLetters.map(ofDeadLetters),
    ...parts.incidents.map(incidentFault),
    ...monitorFaults(conditions, parts.backfills),
    ...parts.watches.flatMap(watchFaults),
    ...parts.rechecks.flatMap(ofRecheck),
    ...ofRules("route", parts.routes),
    ...ofRules("silence", parts.silences),
    ...(yield* resources.leftovers).map(ofLeftover),
    ...ofBlindActions(troubles),
    ...parts.actions.flatMap((action) => ofAction(action, parts.stuckActions)),
    ...parts.stuckActions.filter(({ cause }) => cause !== "on_hold").map(ofStuckAction),
    ...incomplete,
  ]
  return {
    faults: found
      .map((fault) => {
        const network = fault.kind === "monitor" ? conditions.networkOf(fault.resource!) : undefined
        return network === undefined ? fault : { ...fault, network }
      })
      .toSorted((a, b) => Number(a.severity === "warning") - Number(b.severity === "warning")),
    isComplete: unread.size === 0 && !isDatabaseFaulty && conditions.isComplete,
  }
})
