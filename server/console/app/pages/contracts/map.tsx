/* The map of control of one watch, as a picture and as a table. */
import { Fragment, useMemo } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { TextField } from "../../ui/fields.tsx"
import { Address } from "../../ui/identifiers.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { useSettled } from "../../ui/typing.ts"
import { counted, shortHex, Time, visible } from "../../ui/values.tsx"
import { actorsOf, byAddress, isImmediate, isOpaque, isUnknown, type Party, unknownParty, withRoles } from "./actors.ts"
import { andMore, byVerdict, Few, OtherControllers, PartyFields, titleOf, toneOf } from "./control.tsx"
import type { Mapped } from "./graph.ts"
import { Picture } from "./picture.tsx"
import { Control } from "./profile.tsx"
import "./map.css"

const CONTROL = graphql(
  `
    query ControlOfWatch($watch: ID!, $after: String) {
      watch(id: $watch) {
        addresses {
          inspectedAt
        }
      }
      contracts(watch: $watch, first: 1000, after: $after) {
        pageInfo {
          hasNextPage
          endCursor
        }
        nodes {
          network
          address
          name
          profile {
            control
          }
          parties {
            ...PartyFields
          }
        }
      }
    }
  `,
  [PartyFields],
)

type Contracts = ResultOf<typeof CONTROL>["contracts"]["nodes"]

/** The most addresses that are drawn one by one, and the most groups that are drawn beyond that. */
const DRAWN = 16
const NAMED = 6

/** Tells addresses with the same control from others. Contracts that only pass control on, such as ProxyAdmins, count as alike. */
const patternOf = ({ network, parties }: Mapped): string => {
  const nameless = parties.filter(
    (party, i) => party.obeys === null && party.rule === null && (i === 0 || !isOpaque(party)),
  )
  const places = new Map(nameless.map(({ address }, i) => [address, i]))
  return JSON.stringify([network, parties], (key, value) => (key === "name" ? null : (places.get(value) ?? value)))
}

/** Orders addresses by their danger: a single key without a delay, then what is unknown, then the shortest delay. */
const dangerOf = ({ actors: [first] }: Mapped): number => {
  if (isImmediate(first!)) return -2
  return toneOf(first!) === "warning" ? -1 : first!.delay
}

const firstOf = ([first, ...others]: ReadonlyArray<Mapped>): string =>
  titleOf(first!.parties[0]!) + andMore(others.length)

const inBrief = ({ address, name, noun }: Party): string =>
  visible(name === null || name.includes(shortHex(address)) ? `the ${noun}` : name)

const Names = ({ group }: { readonly group: ReadonlyArray<Mapped> }) => {
  const links = group.map(({ network, parties: [party] }) => (
    <Link key={party!.address} href={paths.contracts({ network, search: party!.address })}>
      {titleOf(party!)}
    </Link>
  ))
  return (
    <>
      <div className="row">
        {links.slice(0, NAMED)} <span className="hint">{group[0]!.network}</span>
      </div>
      {links.length > NAMED && (
        <details>
          <summary>{links.length - NAMED} more with the same control</summary>
          <div className="row">{links.slice(NAMED)}</div>
        </details>
      )}
    </>
  )
}

const Actors = ({ group }: { readonly group: ReadonlyArray<Mapped> }) => {
  const { network, parties, actors, steps, isKnown } = group[0]!
  const all = byAddress(parties)
  if (!isKnown) return <Status tone="warning">Control is unknown</Status>
  return (
    <>
      <Few>
        {byVerdict(actors).map(([verdict, alike]) => (
          <Fragment key={verdict}>
            <Status tone={toneOf(alike[0]!)}>{verdict}</Status>
            <Few>
              {withRoles(alike, parties).map(({ kind, party, path, role }) => {
                const passed = path.slice(1, -1).map((address) => inBrief(all.get(address)!))
                return (
                  (kind !== "UNKNOWN" || path.length > 1) && (
                    <p key={party.address} className="map-actor">
                      {kind === "UNKNOWN" && "Behind "}
                      {party.name !== null && <bdi>{titleOf(party)}</bdi>}{" "}
                      <Address value={party.address} network={party.name === null ? network : undefined} />{" "}
                      {role && <span>as&nbsp;{visible(role)} </span>}
                      {passed.length > 0 && <span className="muted">through {passed.join(", then ")}</span>}
                    </p>
                  )
                )
              })}
            </Few>
          </Fragment>
        ))}
      </Few>
      <OtherControllers actors={actors} />
      {steps.length > 0 && (
        <details>
          <summary>Each step{group.length > 1 && ` for ${titleOf(parties[0]!)}`}</summary>
          <Control control={steps} parties={parties} />
        </details>
      )}
    </>
  )
}

const ControlMap = ({ contracts }: { readonly contracts: Contracts }) => {
  const [{ search = "" }, setParameters] = useParameters()
  const wanted = useSettled(search.trim().toLowerCase())
  const { found, groups, drawn } = useMemo(() => {
    const all = contracts.map(({ network, address, name, profile, parties: given }): Mapped => {
      const parties = given?.length ? given : [unknownParty(address, name)]
      return { network, parties, actors: actorsOf(parties), steps: profile?.control ?? [], isKnown: parties === given }
    })
    const found = all
      .filter(({ parties }) =>
        byAddress(parties)
          .values()
          .some(({ address, name }) => `${address} ${name ?? ""}`.toLowerCase().includes(wanted)),
      )
      .toSorted((a, b) => dangerOf(a) - dangerOf(b))
    const groups = [...Map.groupBy(found, patternOf).values()]
    // The picture of a large watch has the most exposed groups and the largest ones.
    const chosen = new Set([...groups.slice(0, DRAWN / 2), ...groups.toSorted((a, b) => b.length - a.length)])
    return {
      found,
      groups,
      drawn: found.length > DRAWN ? [...chosen].slice(0, DRAWN) : found.map((mapped) => [mapped]),
    }
  }, [contracts, wanted])
  const exposed = found.filter(({ actors }) => actors.some(isImmediate))
  const unknown = found.filter(({ actors }) => actors.every(isUnknown))
  const undrawn = found.length - drawn.flat().length
  return (
    <div className="section map">
      {(contracts.length > DRAWN || search !== "") && (
        <div className="filters">
          <TextField
            label="Search"
            isLabelHidden
            type="search"
            placeholder="Name or address, also of a key"
            value={search}
            onChange={(value) => setParameters({ search: value })}
          />
        </div>
      )}
      <p className="row" role="status">
        <span className="muted">{counted(found.length, "address", "addresses")}</span>
        {exposed.length > 0 && <Status tone="bad">One key can act on {firstOf(exposed)} with no known delay</Status>}
        {unknown.length > 0 && <Status tone="warning">No controller is known for {firstOf(unknown)}</Status>}
        {undrawn > 0 && `The picture leaves out ${undrawn} that the table has. Search to draw them.`}
      </p>
      {found.length > 0 && <Picture groups={drawn} />}
      {found.length > 0 && (
        <Table
          label="Who can act on each address"
          rows={groups}
          keyOf={([first]) => first!.network + first!.parties[0]!.address}
          columns={[
            { title: "Addresses", cell: (group) => <Names group={group} /> },
            { title: "Who can act, and how soon", cell: (group) => <Actors group={group} />, isWide: true },
          ]}
        />
      )}
      {found.length > 0 && (
        <p className="hint">
          A controller that was not found may be able to act sooner. The map does not know what a role allows, and its
          delays leave out voting periods and those of an AccessManager. A holder that was not inspected may be a single
          private key.
        </p>
      )}
    </div>
  )
}

export const MapPage = ({ watch }: { readonly watch: string }) => {
  const paging = usePaging({ watch })
  const query = useApi(CONTROL, { watch, after: paging.cursor }, { everyMs: 60_000 })
  const [oldest] = (query.data?.watch?.addresses ?? []).flatMap(({ inspectedAt }) => inspectedAt ?? []).toSorted()
  return (
    <Page
      title={`Map of control: ${watch}`}
      parent={{ href: paths.contracts({ watch }), title: "Contracts" }}
      description={
        <>
          The map has the known controllers of these addresses, but not of the contracts that they rely on. Oldest
          inspection: <Time value={oldest} missing="none yet" />.
        </>
      }
    >
      <Loaded query={query}>
        {({ contracts: { nodes, pageInfo } }) => (
          <>
            {(paging.page > 0 || pageInfo.hasNextPage) && (
              <Pager paging={paging} next={nextOf(pageInfo)}>
                Each page maps 1,000 addresses.
              </Pager>
            )}
            {nodes.length > 0 ? (
              <ControlMap contracts={nodes} />
            ) : (
              <Empty title="There is nothing to map">This watch has no address, or does not exist.</Empty>
            )}
          </>
        )}
      </Loaded>
    </Page>
  )
}
