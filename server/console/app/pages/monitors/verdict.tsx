import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import { Badge, capitalised, Status } from "../../ui/badge.tsx"
import { Facts } from "../../ui/page.tsx"
import { visible } from "../../ui/values.tsx"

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
}

export const DeliveryStates = ({
  monitor,
  deliveries,
}: {
  readonly monitor: string
  readonly deliveries: ReadonlyArray<Delivery>
}) => (
  <Facts
    items={deliveries.map(({ sink, state, reason }) => [
      sink,
      <div key={sink} className="row">
        <Status tone={DELIVERY_TONES[state]}>{capitalised(state)}</Status>
        {reason !== null && <span className="muted">{visible(reason)}</span>}
        {state === "DEAD" && <Link href={paths.deadLetters({ sink, monitor })}>Open the dead letters</Link>}
      </div>,
    ])}
  />
)
