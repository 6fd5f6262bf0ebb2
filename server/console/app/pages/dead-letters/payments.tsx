/* The payments that are set aside. Each is decided by itself, after a look at who paid what to whom. */
import { useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useHasScope, WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { Question } from "../../ui/dialog.tsx"
import { Address, Identifier } from "../../ui/identifiers.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Facts } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { formatInteger, sentence, Time, visible } from "../../ui/values.tsx"
import { DISCARDING_A_PAYMENT } from "./discard.tsx"
import { useIsBusy } from "./job-panel.tsx"
import { startJob } from "./job.ts"
import { discardOne, type Filter, sendPayment } from "./plans.ts"

const PAYMENTS = graphql(`
  query SetAsidePayments($network: ID, $sink: ID, $monitor: ID, $group: ID, $after: String) {
    deadLetters(network: $network, sink: $sink, monitor: $monitor, group: $group, first: 25, after: $after) {
      pageInfo {
        hasNextPage
        endCursor
      }
      nodes {
        id
        network
        monitor
        cursor {
          primary
        }
        createdAt
        whyNot
        setAside {
          reason
          paymentId
          asset
          amount
          sender
          recipient
          transaction
        }
      }
    }
  }
`)

type Letter = ResultOf<typeof PAYMENTS>["deadLetters"]["nodes"][number]
type Payment = Letter & NonNullable<Letter["setAside"]>

const amountText = ({ amount }: Payment): string =>
  amount !== null && /^\d+$/.test(amount) ? formatInteger(amount) : visible(amount ?? "An unknown amount")

/** Payments carry no decimals, so the unit is named. The page of the transaction shows whole tokens. */
const Amount = (payment: Payment) => (
  <>
    <strong>{amountText(payment)}</strong> <span className="muted">base units of</span>{" "}
    {payment.asset === null ? "the chain's coin" : <Address network={payment.network} value={payment.asset} />}
  </>
)

const partiesOf = ({ network, sender, recipient }: Payment) =>
  [
    ["Sender", sender === null ? "None" : <Address key="sender" network={network} value={sender} />],
    ["Recipient", recipient !== null && <Address key="recipient" network={network} value={recipient} />],
  ] as const

const Place = ({ network, transaction, cursor }: Payment) => {
  const block = `Block ${formatInteger(cursor.primary)} of ${network}`
  return transaction === null ? block : <Link href={paths.transaction(network, transaction)}>{block}</Link>
}

const DECISIONS = {
  Send: {
    plan: sendPayment,
    variant: "primary",
    effect:
      "Every ledger of its monitor credits it once, as soon as it has that ledger's confirmations. Make sure that nobody has refunded it, or credited it by hand.",
  },
  Discard: { plan: discardOne, variant: "danger", effect: DISCARDING_A_PAYMENT },
} as const

interface Asked {
  readonly decision: keyof typeof DECISIONS
  readonly payment: Payment
}

const Decide = ({ decision, payment, onClose }: Asked & { readonly onClose: () => void }) => {
  const { plan, variant, effect } = DECISIONS[decision]
  return (
    <Question
      title={`${decision} this payment?`}
      label={decision}
      variant={variant}
      onConfirm={() => (onClose(), void startJob(plan(payment.id)))}
      onClose={onClose}
    >
      <Facts
        items={[
          ["Amount", <Amount key="amount" {...payment} />],
          ...partiesOf(payment),
          ["Reason", sentence(payment.reason)],
          ["Monitor", payment.monitor],
          ["Payment", <Identifier key="id" value={payment.paymentId} />],
        ]}
      />
      <p>{payment.whyNot === "RETRACTED" ? "This only dismisses the notice. No ledger changes." : effect}</p>
    </Question>
  )
}

export const Payments = ({ filter }: { readonly filter: Filter }) => {
  const paging = usePaging(filter)
  const query = useApi(PAYMENTS, { ...filter, after: paging.cursor }, { everyMs: 10_000, keepPrevious: true })
  const [asked, setAsked] = useState<Asked | null>(null)
  const isBusy = useIsBusy()
  const mayDecide = useHasScope("OPERATE")
  const button = (decision: Asked["decision"], payment: Payment) => (
    <Button
      aria-label={`${decision} ${amountText(payment)} to ${visible(payment.recipient ?? "")}`}
      isDisabled={isBusy}
      onPress={() => setAsked({ decision, payment })}
    >
      {decision}
    </Button>
  )
  return (
    <Loaded query={query}>
      {({ deadLetters: { nodes, pageInfo } }) => (
        <div className="section">
          <Pager paging={paging} next={nextOf(pageInfo)}>
            {nodes.length === 0 ? "None are left on this page." : "Oldest first"}
          </Pager>
          <Table
            label="Payments that are set aside"
            rows={nodes.flatMap((letter): Array<Payment> =>
              letter.setAside === null ? [] : [{ ...letter, ...letter.setAside }],
            )}
            keyOf={({ id }) => id}
            columns={[
              {
                title: "Amount",
                cell: (payment) => (
                  <>
                    <Amount {...payment} />
                    <p className="hint">
                      <Place {...payment} />, for {payment.monitor}
                    </p>
                    {payment.whyNot !== null && (
                      <p className="hint">
                        {payment.whyNot === "CONFLICT"
                          ? "It cannot be sent now: its sink is paused, failed or missing."
                          : sentence(payment.reason)}
                      </p>
                    )}
                  </>
                ),
              },
              { title: "Parties", isWide: true, cell: (payment) => <Facts items={partiesOf(payment)} /> },
              { title: "Set aside", kind: "number", cell: ({ createdAt }) => <Time value={createdAt} /> },
              mayDecide && {
                title: "Actions",
                kind: "actions",
                cell: (payment) => (
                  <div className="row">
                    {payment.whyNot === null && button("Send", payment)}
                    <WithScope scope="ADMIN">{button("Discard", payment)}</WithScope>
                  </div>
                ),
              },
            ]}
          />
          {asked && <Decide {...asked} onClose={() => setAsked(null)} />}
        </div>
      )}
    </Loaded>
  )
}
