import type { WaitsView } from "../model/confirmations.ts"
import type { Cursor } from "../model/cursor.ts"
import type { JsonObject } from "../model/fields.ts"
import type { MonitorDefinition, NetworkDefinition, SinkDefinition } from "../model/resource.ts"
import type { RouteDefinition, SilenceDefinition } from "../model/routing.ts"
import type { Match } from "../model/sink-event.ts"
import type { AddressProblem, WatchDefinition, WatchedAddress } from "../model/watch.ts"

/**
 * What a network is doing. It reads its source only while it is `RUNNING`. `INVALIDATING` means that it is rolling back
 * after a reorg or a rewind, `DRAINING` that it is finishing what is in flight before it stops, and `STANDBY` that
 * another process runs it. The network's `error` says why it has `FAILED`.
 */
export type NetworkState = "STARTING" | "RUNNING" | "DRAINING" | "INVALIDATING" | "PAUSED" | "FAILED" | "STANDBY"
/** Whether a sink delivers, has been paused, or could not be built. The sink's `error` says why it has `FAILED`. */
export type SinkState = "RUNNING" | "PAUSED" | "FAILED"

/** A network with its current state. Sensitive config fields are masked. */
export interface NetworkView extends NetworkDefinition {
  readonly config: JsonObject
  readonly revision: string
  readonly state: NetworkState
  readonly error: string | null
  /** A stable name for `error`, such as `network_idle`. */
  readonly errorCode: string | null
  /** A normal wait, such as for confirmations. */
  readonly waitingFor: string | null
  /** Why a setting has no effect, and what to do. */
  readonly warning: string | null
  readonly checkpoint: CheckpointView | null
  readonly head: Cursor | null
  /** How far the checkpoint trails the head, in primaries (blocks). Null while the head is unknown. */
  readonly lag: number | null
  /** The lag in seconds of the chain's time, or null while that is unknown. */
  readonly lagSeconds: number | null
  /** Whether a fault says that events are not seen in time, although there may be no `error`. */
  readonly isLate: boolean
  /** False if its positions are not the blocks of a chain. */
  readonly isChain?: boolean
  /** @internal Set if a sink or an action waits for confirmations. */
  readonly waits?: WaitsView
  readonly inFlightEvents: number
  readonly deadLetterCount: number
}

/** The stored position of a network. After a restart, the network continues with the events after `cursor`. */
export interface CheckpointView {
  readonly network: string
  readonly cursor: Cursor
  /** When the checkpoint was stored, in ms since 1970. */
  readonly updatedAt: number
}

/** A monitor's definition with its current state, as `Resources` returns it. */
export interface MonitorView extends MonitorDefinition {
  readonly selector: JsonObject
  /** The monitor's own sinks. Empty if its definition has none. */
  readonly sinks: ReadonlyArray<string>
  /** Set if its definition has `sinks: []`, which says that it needs none. */
  readonly needsNoSink?: true
  /** The monitor's own sinks and those of its routes. */
  readonly effectiveSinks: ReadonlyArray<string>
  readonly revision: string
  readonly effectiveFrom: Cursor | null
  readonly error: string | null
  /** Set if `error` tells only of a normal wait, such as for the first sample. */
  readonly isWaiting?: true
  /** Why it may not do what was meant. */
  readonly warning: string | null
  /** The `warning` without the monitor's silences, which somebody wanted. */
  readonly warningWithoutSilences: string | null
  /** The id of the watch that derives it, if one does. */
  readonly watch?: string
}

/** A sink's definition with its current state, as `Resources` returns it. Sensitive config fields are masked. */
export interface SinkView extends SinkDefinition {
  readonly config: JsonObject
  readonly revision: string
  readonly state: SinkState
  readonly error: string | null
  /** Set if its `confirmations` lack a network that reaches it, or name an unknown one. A put also names risks to payments. */
  readonly warning?: string
}

/** What a route or a silence shows besides its definition. */
export interface RuleStatus {
  readonly revision: string
  /** Why it may not do what was meant. */
  readonly warning: string | null
}

/** A route's definition with its current state, as `Resources` returns it. */
export interface RouteView extends RouteDefinition, RuleStatus {}
/** A silence's definition with its current state, as `Resources` returns it. */
export interface SilenceView extends SilenceDefinition, RuleStatus {}

/** One address of a watch, with what its inspection found and the presets that were chosen for it. */
export interface WatchedAddressView extends WatchedAddress {
  /** What the address is, in one sentence. Null until it was inspected. */
  readonly summary: string | null
  /** When the address was last inspected, in ms since 1970. */
  readonly inspectedAt: number | null
  /** Why it is not watched as its watch says. */
  readonly error: string | null
  readonly problems: ReadonlyArray<AddressProblem>
  /** What was widened, left out or left alone, as sentences. */
  readonly notes: ReadonlyArray<string>
  /** Whether its monitors have yet to be derived from its present choices. */
  readonly deriving: boolean
  /** The latest time, in ms since 1970, until which a monitor keeps its former values. Null if none does. */
  readonly heldUntil: number | null
  /** The presets that it has, each with the wider limits that were chosen against noise. */
  readonly derivedPresets: Readonly<Record<string, Readonly<Record<string, string>>>>
  /** The names of the presets that it gets without a choice, unless they are noise. */
  readonly usualPresets: ReadonlyArray<string>
  /** Whether its last inspection found out anything about who controls it. Null if that is not known. */
  readonly hasController: boolean | null
  /** The ids of the monitors that it derives. */
  readonly monitors: ReadonlyArray<string>
}

/** A watch's definition with the current state of each of its addresses, as `Resources` returns it. */
export interface WatchView extends WatchDefinition {
  readonly addresses: ReadonlyArray<WatchedAddressView>
  readonly revision: string
}

/** A match with its cursor and time, as returned by queries and `testMonitor`. */
export interface MatchView<Event = Match["event"]> extends Match<Event> {
  readonly cursor: Cursor
  readonly time: number | null
}
