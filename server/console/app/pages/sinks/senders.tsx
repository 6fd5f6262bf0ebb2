import { Fragment, type ReactNode } from "react"
import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Section } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { counted, Time } from "../../ui/values.tsx"
import { MonitorName, MonitorStates } from "../monitors/cells.tsx"
import { MonitorState } from "../monitors/state.ts"

const SENDERS = graphql(
  `
    query SinkSenders($id: ID!) {
      all: searchMonitors(first: 1) {
        totalCount
      }
      searchMonitors(sink: $id, first: 10) {
        totalCount
        edges {
          node {
            id
            title
            ...MonitorState
            activity {
              lastMatchAt
            }
          }
        }
      }
      routes {
        id
        sinks {
          id
        }
      }
      silences {
        id
        until
        sinks {
          id
        }
      }
    }
  `,
  [MonitorState],
)

interface Props {
  readonly id: string
  readonly isDestination: boolean
}

const useSenders = (id: string) => useApi(SENDERS, { id }, { everyMs: 15_000 })

const listed = (items: ReadonlyArray<ReactNode>) =>
  items.map((item, i) => (
    <Fragment key={i}>
      {i > 0 && ", "}
      {item}
    </Fragment>
  ))

/** Says why a sink that works gets nothing. If the query fails, `Senders` shows the failure. */
export const WhyQuiet = ({ id, isDestination }: Props) => {
  const { data } = useSenders(id)
  if (data === undefined) return null
  const silences = data.silences.filter(({ sinks }) => sinks?.some((sink) => sink.id === id) ?? isDestination)
  return (
    <>
      {data.searchMonitors.totalCount === 0 && data.all.totalCount > 0 && (
        <Notice
          tone="warning"
          title="No monitor sends to this sink"
          action={
            <WithScope scope="ADMIN">
              <LinkButton href={paths.newRoute({ sink: id })}>Add a route</LinkButton>
            </WithScope>
          }
        >
          It gets nothing until a monitor names it, or a route adds it to monitors.
        </Notice>
      )}
      {silences.length > 0 && (
        <Notice
          tone="warning"
          title="Matches are kept from this sink"
          action={<LinkButton href={paths.silences()}>Open the silences</LinkButton>}
        >
          It gets nothing from the monitors that are silenced by{" "}
          {listed(
            silences.map((silence) => (
              <Fragment key={silence.id}>
                {silence.id} (ends <Time value={silence.until} />)
              </Fragment>
            )),
          )}
          .
        </Notice>
      )}
    </>
  )
}

export const Senders = ({ id }: Pick<Props, "id">) => (
  <Section title="Monitors that send to it">
    <Loaded query={useSenders(id)}>
      {({ searchMonitors: { totalCount, edges }, routes }) => {
        const own = routes.filter(({ sinks }) => sinks.some((sink) => sink.id === id))
        return (
          <>
            <p className="muted">
              {totalCount === 0 ? "None" : counted(totalCount, "monitor")}
              {totalCount > edges.length && `, of which these are the first ${edges.length}`}.{" "}
              {own.length === 0 ? "No route adds this sink" : "Routes that add this sink: "}
              {listed(
                own.map((route) => (
                  <Link key={route.id} href={paths.routes()}>
                    {route.id}
                  </Link>
                )),
              )}
              .
            </p>
            {totalCount > 0 && (
              <Table
                label="Monitors"
                rows={edges.map(({ node }) => node)}
                keyOf={(monitor) => monitor.id}
                columns={[
                  {
                    title: "Monitor",
                    cell: (monitor) => <MonitorName {...monitor} />,
                  },
                  { title: "State", cell: (monitor) => <MonitorStates monitor={monitor} /> },
                  {
                    title: "Network",
                    cell: ({ network }) => <Link href={paths.network(network.id)}>{network.id}</Link>,
                  },
                  {
                    title: "Last match",
                    cell: ({ activity }) => <Time value={activity.lastMatchAt} />,
                    kind: "number",
                  },
                ]}
              />
            )}
          </>
        )
      }}
    </Loaded>
  </Section>
)
