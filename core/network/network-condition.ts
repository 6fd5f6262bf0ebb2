import type { CheckpointView, NetworkState } from "../definitions/views.ts"
import { PipelineStatus } from "../delivery/status.ts"
import type { Cursor } from "../model/cursor.ts"
import type { Pipeline } from "../pipeline/pipeline.ts"
import type { SinkBacklog } from "./backlog.ts"
import type { Orphans } from "./orphans.ts"
import type { Readiness } from "./readiness.ts"
import type { RunningSource } from "./running-source.ts"

/** What a network does at present. */
export interface NetworkActivity {
  readonly state: NetworkState
  readonly error: string | null
  readonly waitingFor: string | null
  readonly warning: string | null
  readonly checkpoint: CheckpointView | null
  readonly head: Cursor | null
  readonly inFlightEvents: number
  /** It only waits for a monitor: nothing is wrong. */
  readonly idle: boolean
  readonly backlogs: ReadonlyArray<SinkBacklog>
  readonly orphans: ReadonlyArray<Orphans>
}

/** How a supervisor is to end: leave what is owed to the next start, or finish first what is being taken back. */
export type Ending = "leave" | "finish"

/** What a supervisor and its parts know of their network; written by them, read by views. */
export class NetworkCondition {
  status = new PipelineStatus()
  pipeline: Pipeline | null = null
  source: RunningSource | null = null
  /** Why a setting has no effect. */
  warning: string | null = null
  checkpoint: CheckpointView | null = null
  phase: "working" | "draining" | "completed" = "working"
  ending: Ending | null = null
  /** Stored: an operator lets the network rest. */
  paused = false
  /** Counts writes of the pause flag, to recognise a read that is out of date. */
  pauseChanges = 0
  /** Why the network is FAILED; the next command tries again. */
  failure: string | null = null
  /** Why the last pipeline broke. */
  fault: string | null = null
  /** Which FAILED sinks the network goes on without, in words; empty when there are none. */
  without = ""
  /** Who runs the network instead of this process. */
  heldBy: string | null = null
  /** What is being taken back, in words. */
  rollback: string | null = null
  /** What is owed to each sink, as of the last count; nothing while another process runs the network. */
  backlogs: ReadonlyArray<SinkBacklog> = []
  /** Counted with the backlogs. */
  orphans: ReadonlyArray<Orphans> = []

  /** @param now in ms */
  activity(readiness: Readiness, now: number): NetworkActivity {
    const { status, pipeline, phase } = this
    const working = pipeline !== null && (status.reading || phase === "completed")
    const waits = readiness._tag === "Waiting" && !(readiness.idle && working) && !this.#rests
    const waiting = waits ? readiness.reason : null
    const trouble = this.#trouble(now)
    return {
      state: this.#state(working),
      error: trouble ?? waiting,
      waitingFor: this.source?.waitingFor ?? null,
      warning: this.warning,
      checkpoint: this.checkpoint,
      head: status.head,
      inFlightEvents: pipeline?.inFlight() ?? 0,
      idle: waits && trouble === null && readiness.idle,
      backlogs: this.backlogs,
      orphans: this.orphans,
    }
  }

  get #rests(): boolean {
    return this.paused || this.heldBy !== null || this.rollback !== null
  }

  #trouble(now: number): string | null {
    const trouble = this.status.trouble(now)
    if (this.heldBy !== null) return trouble
    if (this.rollback !== null) return trouble === null ? null : `${this.rollback}: ${trouble}`
    return (this.paused ? null : this.failure) ?? this.fault ?? trouble
  }

  #state(working: boolean): NetworkState {
    if (this.heldBy !== null) return "STANDBY"
    if (this.rollback !== null) return "INVALIDATING"
    if (this.phase === "draining") return "DRAINING"
    if (this.paused) return "PAUSED"
    if (this.failure !== null) return "FAILED"
    return working ? "RUNNING" : "STARTING"
  }
}
