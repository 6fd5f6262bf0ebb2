import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { capitalised } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Checkbox, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { LAST_DAY, useSteps } from "../../ui/match-counts.ts"
import { Page } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { NetworkSelect } from "../../ui/pickers.tsx"
import { Sparkline } from "../../ui/plots.tsx"
import { type Column, Table } from "../../ui/table.tsx"
import { useSettled } from "../../ui/typing.ts"
import { counted, formatInteger, sentence, Time } from "../../ui/values.tsx"
import { MonitorName, MonitorStates } from "./cells.tsx"
import { MonitorState } from "./state.ts"
import "./monitors.css"

const SEARCH = graphql(
  `
    query SearchMonitors(
      $text: String
      $network: ID
      $withProblems: Boolean
      $after: String
      $since: DateTime!
      $step: String!
    ) {
      searchMonitors(text: $text, network: $network, withProblems: $withProblems, after: $after, first: 50) {
        totalCount
        pageInfo {
          hasNextPage
          endCursor
        }
        edges {
          node {
            id
            title
            severity
            routine
            gate {
              criticalWhen
            }
            ...MonitorState
            activity {
              events
              matches
              lastMatchAt
            }
            matchCounts(since: $since, step: $step) {
              count
            }
          }
        }
      }
    }
  `,
  [MonitorState],
)

type Monitor = ResultOf<typeof SEARCH>["searchMonitors"]["edges"][number]["node"]

const COLUMNS: ReadonlyArray<Column<Monitor>> = [
  {
    title: "Monitor",
    cell: ({ id, title, enabled, error, warning }) => (
      <>
        <MonitorName id={id} title={title} />
        {enabled && <p className="hint monitors-problem">{sentence(error ?? warning ?? "")}</p>}
      </>
    ),
  },
  { title: "State", cell: (monitor) => <MonitorStates monitor={monitor} /> },
  // Without colour, or every row would look like a warning.
  {
    title: "Severity",
    cell: ({ severity, routine, gate }) =>
      severity === "CRITICAL" ? (
        capitalised(severity)
      ) : (
        <span className="muted">
          {routine ? "Routine" : capitalised(severity)}
          {gate?.criticalWhen && " or critical"}
        </span>
      ),
  },
  { title: "Network", isMinor: true, cell: ({ network }) => network.id },
  { title: "Events", kind: "number", isMinor: true, cell: ({ activity }) => formatInteger(activity.events) },
  { title: "Matches", kind: "number", isMinor: true, cell: ({ activity }) => formatInteger(activity.matches) },
  {
    title: "Last match",
    kind: "number",
    // An edit starts the activity again, but not the counts over time.
    cell: ({ activity: { lastMatchAt }, matchCounts }) =>
      lastMatchAt === null && matchCounts.some(({ count }) => count > 0) ? (
        <span className="muted">before an edit</span>
      ) : (
        <Time value={lastMatchAt} />
      ),
  },
  {
    title: "Last 24 h",
    kind: "number",
    isMinor: true,
    cell: ({ matchCounts }) =>
      matchCounts.some(({ count }) => count > 0) && (
        <Sparkline label="Matches per hour" values={matchCounts.map(({ count }) => count)} />
      ),
  },
]

export const MonitorsPage = () => {
  const [{ text = "", network = "", problems = "" }, setParameters] = useParameters()
  const withProblems = !["", "false"].includes(problems)
  const filter = { text: useSettled(text.trim()) || null, network: network || null, withProblems }
  const paging = usePaging(filter)
  const variables = { ...filter, ...useSteps(LAST_DAY), after: paging.cursor }
  const query = useApi(SEARCH, variables, { everyMs: 10_000, keepPrevious: true })
  const create = (
    <WithScope scope="ADMIN">
      <LinkButton variant="primary" href={paths.newMonitor({ network })}>
        New monitor
      </LinkButton>
    </WithScope>
  )
  const empty = Object.values(filter).some(Boolean) ? (
    <Empty title="No monitors pass this filter">
      A search reads ids, titles, labels, addresses and the names of events.
    </Empty>
  ) : (
    <Empty title="No monitors yet">To make one, paste an address and choose from the presets that fit it.</Empty>
  )
  return (
    <Page title="Monitors" description="What to look for, and where its matches go." actions={create}>
      <div className="filters">
        <TextField
          label="Search"
          isLabelHidden
          type="search"
          placeholder="Name, address, event or label"
          maxLength={500}
          value={text}
          onChange={(value) => setParameters({ text: value })}
        />
        <NetworkSelect
          label="Network"
          isLabelHidden
          value={network}
          onChange={(id) => setParameters({ network: id })}
        />
        <Checkbox isSelected={withProblems} onChange={(isOn) => setParameters({ problems: isOn ? "true" : null })}>
          With problems
        </Checkbox>
      </div>
      <Loaded query={query}>
        {({ searchMonitors: { edges, pageInfo, totalCount } }) => (
          <div className="section">
            <Pager paging={paging} next={nextOf(pageInfo)}>
              {counted(totalCount, "monitor")}
            </Pager>
            {totalCount === 0 ? (
              empty
            ) : (
              <Table label="Monitors" columns={COLUMNS} rows={edges.map(({ node }) => node)} keyOf={({ id }) => id} />
            )}
          </div>
        )}
      </Loaded>
    </Page>
  )
}
