import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Form, Select, TextField } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts } from "../../ui/page.tsx"
import { formatTime } from "../../ui/values.tsx"
import { announce, type OfDelivery } from "./delivery.ts"
import { valuesOf } from "./gist.ts"
import { shapeOf } from "./shape.ts"

const RESOLVE = graphql(`
  mutation ResolveActionDelivery($id: ID!, $done: Boolean!, $result: JSON) {
    resolveActionDelivery(id: $id, done: $done, result: $result) {
      id
    }
  }
`)

const OUTCOMES = [
  { value: "", label: "Choose…" },
  { value: "done", label: "Yes: continue without sending it" },
  { value: "not done", label: "No: send the call again" },
]

/**
 * Parses the typed result of a call. Throws for text that is not JSON, and for a number that JavaScript would round.
 */
const parseResult = (text: string): unknown =>
  JSON.parse(text.trim() || "null", (_, value: unknown) => {
    if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value
    throw new Error("Write large numbers in quotes, so that they keep every digit.")
  })

const ResolveDialog = ({
  delivery: { id, event, calls, resultSchema },
  onClose,
}: OfDelivery & { readonly onClose: () => void }) => {
  const [outcome, setOutcome] = useState("")
  const [text, setText] = useState("")
  const [errors, setErrors] = useState<{ readonly outcome?: string; readonly result?: string }>({})
  const { mutateAsync, isPending, error } = useChange(RESOLVE)
  const call = calls.find(({ state }) => state === "INTENT")
  const done = outcome === "done"
  const submit = () => {
    if (outcome === "") return setErrors({ outcome: "Ask the provider, and choose its answer." })
    try {
      const result = done ? parseResult(text) : undefined
      setErrors({})
      // The dialog shows `error`.
      announce(mutateAsync({ id, done, result }), `${id} is resolved.`).then(onClose, () => {})
    } catch (cause) {
      setErrors({ result: (cause as Error).message })
    }
  }
  return (
    <Dialog title={`Resolve ${id}`} onClose={onClose}>
      <Facts
        items={[
          ["Call", call?.operation],
          ["Sent", call && formatTime(Date.parse(call.sentAt))],
          ["Key", call && <code key="key">{call.key}</code>],
          ...Array.from(
            valuesOf(event),
            ([path, value]) => [path || "Payload", <code key={path}>{value}</code>] as const,
          ),
        ]}
      />
      <Form onSubmit={submit}>
        <Select
          label="Did the provider carry out the call?"
          description="Search by the time and the payload, because the provider may lack the key. After a wrong no, it happens twice. After a wrong yes, it never happens."
          options={OUTCOMES}
          value={outcome}
          onChange={setOutcome}
          error={errors.outcome}
        />
        {done && (
          <TextField
            label="The provider's result"
            description={
              resultSchema === null ? (
                "As JSON, if the operation has a result."
              ) : (
                <>
                  As JSON of the shape <code>{shapeOf(resultSchema)}</code>
                </>
              )
            }
            rows={3}
            isCode
            value={text}
            onChange={setText}
            error={errors.result}
          />
        )}
        {error && <Notice tone="bad">{error.message}</Notice>}
        <div className="row end">
          <Button onPress={onClose}>Cancel</Button>
          <Button type="submit" variant="primary" isPending={isPending}>
            Resolve
          </Button>
        </div>
      </Form>
    </Dialog>
  )
}

/** Records what became of a call whose outcome is unknown. */
export const ResolveButton = (props: OfDelivery) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button variant="primary" onPress={() => setOpen(true)}>
        Resolve
      </Button>
      {isOpen && <ResolveDialog {...props} onClose={() => setOpen(false)} />}
    </>
  )
}
