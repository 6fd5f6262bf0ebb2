import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MessageCard, WholeMessage } from "../../ui/message.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Section } from "../../ui/page.tsx"
import { Fold } from "../../ui/schema-form/fold.tsx"
import { Json } from "../../ui/values.tsx"
import { fingerprint, type MonitorInput } from "./draft.ts"
import type { Backtest } from "./run-backtest.ts"

const PREVIEW = graphql(
  `
    query PreviewMessage($input: MonitorInput!, $payloads: [String!]!) {
      previewMessage(input: $input, payloads: $payloads) {
        problem
        message {
          ...WholeMessage
        }
      }
    }
  `,
  [WholeMessage],
)

/**
 * The most characters of payloads that a preview sends, because a request has a limited size. Beyond it, only the last
 * is sent.
 */
const MAX_PAYLOADS_LENGTH = 500_000

const Message = ({ input, sample }: { readonly input: MonitorInput; readonly sample: ReadonlyArray<string> }) => {
  const payloads = sample.join().length > MAX_PAYLOADS_LENGTH ? sample.slice(-1) : [...sample]
  return (
    <Loaded query={useApi(PREVIEW, { input, payloads }, { once: true, keepPrevious: true })}>
      {({ previewMessage: { message, problem } }) => (
        <>
          <MessageCard message={message} />
          {problem !== null && <Notice tone="warning">{problem}</Notice>}
          <Fold title="The event, as a template reads it">
            <Json value={JSON.parse(sample.at(-1)!).event} />
          </Fold>
        </>
      )}
    </Loaded>
  )
}

interface Props {
  readonly backtest: Backtest | undefined
  /** The draft, if it is known to be valid. */
  readonly valid: MonitorInput | undefined
}

/** A match of the backtest, worded by the newest valid draft. */
export const PreviewSection = ({ backtest, valid }: Props) => {
  const [wording, setWording] = useState(valid)
  if (valid !== undefined && fingerprint(valid) !== fingerprint(wording)) setWording(valid)
  const [steps, setSteps] = useState(0)
  const samples = backtest?.state === "running" ? [] : (backtest?.samples ?? [])
  const index = steps % samples.length
  const { id, title, severity, labels, message } = wording ?? backtest?.input ?? {}
  const another = samples.length > 1 && (
    <Button variant="quiet" className="editor-inline" onPress={() => setSteps(steps + 1)}>
      Another match ({index + 1} of {samples.length})
    </Button>
  )
  return (
    <Section title="Preview" actions={another}>
      {backtest === undefined || samples.length === 0 ? (
        <Empty title="No message yet">When a backtest finds a match, its real message appears here.</Empty>
      ) : (
        <Message
          input={{ ...backtest.input, id: id!, title, severity, labels, message }}
          sample={samples.at(-1 - index)!}
        />
      )}
    </Section>
  )
}
