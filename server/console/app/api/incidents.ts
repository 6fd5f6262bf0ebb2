import { graphql, type ResultOf } from "./graphql.ts"
import { useApi } from "./queries.ts"

export const OpenAlert = graphql(`
  fragment OpenAlert on Match {
    id
    monitor
    network
    needsAcknowledgement
    acknowledgement {
      by
    }
    alert {
      key
      since
    }
    message {
      title
      severity
      text
    }
    silences {
      until
      sinks
    }
  }
`)

const INCIDENTS = graphql(
  `
    query Incidents {
      firing {
        totalCount
        groups {
          monitor
          count
          alerts {
            ...OpenAlert
          }
        }
      }
      unacknowledged {
        cursor
        hasMore
        groups {
          monitor
          count
          hasMore
          newest {
            id
            network
            time
            message {
              title
              text
            }
          }
        }
      }
      silences {
        id
      }
      enabled: searchMonitors(enabled: true, first: 1) {
        totalCount
      }
    }
  `,
  [OpenAlert],
)

export type OpenAlert = ResultOf<typeof OpenAlert>
export type Incidents = ResultOf<typeof INCIDENTS>

/** The navigation and the page share one request, so they agree. */
export const useIncidents = (everyMs: number) => useApi(INCIDENTS, {}, { everyMs })

/** What the navigation has read. */
export const useKnownIncidents = (): Incidents | undefined => useApi(INCIDENTS, {}, { enabled: false }).data

/** The unacknowledged matches, without a monitor's only one if that is listed as an open alert. */
export const unseenOf = ({ firing, unacknowledged }: Incidents) => {
  const listed = new Set(firing.groups.flatMap(({ alerts }) => alerts.map(({ id }) => id)))
  const groups = unacknowledged.groups.filter(({ count, newest }) => count > 1 || !listed.has(newest.id))
  const count = groups.reduce((sum, group) => sum + group.count, 0)
  const isMore = unacknowledged.hasMore || groups.some(({ hasMore }) => hasMore)
  return { groups, count, amount: `${count.toLocaleString("en-US")}${isMore ? "+" : ""}` }
}
