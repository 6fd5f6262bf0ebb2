import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Faults } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { formatInteger } from "../../ui/values.tsx"
import { Blocks, lagText, networkState } from "./state.tsx"

const NETWORKS = graphql(`
  query NetworkList {
    networks {
      id
      module
      state
      error
      errorCode
      isLate
      lag
      lagSeconds
      isChain
      monitorCount
      deadLetterCount
      head {
        primary
      }
    }
  }
`)

export default function NetworksPage() {
  const query = useApi(NETWORKS, {}, { everyMs: 5_000 })
  return (
    <Page
      title="Networks"
      description="The chains and other sources that are read."
      actions={
        <WithScope scope="ADMIN">
          <LinkButton variant="primary" href={paths.newNetwork()}>
            New network
          </LinkButton>
        </WithScope>
      }
    >
      <Loaded query={query}>
        {({ networks }) =>
          networks.length === 0 ? (
            <Empty title="No networks yet">A network reads one chain. An admin can add one with a node's URL.</Empty>
          ) : (
            <Table
              label="Networks"
              rows={networks.toSorted((a, b) => a.id.localeCompare(b.id))}
              keyOf={({ id }) => id}
              columns={[
                { title: "Network", cell: ({ id }) => <Link href={paths.network(id)}>{id}</Link> },
                { title: "State", cell: (network) => <Status {...networkState(network)} /> },
                { title: "Plugin", cell: ({ module }) => module, isMinor: true },
                { title: "Head", cell: ({ head }) => <Blocks value={head?.primary} />, kind: "number" },
                { title: "Lag", cell: lagText, kind: "number" },
                { title: "Monitors", cell: (one) => formatInteger(one.monitorCount), kind: "number", isMinor: true },
                {
                  title: "Dead letters",
                  cell: (one) => formatInteger(one.deadLetterCount),
                  kind: "number",
                  isMinor: true,
                },
              ]}
            />
          )
        }
      </Loaded>
      <Faults kind="NETWORK" />
    </Page>
  )
}
