import { useEffect, useState } from "react"
import { Link, useParams } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Badge, capitalised } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Identifier, WordedValue } from "../../ui/identifiers.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Page, Section } from "../../ui/page.tsx"
import { ExactTime, formatInteger } from "../../ui/values.tsx"
import { Account, WholeAccount } from "./account.tsx"
import { Changes, TransactionChanges } from "./changes.tsx"
import { Monitors, useMatches } from "./monitors.tsx"
import "./transactions.css"

const TRANSACTION = graphql(
  `
    query Transaction($network: ID!, $hash: String!) {
      transaction(network: $network, hash: $hash) {
        status
        url
        block
        time
        to {
          ...WholeAccount
        }
        sent {
          text
        }
        fee {
          text
        }
        calls {
          signature
          summary
          arguments {
            name
            value
          }
        }
        revertReason
        failures
        notes
        ...TransactionChanges
      }
    }
  `,
  [WholeAccount, TransactionChanges],
)

interface Props {
  readonly transaction: ResultOf<typeof TRANSACTION>["transaction"]
}

/** How each status of a transaction is shown. A theft succeeds too, so success is not green. */
const STATUSES = {
  SUCCEEDED: { tone: "neutral", title: null },
  REVERTED: { tone: "bad", title: "It reverted, so nothing moved but its fee" },
  PENDING: { tone: "warning", title: "It has not taken effect yet" },
  ORPHANED: { tone: "warning", title: "A reorg has undone it" },
  UNKNOWN: { tone: "warning", title: "The nodes cannot say what it did" },
} as const

const isMined = (status: keyof typeof STATUSES | undefined): boolean => status === "SUCCEEDED" || status === "REVERTED"

/** How often a transaction that may still change is read again. Each read spends the node's quota. */
const POLL_MS = 15_000

/** The age from which a block counts as final here: twice the hour of Bitcoin's six confirmations. */
const FINAL_MS = 2 * 3_600_000

const UNDONE = "It was in a block, and the nodes no longer have it in one. It may be mined again."

/**
 * Reads a transaction, and keeps reading it until it is final. Nodes forget a dropped transaction, or call it pending.
 * It is known to be undone only if this page has seen it mined, or if one of its matches is retracted.
 */
const useTransaction = (network: string, hash: string, enabled: boolean) => {
  const query = useApi(TRANSACTION, { network, hash }, { once: true, enabled })
  const { data, dataUpdatedAt, refetch } = query
  const read = data?.transaction
  const [wasMined, setMined] = useState(false)
  if (!wasMined && isMined(read?.status)) setMined(true)
  const isRetracted = useMatches({ network, hash }).matches.some(({ retracted }) => retracted)
  const isUndone = (wasMined || isRetracted) && !isMined(read?.status)
  const isFinal = read?.time != null && isMined(read.status) && dataUpdatedAt - Date.parse(read.time) > FINAL_MS
  const mayChange = read !== undefined && !isFinal
  useEffect(() => {
    if (!mayChange) return
    const timer = setInterval(() => document.hidden || void refetch({ cancelRefetch: false }), POLL_MS)
    return () => clearInterval(timer)
  }, [mayChange, refetch])
  const transaction: Props["transaction"] | undefined =
    read && isUndone ? { ...read, status: "ORPHANED", failures: [], notes: [UNDONE] } : read
  return { query, transaction }
}

const Call = ({ call }: { readonly call: Props["transaction"]["calls"][number] }) => (
  <div className="panel padded stack">
    <h3>
      Call of <code>{call.signature}</code>
    </h3>
    {call.summary !== null && <p>The call {call.summary}.</p>}
    <Facts items={call.arguments.map(({ name, value }) => [name, <WordedValue key={name} value={value} />])} />
  </div>
)

const Details = ({ transaction: { status, from, to, sent, fee, block, time, calls, failures, notes } }: Props) => (
  <Section title="What was sent" description={time !== null && <ExactTime value={time} />}>
    <div className="panel padded">
      <Facts
        items={[
          ["From", from && <Account account={from} />],
          ["To", to && <Account account={to} />],
          ["Sent with", sent?.text],
          ["Fee", fee?.text],
          ["Block", block !== null && formatInteger(block)],
        ]}
      />
    </div>
    {calls.map((call, i) => (
      <Call key={i} call={call} />
    ))}
    {isMined(status) && notes.length > failures.length && (
      <p className="hint">{notes.slice(failures.length).join(" ")}</p>
    )}
  </Section>
)

const Report = ({ transaction }: Props) => {
  const { status, revertReason, failures, notes, from } = transaction
  return (
    <>
      {status !== "SUCCEEDED" && (
        <Notice {...STATUSES[status]}>
          {revertReason !== null && <p>Reason: {revertReason}</p>}
          {!isMined(status) && notes.join(" ")}
        </Notice>
      )}
      {failures.length > 0 && (
        <Notice tone="bad" title="A payment or call inside it failed">
          {failures.map((failure, i) => (
            <p key={i}>{failure}</p>
          ))}
          <p>The transfers that are listed below did take effect.</p>
        </Notice>
      )}
      {(from !== null || isMined(status)) && (
        <div className="columns transaction-report">
          {status === "SUCCEEDED" && <Changes transaction={transaction} />}
          <Details transaction={transaction} />
        </div>
      )}
    </>
  )
}

export const Transaction = ({ id: hash }: { readonly id: string }) => {
  const { network } = useParams<{ network: string }>()
  const mayAsk = useHasScope("OPERATE")
  const { query, transaction } = useTransaction(network, hash, mayAsk)
  const { status, url, failures = [] } = transaction ?? {}
  return (
    <Page
      title="Transaction"
      parent={{ href: paths.matches(), title: "Matches" }}
      badges={
        <>
          {status && <Badge tone={STATUSES[status].tone}>{capitalised(status)}</Badge>}
          {failures.length > 0 && <Badge tone="bad">Failed inside</Badge>}
          <span className="muted">
            on <Link href={paths.network(network)}>{network}</Link>
          </span>
        </>
      }
      description={<Identifier value={hash} url={url} />}
      actions={
        status &&
        !isMined(status) && (
          <Button onPress={() => void query.refetch()} isPending={query.isFetching}>
            Ask again
          </Button>
        )
      }
    >
      {mayAsk ? (
        <Loaded query={query}>{() => <Report transaction={transaction!} />}</Loaded>
      ) : (
        <Notice tone="neutral" title="Only its matches are shown">
          Reading its call and transfers spends the node's quota, which needs a token with the scope operate.
        </Notice>
      )}
      <Monitors network={network} hash={hash} isMined={isMined(status)} />
    </Page>
  )
}
