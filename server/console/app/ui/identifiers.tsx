/* Hashes and addresses. They are shown whole, because anyone can imitate their short forms. */
import { Link } from "wouter"
import { useNameOf } from "../api/names.ts"
import { paths } from "../shell/paths.ts"
import { copy } from "./button.tsx"
import { ExternalLink, shortHex, visible } from "./values.tsx"
import "./identifiers.css"

interface Props {
  readonly value: string
  /** Its page in the console. */
  readonly href?: string | undefined
  /** Its page in an explorer. */
  readonly url?: string | null | undefined
}

/** Shows an id, a hash or an address, with a button that copies it. */
export const Identifier = ({ value, href, url }: Props) => (
  <span className="identifier">
    <code>{href === undefined ? visible(value) : <Link href={href}>{visible(value)}</Link>}</code>
    <button type="button" title="Copy" aria-label={`Copy ${shortHex(value)}`} onClick={() => copy(value)}>
      <svg viewBox="0 0 16 16" aria-hidden>
        <path d="M5.5 5.5h8v8h-8zM10.5 3.5v-1h-8v8h1" />
      </svg>
    </button>
    {url != null && (
      <ExternalLink href={url}>
        <svg viewBox="0 0 16 16" role="img">
          <title>{`Open ${shortHex(value)} in the explorer`}</title>
          <path d="M6.5 3.5h-4v10h10v-4M9.5 2.5h4v4M13.5 2.5l-6 6" />
        </svg>
      </ExternalLink>
    )}
  </span>
)

interface Place {
  readonly network: string
  readonly address: string
}

/** Shows the name of an address, or else its short form. */
export const AddressName = ({ network, address }: Place) => visible(useNameOf()(address, network) ?? shortHex(address))

/** Shows an address as a link to the matches that name it. With `network`, its name comes first. */
export const Address = ({ network, ...props }: Omit<Props, "href"> & { readonly network?: string }) => {
  const nameOf = useNameOf()
  const name = network && nameOf(props.value, network)
  return (
    <>
      {name && (
        <>
          <bdi>{visible(name)}</bdi>{" "}
        </>
      )}
      <Identifier {...props} href={paths.matches({ search: props.value })} />
    </>
  )
}

/**
 * The pattern of an address in hex, in Bech32 or in base58. Another text of that form only gets a search that finds it
 * too.
 */
const ADDRESS = String.raw`0x[\da-fA-F]{40}|[a-z]{2,4}1[02-9ac-hj-np-z]{30,80}|(?!\d+\b)[1-9A-HJ-NP-Za-km-z]{26,44}`
const NAMED_ADDRESS = new RegExp(String.raw`^(?:(${ADDRESS})|(.+) \((${ADDRESS})\))$`)
const HASH = /^(?!\d+$)(0x)?[\da-f]{64}$/i

/** A value as the server words it, which may be a hash, an address such as `Vault (0x…)`, or a list of addresses. */
export const WordedValue = ({ value, url }: Omit<Props, "href">) => {
  if (HASH.test(value)) return <Identifier value={value} url={url} />
  if (/^0x[\da-f]{41}/.test(value) && url == null) return <code>{value}</code>
  const items = value.split("; ")
  if (!NAMED_ADDRESS.test(items[0]!)) return <ExternalLink href={url}>{value}</ExternalLink>
  return items.map((item, i) => {
    const [, bare, name, address = bare] = NAMED_ADDRESS.exec(item) ?? []
    return (
      <div key={i}>
        {address === undefined ? item : name} {address !== undefined && <Address value={address} url={url} />}
      </div>
    )
  })
}
