import { useRef } from "react"
import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { pageOfRecipient, paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Table } from "../../ui/table.tsx"
import { toast } from "../../ui/toast.tsx"
import { visible } from "../../ui/values.tsx"
import { actionStateOf } from "./action-states.ts"
import { POLL_MS } from "./live-matches.ts"
import { type Match, type SinkOutcome, outcomesOf, SURROUNDINGS } from "./outcomes.tsx"

const REPLAY = graphql(`
  mutation ReplayMatch($id: ID!) {
    replayDeadLetter(id: $id) {
      delivered
      warning
      deadLetter {
        reason
      }
    }
  }
`)

/** Names the sinks and actions that have given up on a match or its retraction. Their table may be screens away. */
export const Failures = ({ match: { deliveries } }: { readonly match: Match }) => {
  const failed = deliveries.flatMap(({ sink, state, deadLetter, retraction, actions }) => [
    ...((state === "DEAD" && deadLetter !== null) || retraction?.state === "DEAD" ? [sink] : []),
    ...(actions ?? []).map(actionStateOf).flatMap((action) => (action.tone === "bad" ? action.sink : [])),
  ])
  return (
    failed.length > 0 && (
      <Notice tone="bad" title={`This match needs attention at ${[...new Set(failed)].join(", ")}`}>
        The table below says what went wrong, and what to do.
      </Notice>
    )
  )
}

/** What happened at each sink, and why. */
export const Deliveries = ({ match }: { readonly match: Match }) => {
  const around = useApi(SURROUNDINGS, { monitor: match.monitor, network: match.network }, { everyMs: POLL_MS })
  const mayReplay = useHasScope("OPERATE")
  const replay = useChange(REPLAY)
  const failure = replay.error?.message ?? replay.data?.replayDeadLetter.deadLetter?.reason
  const region = useRef<HTMLDivElement>(null)
  const send = (id: string) =>
    replay.mutate(
      { id },
      {
        onSuccess: ({ replayDeadLetter: { delivered, warning } }) => {
          if (warning !== null) toast("The event does not match its monitor, so nothing was sent.")
          if (!delivered) return
          toast("Delivered.")
          region.current?.focus()
        },
      },
    )
  const replayButton = ({ sink, deadLetter }: SinkOutcome) =>
    deadLetter !== undefined && (
      <Button
        aria-label={`Replay to ${sink}`}
        isPending={replay.isPending && replay.variables.id === deadLetter}
        onPress={() => send(deadLetter)}
      >
        Replay
      </Button>
    )
  return (
    <div className="section match-deliveries" ref={region} tabIndex={-1}>
      <Loaded query={around}>
        {(surroundings) => {
          const outcomes = outcomesOf(match, surroundings)
          if (outcomes.length === 0)
            return surroundings.monitor === null ? (
              <Empty title="No delivery is stored">Its monitor has been deleted.</Empty>
            ) : (
              <Empty title="It was sent nowhere">
                Its <Link href={paths.monitor(match.monitor)}>monitor</Link> has no sink, so its matches appear only
                here and in the feed.
              </Empty>
            )
          return (
            <Table
              label="Sinks"
              rows={outcomes}
              keyOf={({ id, sink }) => id ?? sink}
              columns={[
                {
                  title: "Sink",
                  cell: ({ id, sink }) => (
                    <Link href={id === undefined ? pageOfRecipient(sink) : paths.delivery(id)}>{sink}</Link>
                  ),
                },
                { title: "Outcome", cell: ({ tone, state }) => <Status tone={tone}>{state}</Status> },
                { title: "Why", cell: ({ why }) => why },
                mayReplay && { title: "Actions", kind: "actions", cell: replayButton },
              ]}
            />
          )
        }}
      </Loaded>
      {failure !== undefined && (
        <Notice tone="bad" title="The replay failed">
          {visible(failure)}
        </Notice>
      )}
    </div>
  )
}
