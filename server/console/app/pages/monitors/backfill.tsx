import { useRef } from "react"
import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { capitalised, Status } from "../../ui/badge.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { Facts, Section } from "../../ui/page.tsx"
import { formatInteger, visible } from "../../ui/values.tsx"
import type { OfMonitor } from "./monitor.ts"

const CANCEL = graphql(`
  mutation CancelBackfill($id: ID!) {
    cancelBackfill(id: $id) {
      id
    }
  }
`)

const TONES = { RUNNING: "good", DONE: "good", CANCELLED: "neutral", FAILED: "bad" } as const

export const Backfill = ({ monitor: { id, backfill } }: OfMonitor) => {
  const cancel = useChange(CANCEL)
  const panel = useRef<HTMLDivElement>(null)
  if (backfill === null) return null
  const { state, from, to, next, matches, error, problems, waitingFor } = backfill
  const percent =
    to === null ? 0 : Number((100n * (BigInt(next) - BigInt(from))) / (BigInt(to) - BigInt(from) + 1n || 1n))
  const texts = error === null ? problems : [error, ...problems]
  const stop = (
    <WithScope scope="ADMIN">
      <ConfirmButton
        label="Stop"
        question="Stop the backfill?"
        onConfirm={() => cancel.mutateAsync({ id }).then(() => setTimeout(() => panel.current?.focus()))}
      >
        The matches that it has found are still delivered.
      </ConfirmButton>
    </WithScope>
  )
  return (
    <Section title="Backfill" actions={state === "RUNNING" && stop}>
      <div ref={panel} tabIndex={-1} className="panel padded stack">
        {state === "RUNNING" && <progress aria-label="Backfill" max={100} value={percent} />}
        <Facts
          items={[
            [
              "State",
              <Status key="state" tone={TONES[state] === "good" && texts.length > 0 ? "warning" : TONES[state]}>
                {capitalised(state)}
                {state !== "DONE" && ` at ${percent} %`}
              </Status>,
            ],
            ["Blocks", to === null ? `From ${formatInteger(from)}` : `${formatInteger(from)} to ${formatInteger(to)}`],
            ["Matches", formatInteger(matches)],
            ["Waits for", waitingFor && visible(waitingFor)],
            ["Problems", texts.length > 0 && texts.map((text, i) => <p key={i}>{visible(text)}</p>)],
          ]}
        />
      </div>
    </Section>
  )
}
