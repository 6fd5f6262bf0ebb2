import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import { Badge, capitalised, Status } from "../../ui/badge.tsx"
import { Facts } from "../../ui/page.tsx"
import { visible } from "../../ui/values.tsx"
import { type ActionOutcome, actionStateOf, showsSink } from "../matches/action-states.ts"

const VERDICTS = {
  NOT_SELECTED: ["neutral", "Not selected"],
  PREDICATE_FALSE: ["neutral", "Predicate is false"],
  PREDICATE_FAILED: ["bad", "Predicate failed"],
  HELD_BY_GATE: ["neutral", "Held by the gate"],
  // A match may be a theft, so it is not green.
  MATCHED: ["warning", "Matched"],
} as const

const DELIVERY_TONES = {
  DELIVERED: "good",
  WAITING: "warning",
  DEAD: "bad",
  SILENCED: "neutral",
  RETRACTED: "neutral",
} as const

export const VerdictBadge = ({
  verdict,
  matchId,
}: {
  readonly verdict: keyof typeof VERDICTS
  readonly matchId: string | null
}) => {
  const isUnstored = verdict === "MATCHED" && matchId === null
  const [tone, name] = isUnstored ? (["warning", "Fits, but no match is stored"] as const) : VERDICTS[verdict]
  return <Badge tone={tone}>{name}</Badge>
}

interface Delivery {
  readonly sink: string
  readonly state: keyof typeof DELIVERY_TONES
  readonly reason: string | null
  readonly actions: ReadonlyArray<ActionOutcome & { readonly reason: string | null }> | null
  readonly retraction: { readonly state: string } | null
}

/** One fact for each action, with what became of the match and of its retraction. */
const actionFacts = (deliveries: ReadonlyArray<Delivery>) => {
  const outcomes = deliveries.flatMap(({ actions }) => actions ?? []).map((one) => ({ ...one, ...actionStateOf(one) }))
  return Array.from(
    Map.groupBy(outcomes, ({ sink }) => sink),
    ([sink, own]) =>
      [
        sink,
        own.map(({ kind, tone, state, reason }) => (
          <div key={kind} className="row">
            <Status tone={tone}>{state}</Status>
            {reason !== null && <span className="muted">{visible(reason)}</span>}
          </div>
        )),
      ] as const,
  )
}

export const DeliveryStates = ({
  monitor,
  deliveries,
}: {
  readonly monitor: string
  readonly deliveries: ReadonlyArray<Delivery>
}) => (
  <Facts
    items={[
      ...deliveries.filter(showsSink).map(
        ({ sink, state, reason }) =>
          [
            sink,
            <div key={sink} className="row">
              <Status tone={DELIVERY_TONES[state]}>{capitalised(state)}</Status>
              {reason !== null && <span className="muted">{visible(reason)}</span>}
              {state === "DEAD" && <Link href={paths.deadLetters({ sink, monitor })}>Open the dead letters</Link>}
            </div>,
          ] as const,
      ),
      ...actionFacts(deliveries),
    ]}
  />
)
