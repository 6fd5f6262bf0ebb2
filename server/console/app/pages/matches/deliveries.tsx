import { useRef } from "react"
import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Table } from "../../ui/table.tsx"
import { toast } from "../../ui/toast.tsx"
import { visible } from "../../ui/values.tsx"
import { sinkOf } from "../sinks/unconfirmed.tsx"
import { POLL_MS } from "./live-matches.ts"
import { type Match, type SinkOutcome, outcomesOf, SURROUNDINGS } from "./outcomes.tsx"

const REPLAY = graphql(`
  mutation ReplayMatch($id: ID!) {
    replayDeadLetter(id: $id) {
      delivered
      deadLetter {
        reason
      }
    }
  }
`)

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
        onSuccess: ({ replayDeadLetter: { delivered } }) => {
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
                { title: "Sink", cell: ({ sink }) => <Link href={paths.sink(sinkOf(sink))}>{sink}</Link> },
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
