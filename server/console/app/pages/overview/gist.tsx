/* The gist of a match: how much a loss took and where it went, or how long a call still waits. */
import type { ShownMatch } from "../../api/incidents.ts"
import { Address } from "../../ui/identifiers.tsx"
import { MessageText } from "../../ui/message.tsx"
import { formatDuration, formatTime, useNow, visible } from "../../ui/values.tsx"

type Peak = Readonly<Record<"value" | "fall", string>>

/** What the events of the built-in sources say of a loss, or of a call that waits. */
interface Event {
  readonly kind?: string
  readonly highest?: Partial<Record<string, Peak>>
  readonly peaks?: Partial<Record<string, ReadonlyArray<Peak>>>
  readonly outflow?: Readonly<Record<"read" | "to" | "value", string>>
  readonly returned?: ReadonlyArray<unknown>
  readonly forwarded?: unknown
  readonly waiting?: {
    readonly queue: string
    readonly stage: string
    readonly runs_from?: number | null
    readonly details?: { readonly signers?: ReadonlyArray<string>; readonly threshold?: string }
  }
}

const eventOf = ({ event }: ShownMatch) => event as Event

/** The amount by which a balance fell. In any other event, an amount is a payment, or a coin that may return as change. */
const fallOf = (match: ShownMatch) => (/^(state|funds)$/.test(`${eventOf(match).kind}`) ? match.message.amount : null)

/** Whether a match tells of a loss. Where no balance shows it, its incident or a spent coin does. */
export const isLoss = (match: ShownMatch): boolean =>
  fallOf(match) !== null || match.alert?.incident != null || eventOf(match).kind === "spend"

/** The share of a balance that is gone, in whole percent; 0 if that is not known. */
export const percentLost = (match: ShownMatch): number => {
  const { highest, outflow } = eventOf(match)
  const peak = highest?.[outflow?.read ?? "balance"] ?? (highest as Peak | undefined)
  return Math.floor((100 * Number(peak?.fall)) / Number(peak?.value)) || 0
}

/** The receiver of a loss, if one transfer explains it. Anything else, such as a swap or a slow drain, needs its sentence. */
const receiverOf = ({ outflow, highest, peaks, returned, forwarded }: Event): string | undefined => {
  if (!outflow || returned?.length || forwarded) return undefined
  const falls = [highest?.[outflow.read], ...(peaks?.[outflow.read] ?? [])].map((peak) => Number(peak?.fall))
  return Math.abs(Number(outflow.value) / Math.max(...falls) - 1) < 0.01 ? outflow.to : undefined
}

/** From when a call can run, in ms. It is infinite while that is not set, and undefined if the match is of no call. */
export const dueAt = (match: ShownMatch): number | undefined => {
  const { waiting } = eventOf(match)
  if (typeof waiting?.stage !== "string") return undefined
  const isReady = waiting.stage === "ready" || (waiting.stage === "approved" && waiting.queue === "safe")
  return isReady ? 0 : (waiting.runs_from ?? Infinity) * 1000
}

const timeLeft = ({ waiting }: Event, due: number, now: number): readonly [figure: string, note?: string] => {
  const { stage, queue, details } = waiting!
  if (queue === "safe" && /^(proposed|approved)$/.test(stage))
    return [
      `${details?.signers?.length} of ${details?.threshold} signed`,
      due === 0 ? "no delay is left" : "no time is set",
    ]
  if (due === Infinity) return [stage === "proposed" ? "In the vote" : "Not scheduled yet", "no time is set"]
  if (due <= now) return ["Can run now"]
  return [`${formatDuration(Math.ceil((due - now) / 1000) * 1000, 2)} left`, `can run from ${formatTime(due)}`]
}

const TimeLeft = ({ event, due }: { readonly event: Event; readonly due: number }) => {
  const [figure, note] = timeLeft(event, due, useNow())
  return (
    <p className="overview-gist">
      <strong>{figure}</strong> <span className="muted">{note}</span>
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
  const due = dueAt(match)
  if (isOpen && due !== undefined) return <TimeLeft event={eventOf(match)} due={due} />
  const fall = fallOf(match)
  const receiver = fall && receiverOf(eventOf(match))
  return (
    <>
      {fall && (
        <p className="overview-gist">
          <strong title={fall.value}>
            −{AMOUNT.format(fall.value as `${number}`)} <bdi>{visible(fall.asset)}</bdi>
          </strong>{" "}
          {percentLost(match) > 0 && <span className="muted unbroken">{percentLost(match)} % of the balance</span>}{" "}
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
