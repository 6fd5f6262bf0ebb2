import { useState } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { Badge } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Address } from "../../ui/identifiers.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Section } from "../../ui/page.tsx"
import { counted } from "../../ui/values.tsx"
import { Account, WholeAccount } from "./account.tsx"

export const TransactionChanges = graphql(
  `
    fragment TransactionChanges on Transaction {
      from {
        ...WholeAccount
      }
      gaps
      changes {
        account {
          ...WholeAccount
        }
        amount {
          text
          verified
          token {
            ...WholeAccount
          }
        }
      }
    }
  `,
  [WholeAccount],
)

type Transaction = ResultOf<typeof TransactionChanges>
type Change = Transaction["changes"][number]

const FIRST_CHANGES = 12

const isLoss = ({ amount }: Change): boolean => amount.text.startsWith("-")

/** Who lost one coin or token, and then who gained it. A gain may be a thief's, so it is not green. */
const OfAsset = ({
  changes,
  sender,
}: {
  readonly changes: ReadonlyArray<Change>
  readonly sender: string | undefined
}) => {
  const { token, verified } = changes[0]!.amount
  return (
    <div className="panel transaction-asset">
      {!verified && (
        <p className="row">
          <Badge tone="warning">Unverified token</Badge>
          <span className="muted">It can claim any symbol and any transfer. Check its address.</span>
        </p>
      )}
      <ul>
        {[...changes.filter(isLoss), ...changes.filter((one) => !isLoss(one))].map((change, i) => (
          <li key={i}>
            <bdo dir="ltr" className="lead" data-tone={verified ? (isLoss(change) ? "bad" : undefined) : "neutral"}>
              {isLoss(change) ? `−${change.amount.text.slice(1)}` : `+${change.amount.text}`}
            </bdo>
            <Account
              account={change.account}
              part={change.account.address === sender ? "Sender of the transaction" : undefined}
            />
          </li>
        ))}
      </ul>
      {token !== null && (
        <p className="row muted">
          Token <Address value={token.address} url={token.url} />
        </p>
      )}
    </div>
  )
}

export const Changes = ({ transaction: { from, changes, gaps } }: { readonly transaction: Transaction }) => {
  const [showsAll, setShowsAll] = useState(false)
  const shown = showsAll ? changes : changes.slice(0, FIRST_CHANGES)
  const assets = [...new Set(shown.map(({ amount }) => amount.token?.address))]
  return (
    <Section
      title="Who lost and gained"
      description="Net amounts, without the fee. Choose an address to see its matches."
    >
      {gaps.length > 0 && (
        <Notice tone="warning" title="This may not be all">
          {gaps.join(" ")}
        </Notice>
      )}
      {changes.length === 0 && <Empty title="No gain or loss was found" />}
      {assets.map((asset) => (
        <OfAsset
          key={asset ?? ""}
          changes={shown.filter(({ amount }) => amount.token?.address === asset)}
          sender={from?.address}
        />
      ))}
      {changes.length > FIRST_CHANGES && (
        <Button onPress={() => setShowsAll(!showsAll)}>
          {showsAll ? "Show fewer" : `Show ${counted(changes.length - FIRST_CHANGES, "more change")}`}
        </Button>
      )}
    </Section>
  )
}
