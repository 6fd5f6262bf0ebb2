import { type Effect, Latch } from "effect"
import { Signal } from "../base/signal.ts"
import type { SecretFiles } from "../definitions/secret-files.ts"
import type { CheckpointView, NetworkState } from "../definitions/views.ts"
import type { Cursor } from "../model/cursor.ts"
import { NetworkStatus } from "../ownership/status.ts"
import type { Pipeline } from "../pipeline/pipeline.ts"
import type { InterestSet, Resume, Source } from "../plugin/source.ts"
import type { StorageError } from "../storage/error.ts"
import type { SinkBacklog } from "./backlog.ts"
import type { Orphans } from "./orphans.ts"
import type { Readiness } from "./readiness.ts"

/** A snapshot of a network for views. */
export interface NetworkActivity {
  readonly state: NetworkState
  readonly error: string | null
  readonly waitingFor: string | null
  readonly warning: string | null
  readonly checkpoint: CheckpointView | null
  readonly head: Cursor | null
  readonly inFlightEvents: number
  /** The network is only waiting for a monitor, which is not an error. */
  readonly idle: boolean
  readonly backlogs: ReadonlyArray<SinkBacklog>
  readonly orphans: ReadonlyArray<Orphans>
}

/**
 * `leave`: shut down, and leave undelivered rows to the next start. `finish`: send all retractions before a deletion.
 */
export type Ending = "leave" | "finish"

/** One run of a network's source, as views and an operator's commands see it. */
export interface RunningSource {
  readonly source: Source<unknown>
  /** As the source's plugin declares it. */
  readonly sinceMargin: number
  readonly pipeline: Pipeline
  readonly interests: () => InterestSet<unknown>
  /** The hashes and records that are stored now. */
  readonly recorded: Effect.Effect<Pick<Resume, "anchors" | "records">, StorageError>
  /** Drains the pipeline and starts another run; completes when this one has ended. */
  readonly restart: Effect.Effect<void>
  /** Completes when the run has ended. */
  readonly ended: Effect.Effect<void>
  /** A normal wait, such as for confirmations. */
  waitingFor: string | null
  /** The chain may have lost everything after this cursor. */
  offeredRewind: Cursor | null
}

/** The mutable state of a network. The supervisor and its parts write it, and views read it. */
export class NetworkCondition {
  status = new NetworkStatus()
  pipeline: Pipeline | null = null
  source: RunningSource | null = null
  /** Why a setting has no effect. */
  warning: string | null = null
  checkpoint: CheckpointView | null = null
  phase: "working" | "draining" | "completed" = "working"
  ending: Ending | null = null
  /** The holder that the network is being handed over to. `done` opens when this process no longer owns it. */
  move: { readonly to: string; readonly done: Latch.Latch } | null = null
  /** Counts the changes of its definition, monitors and sinks. */
  refreshes = 0
  /** Notified when a pipeline opens or is refreshed, and when a reread ends. Its rereads may have changed by then. */
  readonly refreshed = new Signal()
  /** Notified when this process has claimed the network. */
  readonly claimed = new Signal()
  /** The monitors with a backfill that had not begun at that time. */
  awaited: ReadonlyArray<string> = []
  /** For each recheck that may still mint, the first primary whose rows pruning must keep. */
  readonly holds = new Set<() => number>()
  /** Mirrors the stored pause flag. */
  paused = false
  /** Counts writes of the pause flag, to recognise a read that is out of date. */
  pauseChanges = 0
  readonly usesSecretFiles = Latch.makeUnsafe(false)
  /** The secret files that the source was last built from. */
  secretFiles: SecretFiles | null = null
  /** Counts their changes. Each restarts the source. */
  secretChanges = 0
  /** Why the network is FAILED. The next refresh tries again. */
  failure: string | null = null
  /** The fault that the network is recovering from. */
  fault: string | null = null
  /** Describes the FAILED sinks that the network does not wait for; empty if there are none. */
  without = ""
  /** Describes the other process that runs the network, if any. */
  heldBy: string | null = null
  /** Describes the rollback in progress, if any. */
  rollback: string | null = null
  /** As of the last count. Empty while another process runs the network. */
  backlogs: ReadonlyArray<SinkBacklog> = []
  /** Counted with the backlogs. */
  orphans: ReadonlyArray<Orphans> = []

  /** @param now in ms */
  activity(readiness: Readiness, now: number): NetworkActivity {
    const { status, pipeline, phase } = this
    const working = pipeline !== null && (status.reading || phase === "completed")
    const waits = readiness._tag === "Waiting" && !(readiness.idle && working) && !this.#isSuspended
    const waiting = waits ? readiness.reason : null
    const error = this.#error(now)
    return {
      state: this.#state(working),
      error: error ?? waiting,
      waitingFor: this.source?.waitingFor ?? null,
      warning: this.warning,
      checkpoint: this.checkpoint,
      head: status.head,
      inFlightEvents: pipeline?.inFlight() ?? 0,
      idle: waits && error === null && readiness.idle,
      backlogs: this.backlogs,
      orphans: this.orphans,
    }
  }

  get #isSuspended(): boolean {
    return this.paused || this.heldBy !== null || this.rollback !== null
  }

  #error(now: number): string | null {
    const error = this.status.error(now)
    if (this.heldBy !== null) return error
    if (this.rollback !== null) return error === null ? null : `${this.rollback}: ${error}`
    return (this.paused ? null : this.failure) ?? this.fault ?? error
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
