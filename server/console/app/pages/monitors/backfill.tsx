import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { capitalised, Status } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { ConfirmButton, Dialog } from "../../ui/dialog.tsx"
import { Checkbox, Checkboxes, Form, TextField } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Section } from "../../ui/page.tsx"
import { formatInteger, visible } from "../../ui/values.tsx"
import type { Monitor, OfMonitor } from "./monitor.ts"

const START = graphql(`
  mutation StartBackfill($id: ID!, $from: BigInt!, $to: BigInt, $sinks: [ID!], $again: Boolean, $sendUnknown: Boolean) {
    backfillMonitor(id: $id, from: $from, to: $to, sinks: $sinks, again: $again, sendUnknown: $sendUnknown) {
      id
    }
  }
`)

const CANCEL = graphql(`
  mutation CancelBackfill($id: ID!) {
    cancelBackfill(id: $id) {
      id
    }
  }
`)

const TONES = { RUNNING: "good", DONE: "good", CANCELLED: "neutral", FAILED: "bad" } as const

const Progress = ({ backfill }: { readonly backfill: NonNullable<Monitor["backfill"]> }) => {
  const { state, from, to, next, matches, error, problems, notes, unknown, waitingFor } = backfill
  const percent =
    to === null ? 0 : Number((100n * (BigInt(next) - BigInt(from))) / (BigInt(to) - BigInt(from) + 1n || 1n))
  const texts = error === null ? problems : [error, ...problems]
  return (
    <div className="panel padded stack">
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
          ["Notes", notes.length > 0 && notes.map((text) => <p key={text}>{text}</p>)],
        ]}
      />
      {unknown.length > 0 && (
        <details>
          <summary>Matches that were not sent</summary>
          <ul>
            {unknown.map(({ id, block, sink, reason }) => (
              <li key={`${id} ${sink}`}>
                <code>{id}</code> in block {formatInteger(block)}, to {visible(sink)}: {reason}
              </li>
            ))}
          </ul>
        </details>
      )}
    </div>
  )
}

/**
 * Reads a block number; undefined if the text is none. The console shows them with separators, so they are pasted that
 * way.
 */
const blockOf = (text: string) => /^#?(\d+|\d{1,3}(?:,\d{3})+)$/.exec(text.trim())?.[1]?.replaceAll(",", "")

const StartDialog = ({ monitor: { id, effectiveSinks }, onClose }: OfMonitor & { readonly onClose: () => void }) => {
  const start = useChange(START)
  const [text, setText] = useState("")
  const [sinks, setSinks] = useState<ReadonlyArray<string>>([])
  const [lastText, setLastText] = useState("")
  const [again, setAgain] = useState(false)
  const [sendUnknown, setSendUnknown] = useState(false)
  const [isSubmitted, setSubmitted] = useState(false)
  const from = blockOf(text)
  const to = lastText.trim() === "" ? null : blockOf(lastText)
  const errorOf = (block: typeof to) => (isSubmitted && block === undefined ? "Enter a block number." : undefined)
  const submit = () => {
    setSubmitted(true)
    if (from === undefined || to === undefined) return
    start.mutate(
      { id, from, to, sinks: [...sinks], again: again && sinks.length > 0, sendUnknown },
      { onSuccess: onClose },
    )
  }
  return (
    <Dialog title="Backfill past blocks" onClose={onClose}>
      <Form onSubmit={() => start.isPending || submit()}>
        <TextField
          label="First block"
          description="Reading the blocks spends the nodes' quota."
          value={text}
          onChange={setText}
          error={errorOf(from)}
        />
        <TextField
          label="Last block"
          description="If it is empty, the last that the network has read."
          value={lastText}
          onChange={setLastText}
          error={errorOf(to)}
        />
        {effectiveSinks.length > 0 && (
          <Checkboxes
            label="Deliver to"
            description="A sink gets only the matches that it lacks. Without a sink, the matches appear only in the console and the feed."
            options={effectiveSinks.map((sink) => ({ value: sink.id, label: sink.id }))}
            values={sinks}
            onChange={setSinks}
          />
        )}
        {sinks.length > 0 && (
          <Checkbox isSelected={sendUnknown} onChange={setSendUnknown}>
            Also send matches that may have arrived before. The receiver ignores a match whose id it already has.
          </Checkbox>
        )}
        {sinks.length > 0 && (
          <Checkbox isSelected={again} onChange={setAgain}>
            Send again what was already delivered, with its retractions. The receiver has lost it, as after a restore.
          </Checkbox>
        )}
        {start.error && <Notice tone="bad">{start.error.message}</Notice>}
        <div className="row end">
          <Button onPress={onClose}>Cancel</Button>
          <Button type="submit" variant="primary" isPending={start.isPending}>
            Start
          </Button>
        </div>
      </Form>
    </Dialog>
  )
}

export const Backfill = ({ monitor }: OfMonitor) => {
  const { id, enabled, backfill } = monitor
  const cancel = useChange(CANCEL)
  const isAdmin = useHasScope("ADMIN")
  const [isAsking, setAsking] = useState(false)
  if (backfill === null && !(isAdmin && enabled)) return null
  const control =
    backfill?.state === "RUNNING" ? (
      <ConfirmButton label="Stop" question="Stop the backfill?" onConfirm={() => cancel.mutateAsync({ id })}>
        The matches that it has found are still delivered.
      </ConfirmButton>
    ) : (
      enabled && <Button onPress={() => setAsking(true)}>Start a backfill</Button>
    )
  return (
    <Section title="Backfill" description="Sends a sink the past matches that it lacks." actions={isAdmin && control}>
      {backfill !== null && <Progress backfill={backfill} />}
      {isAsking && <StartDialog monitor={monitor} onClose={() => setAsking(false)} />}
    </Section>
  )
}
