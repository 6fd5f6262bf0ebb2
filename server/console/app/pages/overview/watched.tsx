import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { AddressName } from "../../ui/identifiers.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { counted } from "../../ui/values.tsx"
import { eachOnce } from "../contracts/funds.ts"
import { Balance, HoldingFields } from "../contracts/holdings.tsx"

const WATCHED = graphql(
  `
    query Watched {
      watches {
        id
        addresses {
          network
          address
          inspectedAt
          error
          hasController
        }
      }
      largestHoldings(first: 12) {
        ...HoldingFields
      }
    }
  `,
  [HoldingFields],
)

type Result = ResultOf<typeof WATCHED>
type Watch = Result["watches"][number]

/** The most addresses of a watch that are named. */
const NAMED = 8

/** The most holdings that are shown. Twice as many are read, because a vault has two for the same funds. */
const LARGEST = 6

const ContractLink = ({ network, address }: Pick<Watch["addresses"][number], "network" | "address">) => (
  <Link href={paths.contracts({ network, search: address })}>
    <AddressName network={network} address={address} />
  </Link>
)

const WatchSummary = ({ watch: { id, addresses } }: { readonly watch: Watch }) => {
  const networks = new Set(addresses.map(({ network }) => network))
  const failed = addresses.filter(({ error }) => error !== null).length
  const waiting = addresses.filter(({ error, inspectedAt }) => (error ?? inspectedAt) === null).length
  const uncontrolled = addresses.filter(({ hasController }) => hasController === false).length
  return (
    <li>
      <div>
        <div className="row">
          <Link href={paths.contracts({ watch: id })} className="overview-name">
            The watch “{id}”
          </Link>
          <span className="muted">
            {counted(addresses.length, "address", "addresses")}
            {networks.size > 0 && ` on ${[...networks].join(", ")}`}
          </span>
        </div>
        <p className="row overview-addresses">
          {addresses.slice(0, NAMED).map(({ network, address }) => (
            <ContractLink key={network + address} network={network} address={address} />
          ))}
          {addresses.length > NAMED && <span className="muted">and {addresses.length - NAMED} more</span>}
        </p>
        <p className="row">
          {failed > 0 && <Status tone="bad">{failed} with a problem</Status>}
          {waiting > 0 && <Status tone="warning">{waiting} not inspected yet</Status>}
          {uncontrolled > 0 && (
            <Status tone="neutral">No controller was found for {counted(uncontrolled, "address", "addresses")}</Status>
          )}
        </p>
      </div>
    </li>
  )
}

const LargestHoldings = ({ holdings }: { readonly holdings: Result["largestHoldings"] }) =>
  holdings.length === 0 ? (
    <p className="panel padded muted">No monitor of a watch has read a balance above zero.</p>
  ) : (
    <ul className="overview-holdings panel">
      {eachOnce(holdings)
        .slice(0, LARGEST)
        .map((holding) => (
          <li key={holding.monitor} className="row spread">
            <Balance holding={holding} />
            <span className="muted">
              in <ContractLink network={holding.network} address={holding.address} /> on {holding.network}
            </span>
          </li>
        ))}
    </ul>
  )

/** The watches, and the largest balances that their monitors have read. It shows nothing without a watch. */
export const Watched = () => {
  const query = useApi(WATCHED, {}, { everyMs: 30_000 })
  if (query.isPending) return null
  return (
    <Loaded query={query}>
      {({ watches, largestHoldings }) =>
        watches.length > 0 && (
          <div className="columns">
            <Section title="Watched" description="Open an address to see who controls it, and what you would miss.">
              <ul className="overview-list panel">
                {watches.map((watch) => (
                  <WatchSummary key={watch.id} watch={watch} />
                ))}
              </ul>
            </Section>
            <Section title="Largest holdings" description="No prices are read, so their order is a rough guess.">
              <LargestHoldings holdings={largestHoldings} />
            </Section>
          </div>
        )
      }
    </Loaded>
  )
}
