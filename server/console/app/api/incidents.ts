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
        from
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

/** Polls the open alerts and unacknowledged matches. The navigation and the page share one request, so they agree. */
export const useIncidents = (everyMs: number) => useApi(INCIDENTS, {}, { everyMs })

/** The incidents that the navigation has read, without a request of its own. */
export const useKnownIncidents = (): Incidents | undefined => useApi(INCIDENTS, {}, { enabled: false }).data

export const startsLater = ({ from }: { readonly from: string | null }): boolean =>
  from !== null && Date.parse(from) > Date.now()

export const silencesInForce = ({ silences }: Incidents): number => silences.filter((one) => !startsLater(one)).length

export type Unseen = Incidents["unacknowledged"]["groups"][number]

const amountOf = (groups: ReadonlyArray<Unseen>, hasMore: boolean) => {
  const count = groups.reduce((sum, group) => sum + group.count, 0)
  return { count, amount: `${count.toLocaleString("en-US")}${hasMore || groups.some((one) => one.hasMore) ? "+" : ""}` }
}

/** The unacknowledged matches. A monitor's are shown with its newest one if that is listed as an open alert. */
export const unseenOf = ({ firing, unacknowledged: { groups: all, hasMore } }: Incidents) => {
  const listed = new Set(firing.groups.flatMap(({ alerts }) => alerts.map(({ id }) => id)))
  const groups = all.filter(({ newest }) => !listed.has(newest.id))
  const withAlerts = all.filter(({ count, newest }) => count > 1 && listed.has(newest.id))
  return { groups, ...amountOf(groups, hasMore), withAlerts, total: amountOf([...groups, ...withAlerts], hasMore) }
}
