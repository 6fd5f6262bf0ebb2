import { use } from "react"
import { Link } from "wouter"
import { AddressNames } from "../../api/names.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { MONITORS } from "../../ui/pickers.tsx"
import { shortHex, visible } from "../../ui/values.tsx"
import type { Selection } from "./selection.ts"

const MAX_OF_EACH = 8

/** The start of a hash or an address, or a long word such as one of base58 or a link. */
const NO_NAME = /0x|\S{25}/

export const mayBeName = (search = ""): boolean => search !== "" && !NO_NAME.test(search)

/** Links to the addresses and monitors that a search may mean. Rows show their names, but events don't have them. */
export const Suggestions = ({ selection: { search = "", network } }: { readonly selection: Selection }) => {
  const [parameters] = useParameters()
  const { find } = use(AddressNames)
  const isName = mayBeName(search)
  const query = useApi(MONITORS, { text: search }, { enabled: isName })
  if (!isName) return null
  const addresses = find(search, network).slice(0, MAX_OF_EACH)
  const monitors = query.data?.searchMonitors.edges.slice(0, MAX_OF_EACH) ?? []
  return (
    addresses.length + monitors.length > 0 && (
      <ul className="stack" aria-label="Addresses and monitors with this name">
        {addresses.map(({ address, name }) => (
          <li key={address}>
            Search for <Link href={paths.matches({ ...parameters, search: address })}>{visible(name)}</Link>{" "}
            <code>{shortHex(address)}</code>
          </li>
        ))}
        {monitors.map(({ node: { id, title } }) => (
          <li key={id}>
            Show the monitor <Link href={paths.matches({ ...parameters, search: null, monitor: id })}>{title}</Link>
          </li>
        ))}
      </ul>
    )
  )
}
