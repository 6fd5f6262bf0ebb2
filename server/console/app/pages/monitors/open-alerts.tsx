import { graphql } from "../../api/graphql.ts"
import { OpenAlert } from "../../api/incidents.ts"
import { useApi } from "../../api/queries.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { counted } from "../../ui/values.tsx"
import { AlertRow } from "../overview/alert-row.tsx"

const ALERTS = graphql(
  `
    query AlertsOfMonitor($monitor: ID!, $after: String) {
      alerts(monitor: $monitor, after: $after, first: 10) {
        pageInfo {
          hasNextPage
          endCursor
        }
        edges {
          node {
            ...OpenAlert
          }
        }
      }
    }
  `,
  [OpenAlert],
)

export const OpenAlerts = ({ monitor, count }: { readonly monitor: string; readonly count: number }) => {
  const paging = usePaging({ monitor })
  const query = useApi(ALERTS, { monitor, after: paging.cursor }, { everyMs: 10_000, keepPrevious: true })
  return (
    <Section
      title={counted(count, "open alert")}
      actions={query.data && <Pager paging={paging} next={nextOf(query.data.alerts.pageInfo)} />}
    >
      <Loaded query={query}>
        {({ alerts }) => (
          <ul className="overview-list panel">
            {alerts.edges.map(({ node }) => (
              <AlertRow key={node.id} match={node} />
            ))}
          </ul>
        )}
      </Loaded>
    </Section>
  )
}
