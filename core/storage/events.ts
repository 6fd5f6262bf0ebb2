import type { DeclaredConfirmations } from "../model/confirmations.ts"
import type { NetworkDefinition } from "../model/resource.ts"
import type { Queries } from "./queries.ts"

/**
 * The id of the sink whose deliveries commit with the match, as events in the outbox. It is part of the stored format:
 * even a program without actions must cancel these events when it deletes the sink.
 */
export const OUTBOX_SINK = "actions"

const OF_ACTION = `${OUTBOX_SINK}/`

/** The name under which an action's unconfirmed deliveries are stored, in place of a sink. No sink's id has a slash. */
export const recipientOfAction = (action: string): string => OF_ACTION + action

const TO_PARK = "/parked"

/** The name for an action's unconfirmed deliveries that are parked when they are released, so that no retry runs them early. */
export const parkingRecipientOf = (action: string): string => recipientOfAction(action) + TO_PARK

export const isParking = (recipient: string): boolean => recipient.slice(OF_ACTION.length).endsWith(TO_PARK)

/** The code and reason of a delivery that is parked because it could double another. */
export const MAYBE_DUPLICATE = {
  code: "maybe_duplicate",
  reason:
    "another action or monitor got the same event, and no process has both, so one may be the other under a new name",
} as const

/** The columns `code` and `reason` of a new delivery, from an SQL expression for its state. */
export const codeAndReasonSql = (state: string): string =>
  [MAYBE_DUPLICATE.code, MAYBE_DUPLICATE.reason]
    .map((text) => `CASE ${state} WHEN 'parked' THEN '${text}' END`)
    .join(", ")

/** The action that a recipient stands for, or null if it is a sink. */
export const actionOf = (recipient: string): string | null =>
  recipient.startsWith(OF_ACTION) ? recipient.split("/")[1]! : null

/** The type under which a process announces that an action has a call that is not `safe`, so that a rewind can warn. */
export const MAKES_CHANGING_CALLS = "makes changing calls"

/** Whether a delivery is stored as delivered, together with its event. */
export const goesToOutbox = (sink: string, terms: Partial<EventTerms> | undefined): boolean =>
  sink === OUTBOX_SINK && terms?.actions !== undefined

/** The payload encoding that this version writes. A row without an encoding uses encoding 1. */
export const ENCODING = 1

/** The event type of a monitor's matches and retractions. */
export const matchType = (monitor: string): string => `match:${monitor}`

/** The monitor of an event type, or null if the program emits that type. */
export const monitorOfType = (type: string): string | null =>
  type.startsWith(matchType("")) ? type.slice(matchType("").length) : null

/** An action that gets an event of this type. Its delivery is parked if it could double another. */
export interface Recipient {
  readonly action: string
  readonly type: string
  readonly isParked: boolean
}

/** Who gets events, by what processes had announced at one moment. */
export interface Routing {
  /** The recipients that only other processes subscribe. `twins` are the types of other matches of the same event. */
  readonly recipientsOf: (type: string, twins?: ReadonlyArray<string>) => ReadonlyArray<Recipient>
  /** The monitors that any process subscribes to. */
  readonly monitors: () => ReadonlyArray<string>
}

/** An action as one release of a program declares it. */
export interface ActionRelease {
  readonly monitors: ReadonlyArray<string>
  readonly confirmations?: DeclaredConfirmations | undefined
}

/** The actions that other processes announce. */
export interface OtherProcesses {
  /** Reads the announcements, and updates `releases` and `retired`. */
  refresh(): Queries<Routing>
  /** The releases whose confirmations apply, by each name of their action. */
  readonly releases: ReadonlyMap<string, ReadonlyArray<ActionRelease>>
  /** The names of actions that get no more events. */
  readonly retired: ReadonlySet<string>
}

/** The event of a match, before it is stored. */
export interface NewEvent {
  readonly monitor: string
  readonly pk: number
  readonly matchId: string
  readonly life: number
  /** The primary under which the match's deliveries are stored. */
  readonly primary: number
  /** The id that the members of a gate's emission share. */
  readonly emission: string | null
}

/** Turns deliveries to the outbox sink into events. Without it, they are stored like those of any other sink. */
export interface EventTerms {
  /** The names of the actions that subscribe to each monitor. Each gets one delivery per event. */
  readonly actions: ReadonlyMap<string, ReadonlyArray<string>>
  /** The further actions of each monitor, which wait for confirmations on this network. */
  readonly waitingActions?: ReadonlyMap<string, ReadonlyArray<string>>
  /** @internal The processes whose actions get the events too. */
  readonly others?: OtherProcesses
  /** @internal Whether two networks may read the same chain. */
  readonly mayShareChain?: (a: NetworkDefinition, b: NetworkDefinition) => boolean
  /** The W3C trace context to store with new events. */
  readonly traceparent?: string | null
}

/** The current state of a match that has events. */
export interface MatchState {
  /** False if it has been retracted, or a rollback that will retract it has begun. */
  readonly canonical: boolean
  /** Its newest life. */
  readonly life: number
}

/** The name of the runtime's own database among the stores. */
export const RUNTIME_STORE = "runtime"
