import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Section } from "../../ui/page.tsx"
import { usePaused } from "../../ui/typing.ts"
import { visible } from "../../ui/values.tsx"
import type { MonitorInput } from "./draft.ts"

const OUTLOOK = graphql(`
  query MonitorOutlook($network: ID!, $presets: [String!]!, $selectors: [JSON!]!) {
    monitorOutlook(network: $network, presets: $presets, selectors: $selectors) {
      cost
      warnings
    }
  }
`)

/** Shows distinct lines as a value of `Facts`. Without lines it gives false, which `Facts` leaves out. */
export const linesOf = (lines: ReadonlyArray<string>) =>
  lines.length > 0 && [...new Set(lines)].map((line) => <p key={line}>{visible(line)}</p>)

interface Props {
  readonly network: string
  readonly watched: ReadonlyArray<{ readonly preset: string; readonly input: MonitorInput }>
  readonly unwatched: ReadonlyArray<string>
}

/** What will be watched after saving, what will not, and what that costs. */
export const Coverage = ({ network, watched, unwatched }: Props) => {
  const presets = [...new Set(watched.map(({ preset }) => preset))]
  const [variables] = usePaused({ network, presets, selectors: watched.map(({ input }) => input.selector) }, 600)
  const enabled = variables.selectors.length > 0
  const { data, error } = useApi(OUTLOOK, variables, { once: true, enabled, keepPrevious: enabled })
  return (
    <Section title="What you get">
      <div className="panel padded">
        <Facts
          items={[
            ["Watched", linesOf(watched.map(({ input }) => input.title ?? input.id)) || "Nothing yet"],
            ["Not watched", linesOf(unwatched)],
            ["Cost", error?.message ?? data?.monitorOutlook.cost],
          ]}
        />
      </div>
      {data?.monitorOutlook.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
    </Section>
  )
}
