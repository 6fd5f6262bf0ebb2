/* What became of a match at a sink, in words. */
import type { ReactNode } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { paths } from "../../shell/paths.ts"
import type { Tone } from "../../ui/badge.tsx"
import { Age, counted, formatDuration, Time, visible } from "../../ui/values.tsx"
import { actionStateOf, showsSink } from "./action-states.ts"

export const MatchDeliveries = graphql(`
  fragment MatchDeliveries on Match {
    monitor
    network
    alert {
      status
      reminder
    }
    deliveries {
      sink
      state
      attempts
      reason
      settledAt
      deadLetter
      isSetAside
      actions {
        id
        action
        kind
        state
        attempts
        code
        reason
        settledAt
      }
      unconfirmed {
        since
        waitingFor
      }
      retraction {
        state
        reason
        settledAt
      }
    }
    silences {
      id: silence
      until
      sinks
    }
  }
`)

/** What explains the deliveries, as it is now. */
export const SURROUNDINGS = graphql(`
  query MatchSurroundings($monitor: ID!, $network: ID!) {
    monitor(id: $monitor) {
      effectiveSinks {
        id
      }
    }
    network(id: $network) {
      state
    }
    sinks {
      id
      module
      state
      error
      failing
      lastFailure
      aggregate {
        windowMs
      }
      throttle {
        maxDeliveries
        windowMs
      }
    }
    plugins {
      name
      destination
    }
  }
`)

export type Match = ResultOf<typeof MatchDeliveries>
type Delivery = Match["deliveries"][number]
type Surroundings = ResultOf<typeof SURROUNDINGS>

/** What became of a match at one sink, and why, as a row of the table of deliveries. */
export interface SinkOutcome {
  readonly sink: string
  /** The id of a delivery to an action. An action has one row for the match, and one for its retraction. */
  readonly id?: string
  readonly tone: Tone
  readonly state: string
  readonly why: ReactNode
  /** The dead letter that a replay would send. */
  readonly deadLetter?: string
}

const quoted = (text: string | null) => text !== null && <span className="match-reason code">{visible(text)}</span>

const waitingFor = (id: string, { sinks, network }: Surroundings): Pick<SinkOutcome, "tone" | "why"> => {
  const sink = sinks.find((one) => one.id === id)
  if (sink?.state === "PAUSED")
    return { tone: "warning", why: <>It is sent when the sink is resumed.{quoted(sink.error)}</> }
  if (sink?.state === "FAILED")
    return { tone: "bad", why: <>It is sent when the sink's config is repaired.{quoted(sink.error)}</> }
  if (network?.state === "PAUSED" || network?.state === "FAILED")
    return {
      tone: "warning",
      why: `Its network ${network.state === "PAUSED" ? "is paused" : "has failed"}. It is sent when that runs again.`,
    }
  if (sink?.failing) return { tone: "bad", why: <>The sink is failing, and keeps trying.{quoted(sink.lastFailure)}</> }
  if (sink?.aggregate)
    return { tone: "neutral", why: `The sink collects a digest for up to ${formatDuration(sink.aggregate.windowMs)}.` }
  if (sink?.throttle) {
    const { maxDeliveries, windowMs } = sink.throttle
    return { tone: "neutral", why: `The sink sends at most ${maxDeliveries} in ${formatDuration(windowMs)}.` }
  }
  return { tone: "neutral", why: "It is in the sink's queue." }
}

const retracted = ({ sink, retraction, reason }: Delivery, around: Surroundings): Omit<SinkOutcome, "sink"> => {
  if (retraction === null) {
    const why = reason === null ? "The sink got no retraction." : "The match was retracted before it was sent."
    return { tone: "neutral", state: "Retracted", why }
  }
  if (retraction.state === "WAITING") return { state: "Retraction waiting", ...waitingFor(sink, around) }
  if (retraction.state === "DEAD") {
    const why = (
      <>
        The receiver may still take the match as true. Send the retraction again from the{" "}
        <Link href={paths.deadLetters({ sink })}>dead letters</Link>.{quoted(retraction.reason)}
      </>
    )
    return { tone: "bad", state: "Retraction failed", why }
  }
  const why = (
    <>
      The sink accepted the retraction <Time value={retraction.settledAt} missing="" />.
    </>
  )
  return { tone: "neutral", state: "Retracted", why }
}

const outcomeOf = (delivery: Delivery, match: Match, around: Surroundings): Omit<SinkOutcome, "sink"> => {
  const { sink, state, attempts, reason, settledAt, deadLetter, unconfirmed } = delivery
  if (unconfirmed !== null) {
    const why = (
      <>
        It waits for {unconfirmed.waitingFor}. It has waited for <Age since={unconfirmed.since} />.
      </>
    )
    return { tone: "neutral", state: "Unconfirmed", why }
  }
  switch (state) {
    case "DELIVERED": {
      const why = (
        <>
          The sink accepted it <Time value={settledAt} missing="" />
          {attempts > 1 && `, after ${attempts} attempts`}.
        </>
      )
      return { tone: "good", state: "Delivered", why }
    }
    case "WAITING":
      return { state: "Waiting", ...waitingFor(sink, around) }
    case "SILENCED": {
      const silence = match.silences.find(({ sinks }) => sinks.includes(sink))
      const why = (
        <>
          A silence kept it from this destination.{" "}
          {match.alert?.status === "FIRING" && match.alert.reminder === null
            ? "It is sent only if its alert outlasts the silence."
            : "It is not sent later."}{" "}
          {silence === undefined ? (
            "No silence holds now."
          ) : (
            <>
              The silence <Link href={paths.silences()}>{silence.id}</Link> ends <Time value={silence.until} />.
            </>
          )}
        </>
      )
      return { tone: "neutral", state: "Silenced", why }
    }
    case "DEAD": {
      if (deadLetter === null)
        return { tone: "neutral", state: "Discarded", why: <>Its dead letter was discarded.{quoted(reason)}</> }
      if (delivery.isSetAside) {
        const why = (
          <>
            Send or discard this payment among the <Link href={paths.deadLetters({ sink })}>dead letters</Link>.
            {quoted(reason)}
          </>
        )
        return { tone: "warning", state: "Set aside", why }
      }
      const failure = attempts === 0 ? "It was not sent" : `It failed after ${counted(attempts, "attempt")}`
      const why = (
        <>
          {failure}, and is kept until it is replayed.{quoted(reason)}
        </>
      )
      return { tone: "bad", state: "Dead letter", why, deadLetter }
    }
    case "RETRACTED":
      return retracted(delivery, around)
  }
}

const whyOfAction = ({ id, state, attempts, code, settledAt }: NonNullable<Delivery["actions"]>[number]): ReactNode => {
  const retry = <Link href={paths.delivery(id)}>retry it</Link>
  switch (state) {
    case "WAITING":
      return attempts === 0 ? "It has not run yet." : `It is retried after ${counted(attempts, "failed attempt")}.`
    case "RUNNING":
      return "The action is running."
    case "SUCCEEDED":
      return (
        <>
          The action finished <Time value={settledAt} missing="" />.
        </>
      )
    case "CANCELLED":
      return (
        <>
          It was given up <Time value={settledAt} missing="" />.
        </>
      )
    case "FAILED":
      return (
        <>
          It failed{attempts > 0 && ` after ${counted(attempts, "attempt")}`}. Remove the cause, and {retry}.
        </>
      )
    case "PARKED":
      return code === "outcome_unknown" ? (
        <>
          Ask the provider what happened, and <Link href={paths.delivery(id)}>resolve it</Link>.
        </>
      ) : (
        <>Deal with the reason below, and only then {retry}.</>
      )
  }
}

const actionOutcomesOf = (delivery: Delivery, { deliveries }: Match): ReadonlyArray<SinkOutcome> => {
  const { sink, actions } = delivery
  if (actions?.length === 0 && !showsSink(delivery) && !deliveries.some((other) => other.sink.startsWith(`${sink}/`)))
    return [{ sink, tone: "neutral", state: "No record", why: "No action has got it, or the retention has ended." }]
  return (actions ?? []).map((one) => ({
    ...actionStateOf(one),
    id: one.id,
    why: (
      <>
        {whyOfAction(one)}
        {quoted(one.reason)}
      </>
    ),
  }))
}

/** Its deliveries with the failed ones first, the monitor's other sinks, and the destinations that the monitor does not reach. */
export const outcomesOf = (match: Match, around: Surroundings): ReadonlyArray<SinkOutcome> => {
  const stored = new Set(match.deliveries.map(({ sink }) => sink))
  const reached = new Set(around.monitor?.effectiveSinks.map(({ id }) => id))
  const destinations = new Set(around.plugins.filter(({ destination }) => destination).map(({ name }) => name))
  const others = around.sinks.filter(({ id }) => !stored.has(id))
  return [
    ...match.deliveries
      .flatMap((delivery) => [
        ...actionOutcomesOf(delivery, match),
        ...(showsSink(delivery) ? [{ sink: delivery.sink, ...outcomeOf(delivery, match, around) }] : []),
      ])
      .toSorted((a, b) => Number(b.tone === "bad") - Number(a.tone === "bad")),
    ...others
      .filter(({ id }) => reached.has(id))
      .map(({ id }): SinkOutcome => {
        const why = "The monitor got this sink after the match, or the record of its delivery has been pruned."
        return { sink: id, tone: "neutral", state: "No record", why }
      }),
    ...others
      .filter(({ id, module }) => around.monitor !== null && !reached.has(id) && destinations.has(module))
      .map(({ id }): SinkOutcome => {
        const why = (
          <>
            The <Link href={paths.monitor(match.monitor)}>monitor</Link> does not name this destination, and no{" "}
            <Link href={paths.routes()}>route</Link> adds it.
          </>
        )
        return { sink: id, tone: "neutral", state: "Not its sink", why }
      }),
  ]
}
