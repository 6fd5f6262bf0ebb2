/* The gist of a match: how much a loss took and where it went, or how long a call still waits. */
import { lossOf, percentOf } from "../../../loss.ts"
import type { ShownMatch } from "../../api/incidents.ts"
import { Address } from "../../ui/identifiers.tsx"
import { MessageText } from "../../ui/message.tsx"
import { formatTime, useNow, visible } from "../../ui/values.tsx"
import { dueAt, timeLeftOf, type WaitingEvent, waitingOf } from "../matches/waiting.ts"

const TimeLeft = ({ call }: { readonly call: WaitingEvent }) => {
  const now = useNow(1000)
  const due = dueAt(call)
  return (
    <p className="overview-gist">
      <strong>{timeLeftOf(call, now)}</strong>{" "}
      {now < due && due < Infinity && <span className="muted">from {formatTime(due)}</span>}
    </p>
  )
}

const AMOUNT = new Intl.NumberFormat("en-US", {
  maximumFractionDigits: 4,
  maximumSignificantDigits: 4,
  roundingPriority: "morePrecision",
})

/** Shows the numbers of a match, and its sentence unless they say it all. A call has time left only while it `isOpen`. */
export const Gist = ({ match, isOpen }: { readonly match: ShownMatch; readonly isOpen: boolean }) => {
  const call = waitingOf(match)
  if (isOpen && call) return <TimeLeft call={call} />
  const loss = lossOf([match])
  // The amount in the message of a spend is the coin, of which a part may return as change.
  const amount = loss?.unit && loss.name !== undefined && match.message.amount
  // Only a loss that one transfer explains needs no sentence, unlike a swap or a slow drain.
  const isExplained = amount && !loss.hasMore && !loss.drain && loss.rest * 100n < BigInt(loss.highest.fall)
  const receiver = isExplained && loss.receivers[0]!.value && loss.receivers[0]!.to
  return (
    <>
      {amount && (
        <p className="overview-gist">
          <strong title={amount.value}>
            −{AMOUNT.format(amount.value as `${number}`)} <bdi>{visible(amount.asset)}</bdi>
          </strong>{" "}
          <span className="muted unbroken">{percentOf(loss.highest)} % of the balance</span>{" "}
          {receiver && (
            <span>
              to <Address network={match.network} value={receiver} />
            </span>
          )}
        </p>
      )}
      {!receiver && (
        <p>
          <MessageText text={match.message.text} />
        </p>
      )}
    </>
  )
}
