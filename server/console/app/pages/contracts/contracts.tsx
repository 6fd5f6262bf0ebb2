import { lazy } from "react"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Select, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { FoldedOnPhone } from "../../ui/phone.tsx"
import { NetworkSelect } from "../../ui/pickers.tsx"
import { useSettled } from "../../ui/typing.ts"
import { counted } from "../../ui/values.tsx"
import { ContractCard } from "./card.tsx"
import { Rows } from "./rows.tsx"
import { WATCHES } from "./watch.ts"
import { WatchRow } from "./watch-state.tsx"
import "../overview/overview.css"
import "./contracts.css"

const CONTRACTS = graphql(
  `
    query Contracts($search: String, $network: ID, $watch: ID, $after: String) {
      contracts(search: $search, network: $network, watch: $watch, after: $after, first: 25, firingFirst: true) {
        totalCount
        pageInfo {
          hasNextPage
          endCursor
        }
        nodes {
          ...ContractCard
        }
      }
    }
  `,
  [ContractCard],
)

const countText = (total: number, listed: number): string =>
  listed === 0 || listed >= total
    ? counted(total, "address", "addresses")
    : `${counted(listed, "address", "addresses")} in watches, and ${counted(total - listed, "other")} that monitors name, such as controllers`

const ListPage = () => {
  const [{ search = "", network = "", watch = "" }, setParameters] = useParameters()
  const filter = { search: useSettled(search.trim()) || null, network: network || null, watch: watch || null }
  const paging = usePaging(filter)
  const query = useApi(CONTRACTS, { ...filter, after: paging.cursor }, { everyMs: 15_000, keepPrevious: true })
  const watches = useApi(WATCHES, {}, { everyMs: 15_000 })
  const all = watches.data?.watches ?? []
  const chosen = all.filter(({ id }) => watch === "" || id === watch)
  const entries = chosen.flatMap(({ addresses }) => addresses)
  const listed = filter.search ? 0 : entries.filter((one) => network === "" || one.network === network).length
  const add = (
    <WithScope scope="ADMIN">
      <LinkButton variant="primary" href={paths.newMonitor({ network, watch })}>
        Add an address
      </LinkButton>
    </WithScope>
  )
  return (
    <Page title="Contracts" actions={add}>
      <Loaded query={watches}>
        {() =>
          all.length > 0 && (
            <ul className="overview-list panel" aria-label="Watches">
              {chosen.map((one) => (
                <WatchRow key={one.id} watch={one} />
              ))}
            </ul>
          )
        }
      </Loaded>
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
        <FoldedOnPhone label="Filters" startsOpen={network !== "" || watch !== ""}>
          <NetworkSelect
            label="Network"
            isLabelHidden
            value={network}
            onChange={(id) => setParameters({ network: id })}
          />
          {(all.length > 0 || watch !== "") && (
            <Select
              label="Watch"
              isLabelHidden
              options={[
                { value: "", label: "In any watch or none" },
                ...all.map(({ id }) => ({ value: id, label: id })),
              ]}
              value={watch}
              onChange={(id) => setParameters({ watch: id })}
            />
          )}
        </FoldedOnPhone>
      </div>
      <Loaded query={query}>
        {({ contracts: { nodes, pageInfo, totalCount } }) => (
          <div className="section">
            <Pager paging={paging} next={nextOf(pageInfo)}>
              {countText(totalCount, listed)}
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
            {!watches.isPending && nodes.length > 0 && <Rows contracts={nodes} watches={all} />}
          </div>
        )}
      </Loaded>
    </Page>
  )
}

/** The map loads late, because it brings the library for its layout. */
const MapPage = lazy(async () => ({ default: (await import("./map.tsx")).MapPage }))

export const ContractsPage = () => {
  const [{ map }] = useParameters()
  return map === undefined ? <ListPage /> : <MapPage key={map} watch={map} />
}
