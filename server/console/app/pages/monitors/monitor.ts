import { graphql, type ResultOf } from "../../api/graphql.ts"
import { MonitorState } from "./state.ts"

export const MONITOR = graphql(
  `
    query Monitor($id: ID!) {
      monitor(id: $id) {
        id
        title
        severity
        routine
        ...MonitorState
        labels
        message
        selector
        predicate
        seed
        watch
        revision
        effectiveFrom {
          primary
        }
        gate {
          type
          by
          count
          windowMs
          window
          of
          above
          resolves
          opens
          distinct
          repeat
          repeatWhen
          criticalWhen
          incident
          keys
        }
        sinks {
          id
        }
        effectiveSinks {
          id
          module
          state
          error
          failing
        }
        routes {
          id
          sinks {
            id
          }
        }
        activity {
          events
          hits
          matches
          lastEventAt
          lastMatchAt
          lastSample
        }
        backfill {
          state
          from
          to
          next
          matches
          error
          problems
          notes
          unknown {
            id: matchId
            block
            sink
            reason
          }
          waitingFor
        }
      }
    }
  `,
  [MonitorState],
)

export type Monitor = NonNullable<ResultOf<typeof MONITOR>["monitor"]>

export interface OfMonitor {
  readonly monitor: Monitor
}
