import { graphql, type ResultOf } from "./graphql.ts"
import { useApi } from "./queries.ts"

const ShownMatch = graphql(`
  fragment ShownMatch on Match {
    id
    network
    time
    event
    sum
    alert {
      firingMatchId
      incident
      key
      since
      status
    }
    message {
      title
      severity
      text
      amount {
        value
        asset
      }
    }
  }
`)

export const OpenAlert = graphql(
  `
    fragment OpenAlert on Match {
      ...ShownMatch
      monitor
      needsAcknowledgement
      acknowledgement {
        by
      }
      lastUpdate {
        ...ShownMatch
      }
      silences {
        until
        sinks
      }
    }
  `,
  [ShownMatch],
)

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
            ...ShownMatch
            firing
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
  [OpenAlert, ShownMatch],
)

export type ShownMatch = ResultOf<typeof ShownMatch>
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

/** Picks the groups of some monitors from the open alerts or the unacknowledged matches. */
export const groupsOf = <Group extends { readonly monitor: string }>(
  monitors: ReadonlyArray<{ readonly id: string }>,
  all: { readonly groups: ReadonlyArray<Group> } | undefined,
) => all?.groups.filter(({ monitor }) => monitors.some(({ id }) => id === monitor)) ?? []

/** Counts unacknowledged critical matches, as in `101+`. Those of open alerts count too. */
export const unseenIn = (groups: ReadonlyArray<Unseen>, hasMoreGroups = false): string | undefined => {
  const count = groups.reduce((sum, group) => sum + group.count, 0)
  const hasMore = hasMoreGroups || groups.some((group) => group.hasMore)
  return count === 0 ? undefined : `${count.toLocaleString("en-US")}${hasMore ? "+" : ""}`
}

export const unseenAmount = ({ unacknowledged: { groups, hasMore } }: Incidents) => unseenIn(groups, hasMore)
