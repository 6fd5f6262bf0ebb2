import { useState } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { Status } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Form } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Section } from "../../ui/page.tsx"
import { SchemaFields } from "../../ui/schema-form/schema-fields.tsx"
import type { JsonObject } from "../../ui/schema-form/schema.ts"
import { formatInteger, visible } from "../../ui/values.tsx"
import "./networks.css"

export const RecheckProgress = graphql(`
  fragment RecheckProgress on Reread {
    state
    from
    to
    next
    matches
    error
    waitingFor
    problems
    skipped {
      from
      to
      reason
    }
  }
`)

type Reread = ResultOf<typeof RecheckProgress>

const RECHECK = graphql(`
  mutation RecheckNetwork($id: ID!, $last: Int, $from: BigInt, $to: BigInt) {
    recheckNetwork(id: $id, last: $last, from: $from, to: $to) {
      found
    }
  }
`)

const CANCEL = graphql(`
  mutation CancelRecheck($id: ID!) {
    cancelRecheck(id: $id) {
      state
    }
  }
`)

const NEWEST = 1_000

const RANGE = {
  type: "object",
  properties: {
    from: {
      type: "integer",
      title: "First block",
      description: `Empty for the newest ${formatInteger(NEWEST)} blocks.`,
    },
    to: { type: "integer", title: "Last block", description: "Empty for the last one that was read." },
  },
}

const RangeDialog = ({
  onStart,
  onClose,
}: {
  readonly onStart: (range: object) => void
  readonly onClose: () => void
}) => {
  const [range, setRange] = useState<JsonObject>({})
  const start = () => (onStart(Object.keys(range).length === 0 ? { last: NEWEST } : range), onClose())
  return (
    <Dialog title="Recheck blocks" onClose={onClose}>
      <p>It spends the nodes' quota. Missed matches are delivered late, and nothing is repeated or retracted.</p>
      <Form onSubmit={start}>
        <SchemaFields schema={RANGE} value={range} onChange={setRange} problems={[]} />
        <div className="row end">
          <Button onPress={onClose}>Cancel</Button>
          <Button type="submit" variant="primary">
            Start
          </Button>
        </div>
      </Form>
    </Dialog>
  )
}

const RecheckState = ({ state, error, problems }: Reread) => {
  if (state === "RUNNING") return <Status tone="neutral">Running</Status>
  if (state === "CANCELLED") return <Status tone="neutral">Cancelled</Status>
  if (state === "FAILED") return <Status tone="bad">Failed</Status>
  return error === null && problems.length === 0 ? (
    <Status tone="good">Done</Status>
  ) : (
    <Status tone="warning">Incomplete</Status>
  )
}

const blocks = (from: string, to: string | null) => `${formatInteger(from)} to ${formatInteger(to ?? from)}`

const Progress = (reread: Reread) => {
  const { state, from, to, next, matches, error, waitingFor, problems, skipped } = reread
  return (
    <Facts
      items={[
        ["Last recheck", <RecheckState key="state" {...reread} />],
        ["Blocks", blocks(from, to)],
        [
          "Progress",
          state !== "DONE" && (
            <div key="progress" className="row">
              <progress
                className="recheck-progress"
                aria-label="Blocks rechecked"
                value={Number(BigInt(next) - BigInt(from))}
                max={Number(BigInt(to ?? from) - BigInt(from)) + 1}
              />
              at block {formatInteger(next)}
            </div>
          ),
        ],
        ["Missed matches", formatInteger(matches)],
        ["Waits for", waitingFor && visible(waitingFor)],
        ["Error", error && visible(error)],
        ...problems.map((problem) => ["Problem", visible(problem)] as const),
        ...skipped.map((gap) => ["Not checked", `${blocks(gap.from, gap.to)}: ${visible(gap.reason)}`] as const),
      ]}
    />
  )
}

export const Recheck = ({ id, recheck }: { readonly id: string; readonly recheck: Reread | null }) => {
  const [isAsking, setAsking] = useState(false)
  // Its request lasts as long as the recheck, whose progress comes with the network.
  const start = useChange(RECHECK)
  const cancel = useChange(CANCEL)
  const isRunning = recheck?.state === "RUNNING"
  const error = cancel.error ?? start.error
  const press = () => (start.reset(), cancel.reset(), isRunning ? cancel.mutate({ id }) : setAsking(true))
  return (
    <Section
      title="Recheck"
      description="Reads blocks again, to find matches that a node has left out."
      actions={
        <WithScope scope="OPERATE">
          <Button isPending={isRunning ? cancel.isPending : start.isPending} onPress={press}>
            {isRunning ? "Stop the recheck" : "Recheck"}
          </Button>
        </WithScope>
      }
    >
      {error && <Notice tone="bad">{error.message}</Notice>}
      {recheck !== null && (
        <div className="panel padded">
          <Progress {...recheck} />
        </div>
      )}
      {isAsking && <RangeDialog onStart={(range) => start.mutate({ id, ...range })} onClose={() => setAsking(false)} />}
    </Section>
  )
}
