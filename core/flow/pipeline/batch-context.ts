import type { Effect } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { ActivityCounter } from "./activity.ts"
import type { makeAlerts } from "./alerts/alerts.ts"
import type { Committer, CommitterOptions } from "./committer.ts"
import type { MatchReport } from "./matcher.ts"

/** What the live and the late batches of a processor share. Only its one fiber uses them. */
export interface BatchContext extends Pick<CommitterOptions, "checkpoints" | "values"> {
  readonly committed: () => Cursor | null
  readonly committer: Committer
  readonly alerts: Effect.Success<ReturnType<typeof makeAlerts>>
  readonly activity: ActivityCounter
  /** Reports what could not be decoded or evaluated. */
  readonly report: (matched: MatchReport) => Effect.Effect<void, NetworkFault>
}
