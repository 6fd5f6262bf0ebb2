import { graphql, type ResultOf } from "../../api/graphql.ts"
import { Address } from "../../ui/identifiers.tsx"

export const WholeAccount = graphql(`
  fragment WholeAccount on Account {
    address
    name
    url
  }
`)

/** Shows an account's name and its part in the transaction, above its whole address. */
export const Account = ({
  account: { address, name, url },
  part,
}: {
  readonly account: ResultOf<typeof WholeAccount>
  readonly part?: string | undefined
}) => (
  <div>
    {(name ?? part) !== undefined && (
      <div className="row name">
        {name !== null && <strong>{name}</strong>}
        {part !== undefined && <span className="muted">{part}</span>}
      </div>
    )}
    <Address value={address} url={url} />
  </div>
)
