import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { Address } from "../../ui/identifiers.tsx"
import { counted, formatInteger, Time, useNow, visible } from "../../ui/values.tsx"

export const HoldingFields = graphql(`
  fragment HoldingFields on Holding {
    network
    address
    monitor
    asset
    token
    isTotal
    isUnverified
    balance
    readAt
    warnsAt
    pagesAt
  }
`)

export type Holding = ResultOf<typeof HoldingFields>

/** Whether a monitor has read a balance of zero. */
export const isEmpty = ({ balance }: Holding): boolean => balance === "0"

/** A balance cut to four decimals, or to four significant digits if it is below one: `1,500.25` or `0.00001234`. */
const shortened = (balance: string): string => {
  const [whole, fraction = ""] = balance.split(".")
  const digits = fraction.slice(0, 4 + (whole === "0" ? Math.max(0, fraction.search(/[1-9]/)) : 0)).replace(/0+$/, "")
  return formatInteger(whole!) + (digits === "" ? "" : `.${digits}`)
}

/** A balance with its asset. It leads to its monitor, which plots it, and its tooltip has all the digits. */
export const Balance = ({ holding }: { readonly holding: Holding }) => {
  const { monitor, asset, balance, isTotal, isUnverified } = holding
  return (
    <span className="holding-balance">
      <Link href={paths.monitor(monitor)} title={balance ?? undefined}>
        {balance !== null && `${shortened(balance)} `}
        <bdi>{visible(asset.replace(/^unverified /, ""))}</bdi>
      </Link>
      {isTotal && <span className="muted"> in total assets, with what it has lent out</span>}
      {isUnverified && (
        <>
          {" "}
          <Badge tone="neutral">Unverified token</Badge>
        </>
      )}
    </span>
  )
}

const limitsOf = ({ warnsAt, pagesAt }: Holding): string => {
  if (pagesAt !== null) return `${warnsAt === null ? "" : `Warns at ${warnsAt}. `}Pages at ${pagesAt}.`
  return warnsAt === null ? "Its monitor has limits of its own." : `Warns at ${warnsAt}, and never pages.`
}

/** How old a reading is. The clock of a chain can be ahead of the browser's, and such a reading counts as new. */
const ReadAt = ({ readAt }: Pick<Holding, "readAt">) => {
  const now = useNow()
  if (readAt === null) return <span className="hint">no reading</span>
  return <span className="hint">read {Date.parse(readAt) > now ? "just now" : <Time value={readAt} />}</span>
}

const Rows = ({ holdings }: { readonly holdings: ReadonlyArray<Holding> }) => (
  <ul className="contract-holdings">
    {holdings.map((holding) => (
      <li key={holding.monitor}>
        <div className="row spread">
          <Balance holding={holding} />
          <ReadAt readAt={holding.readAt} />
        </div>
        {holding.token !== null && (
          <div>
            <span className="hint">Token</span> <Address value={holding.token} />
          </div>
        )}
        <p className="hint">{limitsOf(holding).replaceAll(" %", "\u00A0%")}</p>
      </li>
    ))}
  </ul>
)

/** How many holdings are shown. Further ones are folded. */
const SHOWN = 4

interface Props {
  /** The address's holdings, the largest first. */
  readonly holdings: ReadonlyArray<Holding>
  /** What its last inspection found, in words. */
  readonly held: ReadonlyArray<string>
}

/** What a watched address holds, and at which loss each holding warns and pages. */
export const Holdings = ({ holdings, held }: Props) => {
  const shown = holdings.filter((one) => !isEmpty(one)).slice(0, SHOWN)
  const folded = holdings.filter((one) => !shown.includes(one))
  const isUnread = holdings.every(({ balance }) => balance === null)
  return (
    <section aria-label="Holdings">
      <h3>What it holds</h3>
      {holdings.length === 0 && <p>No monitor of its watch reads a balance.</p>}
      {holdings.length > 0 && shown.length === 0 && <p>Nothing that was found.</p>}
      {isUnread && held.length > 0 && <p>At its last inspection: {visible(held.join("; "))}</p>}
      {shown.length > 0 && <Rows holdings={shown} />}
      {folded.length > 0 && (
        <details>
          <summary>
            {folded.every(isEmpty)
              ? `${counted(folded.length, "empty balance")} that ${folded.length === 1 ? "is" : "are"} watched`
              : counted(folded.length, "more holding")}
          </summary>
          <Rows holdings={folded} />
        </details>
      )}
    </section>
  )
}
