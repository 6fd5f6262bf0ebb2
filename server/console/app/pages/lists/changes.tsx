import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { Button } from "../../ui/button.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { problemsOf, Refusal } from "../../ui/editing.tsx"
import { Checkbox, Form } from "../../ui/fields.tsx"
import { errorAt, problemsUnder } from "../../ui/problems.ts"
import { TimeField } from "../../ui/time-field.tsx"
import { toast } from "../../ui/toast.tsx"
import { Code, counted, formatInteger, useNow } from "../../ui/values.tsx"
import { usePasted, ValuesField } from "./values-field.tsx"

const CHANGE = graphql(`
  mutation ChangeList($id: ID!, $add: [String!], $remove: [String!], $since: DateTime, $afterHead: Boolean) {
    changeList(id: $id, add: $add, remove: $remove, since: $since, afterHead: $afterHead) {
      count
    }
  }
`)

export interface List {
  readonly id: string
  readonly count: number
}

/**
 * Says how many values the list had and has. It gives both counts, because others may change the list at the same time.
 */
const counts = (before: number, after: number): string =>
  `The list had ${counted(before, "value")}, and ${before === after ? "still" : "now"} has ${formatInteger(after)}.`

const MAX_SHOWN = 10

interface RemoveProps {
  readonly list: List
  readonly values: ReadonlyArray<string>
  readonly "aria-label"?: string
  readonly onRemoved?: () => void
}

export const RemoveButton = ({ list: { id, count }, values, onRemoved, ...props }: RemoveProps) => {
  const change = useChange(CHANGE)
  const [isAtOnce, setAtOnce] = useState(false)
  const remove = async () => {
    const { changeList } = await change.mutateAsync({ id, remove: [...values], afterHead: isAtOnce ? false : null })
    toast(counts(count, changeList.count), count - changeList.count < values.length ? "warning" : "good")
    onRemoved?.()
  }
  const rest = values.length > MAX_SHOWN ? [`and ${formatInteger(values.length - MAX_SHOWN)} more`] : []
  return (
    <ConfirmButton
      {...props}
      label="Remove"
      question={`Remove ${counted(values.length, "value")} from ${id}?`}
      onConfirm={remove}
    >
      <Code>{[...values.slice(0, MAX_SHOWN), ...rest].join("\n")}</Code>
      <p>
        This counts for every monitor that uses the list. A later payment to a removed deposit address is set aside, and
        waits among the dead letters for you to send or discard it.
      </p>
      <Checkbox isSelected={isAtOnce} onChange={setAtOnce}>
        Also remove them from mined payments that still wait for confirmations, as when you clear a blocked sender. No
        payment is then set aside, now or later
      </Checkbox>
    </ConfirmButton>
  )
}

export const ChangeForm = ({ list }: { readonly list: List }) => {
  const pasted = usePasted()
  const [since, setSince] = useState<string | null>(null)
  const [isTried, setTried] = useState(false)
  const change = useChange(CHANGE)
  const problems = problemsOf(change.error)
  const hasValues = pasted.values.length > 0 && pasted.error === null
  const now = useNow()
  const isSinceWrong = since !== null && !(Date.parse(since) <= now)
  const clear = () => (pasted.give(""), setSince(null), setTried(false), change.reset())
  const add = () => {
    setTried(true)
    if (!hasValues || isSinceWrong) return
    change.mutate(
      { id: list.id, add: pasted.values, since: since && new Date(since).toISOString() },
      { onSuccess: ({ changeList }) => (toast(`Added. ${counts(list.count, changeList.count)}`), clear()) },
    )
  }
  return (
    <Form onSubmit={add}>
      <ValuesField
        pasted={pasted}
        problems={
          isTried && !hasValues ? [{ path: "", message: "Paste a value first." }] : problemsUnder(problems, "add")
        }
      />
      <Checkbox isSelected={since !== null} onChange={(isSelected) => setSince(isSelected ? "" : null)}>
        Also find earlier matches of the added values
      </Checkbox>
      {since !== null && (
        <TimeField
          label="Since"
          description="Choose a minute before the address was given out. Earlier payments then arrive late and once, back to the network's start. Monitors that raise alerts look back only to their last edit."
          error={isTried && isSinceWrong ? "Choose a date and time in the past." : errorAt(problems, "since")}
          value={since}
          onChange={setSince}
        />
      )}
      <Refusal error={change.error} fields={["add", "since"]} />
      <div className="row">
        <Button type="submit" variant="primary" isPending={change.isPending}>
          Add
        </Button>
        {hasValues ? (
          <RemoveButton list={list} values={pasted.values} onRemoved={clear} />
        ) : (
          <Button onPress={() => setTried(true)}>Remove</Button>
        )}
      </div>
    </Form>
  )
}
