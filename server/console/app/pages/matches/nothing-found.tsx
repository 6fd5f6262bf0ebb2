import { pastedId, readExplorerLink } from "../../../../../core/base/explorer-link.ts"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import type { Selection } from "./selection.ts"

const NETWORKS = graphql(`
  query SearchedNetworks {
    networks {
      id
    }
  }
`)

const HASH = /^(?:(?:0x)?[\da-f]{64}|[\da-z]{80,90})$/i
const ADDRESS = /^(?:0x[\da-f]{40}|(?!0x)[\da-z]{25,})$/i

const LookUp = ({ hash, network }: { readonly hash: string; readonly network?: string }) => (
  <Loaded query={useApi(NETWORKS, {})}>
    {({ networks }) =>
      networks
        .filter(({ id }) => id === (network ?? id))
        .map(({ id }) => (
          <LinkButton key={id} href={paths.transaction(id, hash)}>
            Look it up on {id}
          </LinkButton>
        ))
    }
  </Loaded>
)

const MEANINGS = {
  transaction:
    "It may still have happened: perhaps it lacks confirmations, no monitor selects it, or it is older than the history. Its page asks the node, and shows what each monitor made of it.",
  address:
    "Only the events that monitors matched are searched, not the chain. If you expect a payment, search for its transaction to see why it is missing.",
  value:
    "It does not look like a whole hash, address or name, and parts of one are not found. Check that you copied all of it.",
}

/** Explains an empty search, which must not be read as "it never happened". */
export const NothingFound = ({ selection: { search, ...filters } }: { readonly selection: Selection }) => {
  if (search === undefined)
    return (
      <Empty
        title="No matches pass these filters"
        action={<LinkButton href={paths.matches()}>Show all matches</LinkButton>}
      />
    )
  const id = pastedId(search)
  const isHash = HASH.test(id) && readExplorerLink(search)?.kind !== "address"
  const kind = isHash ? "transaction" : ADDRESS.test(id) ? "address" : "value"
  const isNarrowed = Object.values(filters).some((value) => value !== undefined)
  const actions = (
    <div className="row match-ways">
      {isNarrowed && (
        <LinkButton variant="primary" href={paths.matches({ search })}>
          Search without filters
        </LinkButton>
      )}
      {isHash && <LookUp hash={id} network={filters.network} />}
    </div>
  )
  return (
    <Empty title={`No match ${isNarrowed ? "that passes the filters " : ""}has this ${kind}`} action={actions}>
      {MEANINGS[kind]}
    </Empty>
  )
}
