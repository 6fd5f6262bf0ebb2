import { useCallback, useState } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useHasScope, WithScope } from "../../shell/caller.tsx"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { NetworkSelect } from "../../ui/pickers.tsx"
import { useSettled } from "../../ui/typing.ts"
import { counted } from "../../ui/values.tsx"
import { Card, ContractCard } from "./card.tsx"
import { Coverage } from "./coverage.tsx"
import "./contracts.css"

const CONTRACTS = graphql(
  `
    query Contracts($search: String, $network: ID, $after: String) {
      contracts(search: $search, network: $network, after: $after, first: 10) {
        totalCount
        pageInfo {
          hasNextPage
          endCursor
        }
        edges {
          cursor
          node {
            ...ContractCard
          }
        }
      }
    }
  `,
  [ContractCard],
)

/** A browser has six connections to a server, and inspections can be slow. */
const AT_ONCE = 2

const Cards = ({ edges }: Pick<ResultOf<typeof CONTRACTS>["contracts"], "edges">) => {
  const [settled, setSettled] = useState(0)
  const onSettled = useCallback(() => setSettled((count) => count + 1), [])
  const mayInspect = useHasScope("OPERATE")
  return edges.map(({ cursor, node }, i) => (
    <Card key={cursor} contract={node}>
      {mayInspect ? (
        <Coverage contract={node} isDue={i < settled + AT_ONCE} onSettled={onSettled} />
      ) : (
        <p className="muted">Unknown. To ask the nodes, sign in with the scope operate.</p>
      )}
    </Card>
  ))
}

export const ContractsPage = () => {
  const [{ search = "", network = "" }, setParameters] = useParameters()
  const filter = { search: useSettled(search.trim()) || null, network: network || null }
  const paging = usePaging(filter)
  const query = useApi(CONTRACTS, { ...filter, after: paging.cursor }, { everyMs: 15_000, keepPrevious: true })
  const add = (
    <WithScope scope="ADMIN">
      <LinkButton variant="primary" href={paths.newMonitor({ network })}>
        Add an address
      </LinkButton>
    </WithScope>
  )
  return (
    <Page
      title="Contracts"
      description="The contracts and wallets that monitors name, and what each still lacks."
      actions={add}
    >
      <div className="filters">
        <TextField
          label="Search"
          isLabelHidden
          type="search"
          placeholder="Name, address or explorer's link"
          maxLength={500}
          value={search}
          onChange={(value) => setParameters({ search: value })}
        />
        <NetworkSelect
          label="Network"
          isLabelHidden
          value={network}
          onChange={(id) => setParameters({ network: id })}
        />
      </div>
      <Loaded query={query}>
        {({ contracts: { edges, pageInfo, totalCount } }) => (
          <div className="section">
            <Pager paging={paging} next={nextOf(pageInfo)}>
              {counted(totalCount, "address", "addresses")}
            </Pager>
            {totalCount === 0 && (
              <Empty
                title={
                  Object.values(filter).some(Boolean)
                    ? "No address passes this filter"
                    : "No monitor names an address yet"
                }
              >
                Addresses that are watched through a list or a factory are not shown here.
              </Empty>
            )}
            <Cards key={edges.map(({ cursor }) => cursor).join()} edges={edges} />
          </div>
        )}
      </Loaded>
    </Page>
  )
}
