import { useCallback, useState } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useHasScope, WithScope } from "../../shell/caller.tsx"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Select, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { NetworkSelect } from "../../ui/pickers.tsx"
import { useSettled } from "../../ui/typing.ts"
import { counted } from "../../ui/values.tsx"
import { Card, type Contract, ContractCard } from "./card.tsx"
import { Coverage } from "./coverage.tsx"
import { findWatched, type Watch, WATCHES } from "./watch.ts"
import { EntryState, WatchRow } from "./watch-state.tsx"
import "../overview/overview.css"
import "./contracts.css"

const CONTRACTS = graphql(
  `
    query Contracts($search: String, $network: ID, $watch: ID, $after: String) {
      contracts(search: $search, network: $network, watch: $watch, after: $after, first: 10, firingFirst: true) {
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

/**
 * How many contracts are inspected at a time. A browser has six connections to a server, and inspections can be slow.
 */
const AT_ONCE = 2

const keyOf = ({ network, address }: Contract): string => `${network} ${address}`

const countText = (total: number, listed: number): string =>
  listed === 0 || listed >= total
    ? counted(total, "address", "addresses")
    : `${counted(listed, "address", "addresses")} in watches, and ${counted(total - listed, "other")} that monitors name, such as controllers`

interface CardsProps extends Pick<ResultOf<typeof CONTRACTS>["contracts"], "edges"> {
  readonly watches: ReadonlyArray<Watch>
}

/** The cards of the contracts. A card keeps its open dialog when the order changes. */
const Cards = ({ edges, watches }: CardsProps) => {
  const [settled, setSettled] = useState<ReadonlySet<string>>(new Set())
  const onSettled = useCallback((key: string) => setSettled((before) => new Set(before).add(key)), [])
  const mayInspect = useHasScope("OPERATE")
  const cards = edges.map(({ node }) => {
    const watched = findWatched(watches, node)
    const isOrdinary = watched === undefined && node.monitors.some(({ watch }) => watch === null)
    return { contract: node, key: keyOf(node), watched, isOrdinary }
  })
  const next = new Set(cards.filter(({ key, isOrdinary }) => isOrdinary && !settled.has(key)).slice(0, AT_ONCE))
  return cards.map((card) => {
    const { contract, key, watched, isOrdinary } = card
    const nameOf = (address: string) =>
      findWatched(watches, { network: contract.network, address })?.entry.name ?? undefined
    return (
      <Card key={key} contract={contract} watch={watched?.watch} summary={watched?.entry.summary} nameOf={nameOf}>
        {watched && <EntryState {...watched} />}
        {!watched && !isOrdinary && (
          <p className="muted">A watch follows it for another address, such as one that it controls.</p>
        )}
        {isOrdinary && <h3>Presets that it lacks</h3>}
        {isOrdinary &&
          (mayInspect ? (
            <Coverage contract={contract} name={key} isDue={settled.has(key) || next.has(card)} onSettled={onSettled} />
          ) : (
            <p className="muted">Unknown. To ask the nodes, sign in with the scope operate.</p>
          ))}
      </Card>
    )
  })
}

export const ContractsPage = () => {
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
    <Page
      title="Contracts"
      description="The contracts and wallets that watches and monitors name. Those that are firing come first."
      actions={add}
    >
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
            options={[{ value: "", label: "In any watch or none" }, ...all.map(({ id }) => ({ value: id, label: id }))]}
            value={watch}
            onChange={(id) => setParameters({ watch: id })}
          />
        )}
      </div>
      <Loaded query={query}>
        {({ contracts: { edges, pageInfo, totalCount } }) => (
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
            {!watches.isPending && <Cards edges={edges} watches={all} />}
          </div>
        )}
      </Loaded>
    </Page>
  )
}
