import type { Json, JsonObject } from "../../model/fields.ts"
import type { DeliveryCount, DeliveryRow, DeliveryState } from "../store/views.ts"

export type { DeliveryState } from "../store/views.ts"

/** A delivery of an event to an action, as operators see it. */
export interface DeliveryView extends Omit<DeliveryRow, "pk"> {
  /** The delivery's id, as `<store>:<number>`. */
  readonly id: string
  readonly store: string
  /**
   * The event's payload as JSON, or the event of a match. It may hold your customers' data, so keep it out of logs. What
   * this process's action declares as `Redacted` is masked.
   */
  readonly payload: Json
  /** The JSON Schema of the `result` for `resolve`. Null unless it is `resolvable` and this process has the operation. */
  readonly resultSchema: JsonObject | null
  /** Whether the current state allows `retry`, `resolve` and `cancel`. */
  readonly retryable: boolean
  readonly resolvable: boolean
  readonly cancellable: boolean
}

/** A page of deliveries, ordered by store and then by creation, unless `newestFirst` is set. */
export interface DeliveryPage {
  readonly deliveries: ReadonlyArray<DeliveryView>
  /** The `after` value for the next page. Null at the end. */
  readonly next: string | null
}

/** Selects deliveries. An omitted field matches all. */
export interface DeliveriesFilter {
  readonly state?: DeliveryState
  readonly action?: string
  readonly store?: string
  /** Selects the deliveries of one match and of its retractions, in all its lives. */
  readonly matchId?: string
}

/** Selects a page of the deliveries to actions, for `Actions.list`. */
export interface DeliveriesRequest extends DeliveriesFilter {
  /** In place of `state`: any of these. With `action`, a page cannot miss a delivery that moves between them. */
  readonly states?: ReadonlyArray<DeliveryState>
  /** The id of a delivery, usually `next` of the previous page. */
  readonly after?: string | null
  /** The size of the page. Default: 100. At most 1,000. */
  readonly limit?: number
  /** Begins with the newest delivery of any store. `after` must then be the `next` of such a page. */
  readonly newestFirst?: boolean
}

/** Selects the deliveries for a bulk operation, oldest first. */
export interface ManyRequest<State extends DeliveryState> {
  readonly states: ReadonlyArray<State>
  readonly action?: string
  readonly store?: string
  /** Skips the deliveries with another code. Cancelling `maybe_duplicate` also skips the events and blocks with a delivery that has not run. */
  readonly code?: string
  /** `next` of the previous call. */
  readonly after?: string | null
  /** The most deliveries to change. Default: 500. At most 10,000. */
  readonly limit?: number
}

/** The result of a bulk operation. */
export interface ManyOutcome {
  readonly changed: number
  /** Deliveries that were skipped because their outcome is unknown or they changed concurrently. */
  readonly skipped: number
  /** The `after` value for the next page. Null at the end. */
  readonly next: string | null
}

/** A delivery's call to a provider, without its arguments and result. */
export interface CallView {
  /** The call's index, from 0. */
  readonly place: number
  readonly operation: string
  /** The idempotency key that it was sent with. */
  readonly key: string
  /** `intent`: its outcome is unknown. `done`: its result is recorded. `failed`: it was refused or counts as not done. */
  readonly state: "intent" | "done" | "failed"
  /** When the call was sent, in ms since 1970. A repeat after an unknown outcome keeps the first time. */
  readonly sentAt: number
}

/** A declared action, or a removed one that still has deliveries. */
export interface ActionView {
  readonly name: string
  /** Whether the program declares the action. */
  readonly declared: boolean
  /** Set if a declared action has other names, from before a rename or a rollback. It runs their deliveries too. */
  readonly otherNames?: ReadonlyArray<string>
  readonly subscriptions: ReadonlyArray<{
    /**
     * The event type that the action subscribes to. It is `match:<monitor>` for a monitor's matches and retractions.
     */
    readonly type: string
    /** The version of the payload schema. */
    readonly version: number
    /** The monitor that it subscribes to. Null for an event type. */
    readonly monitor: string | null
  }>
  /** How many deliveries it has, by store and state. */
  readonly counts: ReadonlyArray<DeliveryCount & { readonly store: string }>
}

/** An action that this process declares, that another one announces, or that only has deliveries. */
export interface KnownAction extends Omit<ActionView, "counts"> {
  /** Whether another process has it that runs, or may be restarting. */
  readonly elsewhere: boolean
  /** Set if it is `elsewhere` only in processes that have stopped. */
  readonly stopped?: true
  /** Set if it is retired, and so gets no events. */
  readonly retired?: true
  /** Set if a declared action once subscribed to other monitors, which may be deleted. */
  readonly formerMonitors?: ReadonlyArray<string>
  /** The types that it gets in any process. If no process has it, those of its newest deliveries. */
  readonly eventTypes: ReadonlyArray<string>
}

/** A delivery's change of state in this process. */
export interface DeliveryChange {
  readonly id: string
  readonly store: string
  readonly action: string
  readonly event: string
  readonly state: DeliveryState
  readonly code: string | null
}

/** What an operator found out about a call of unknown outcome. */
export type CallOutcome =
  | {
      readonly done: true
      /** The call's result, as JSON that matches the operation's output schema. */
      readonly result: unknown
    }
  | {
      /** The call is sent again under a new idempotency key. So if it was carried out after all, it happens twice. */
      readonly done: false
    }
