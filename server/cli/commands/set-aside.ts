/* What the command `dead-letters` needs for payments that are set aside. */
import { Effect, Option, Stream } from "effect"
import { readAddress } from "../client/address.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { send } from "../client/command.ts"
import { operation, type ResultOf } from "../client/operation.ts"

const GROUPS =
  operation(`query ($network: ID, $sink: ID, $monitor: ID, $group: ID, $kind: DeliveryKind, $ended: Boolean) {
  deadLetterGroups(network: $network, sink: $sink, monitor: $monitor, group: $group, kind: $kind, ended: $ended, first: 1000) { group code }
}`)

const LETTERS =
  operation(`query ($network: ID, $sink: ID, $monitor: ID, $group: ID, $kind: DeliveryKind, $ended: Boolean, $after: String) {
  deadLetters(network: $network, sink: $sink, monitor: $monitor, group: $group, kind: $kind, ended: $ended, first: 1000, after: $after) {
    nodes { id monitor whyNot setAside { reason paymentId asset amount sender recipient } } pageInfo { hasNextPage endCursor }
  }
}`)

type Letter = ResultOf<typeof LETTERS>["deadLetters"]["nodes"][number]
type Facts = NonNullable<Letter["setAside"]>

/** A payment that is set aside for one monitor. A decision about one of its dead letters covers all. */
export interface AsidePayment extends Facts {
  readonly monitor: string
  /** The ids of its dead letters, one for each ledger. */
  readonly letters: ReadonlyArray<string>
}

/** Reads the payments that are set aside among the selected dead letters. */
export const readPayments = Effect.fnUntraced(function* (
  url: Option.Option<string>,
  by: Readonly<Record<"network" | "sink" | "monitor" | "group" | "kind" | "ended", Option.Option<unknown>>>,
) {
  const found: Array<Letter> = []
  const { deadLetterGroups } = yield* send(url, GROUPS, by)
  for (const { group } of deadLetterGroups.filter(({ code }) => code === "set_aside")) {
    let after = Option.none<string>()
    do {
      const { nodes, pageInfo } = (yield* send(url, LETTERS, { ...by, group: Option.some(group), after })).deadLetters
      // The dead letter of a retracted match only names a payment that was sent before.
      found.push(...nodes.filter(({ setAside, whyNot }) => setAside !== null && whyNot !== "RETRACTED"))
      after = pageInfo.hasNextPage ? Option.fromNullOr(pageInfo.endCursor) : Option.none()
    } while (Option.isSome(after))
  }
  return Array.from(
    Map.groupBy(found, ({ monitor, setAside }) => `${monitor} ${setAside!.paymentId}`).values(),
    (same): AsidePayment => ({ ...same[0]!.setAside!, monitor: same[0]!.monitor, letters: same.map(({ id }) => id) }),
  )
})

/** No dead letter's id has this form. */
const isPaymentId = (id: string): boolean => /^[\da-f]{64}$/i.test(id)

const NETWORKS = operation(`{ networks { id } }`)

const RECORDS = operation(`subscription ($network: ID!, $paymentId: ID) {
  setAsidePayments(network: $network, paymentId: $paymentId) { monitor state deadLetter }
}`)

/** Reads what each monitor of each network has recorded about a payment. */
const recordsOf = Effect.fnUntraced(function* (url: Option.Option<string>, paymentId: string) {
  const address = yield* readAddress(url)
  // Loaded lazily to keep --help fast.
  const { ask, follow } = yield* Effect.promise(() => import("../client/ask.ts"))
  const { networks } = yield* ask(address, NETWORKS, {})
  return yield* Stream.fromIterable(networks).pipe(
    Stream.flatMap((network) => follow(address, RECORDS, { network: network.id, paymentId })),
    Stream.map(({ setAsidePayments: record }) => record),
    Stream.runCollect,
  )
})

/** The dead letter that an id names. A payment's id must be set aside for just one monitor, or it would not say who gets it. */
export const letterOf = Effect.fnUntraced(function* (url: Option.Option<string>, id: string) {
  if (!isPaymentId(id)) return id
  const records = yield* recordsOf(url, id.toLowerCase())
  const waiting = records.filter(({ deadLetter }) => deadLetter !== null)
  if (waiting.length === 1) return waiting[0]!.deadLetter!
  if (waiting.length > 1) {
    const choices = waiting.map(({ monitor, deadLetter }) => `${deadLetter} for ${monitor}`).join(", or ")
    return yield* new CommandFailed({
      reason: `it is set aside for several monitors, so give a dead letter's id: ${choices}`,
    })
  }
  const decisions = records
    .filter(({ state }) => state !== "WAITING")
    .map(({ monitor, state }) => `${state.toLowerCase()} for ${monitor}`)
  const reason =
    decisions.length === 0
      ? "no payment with this id is set aside"
      : `this payment was already ${decisions.join(", and ")}`
  return yield* new CommandFailed({ reason })
})

export const paymentText = ({ amount, asset, sender, recipient }: Facts): string =>
  `${amount ?? "an unknown amount"} (${asset ?? "native token"})${sender === null ? "" : ` from ${sender}`} to ${recipient}`

/** The lines that a list shows about a payment. */
export const paymentLines = (payment: Facts): ReadonlyArray<string> => [
  `payment ${payment.paymentId}`,
  `  ${paymentText(payment)}`,
  `  set aside: ${payment.reason}`,
]
