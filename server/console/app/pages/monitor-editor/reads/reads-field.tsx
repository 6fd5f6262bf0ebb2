import { useRef, useState } from "react"
import { flushSync } from "react-dom"
import type { Problem } from "../../../api/request.ts"
import { Button } from "../../../ui/button.tsx"
import { TextField } from "../../../ui/fields.tsx"
import { isAt, problemsUnder } from "../../../ui/problems.ts"
import { Group } from "../../../ui/schema-form/rows.tsx"
import { unreadable } from "../../../ui/schema-form/scalar-fields.tsx"
import { isObject, type JsonObject } from "../../../ui/schema-form/schema.ts"
import { trimmed } from "../../../ui/schema-form/text.ts"
import { addressOf, type Selector } from "../draft.ts"
import { type ReadContext, ReadFields } from "./read-fields.tsx"
import { type Read, suggestedName } from "./read.ts"
import "./reads.css"

interface Row {
  readonly key: number
  readonly name: string
  /** Whether someone has named the read. Otherwise the name follows the read. */
  readonly isNamed: boolean
  readonly read: Read
}

let rowCount = 0
const rowOf = (name = "", read: Read = {}): Row => ({ key: rowCount++, name, isNamed: name !== "", read })

const isBlank = ({ isNamed, read }: Row): boolean => !isNamed && Object.keys(read).length === 0

const freeName = (wanted: string, others: ReadonlyArray<Row>): string => {
  const taken = new Set(others.map(({ name }) => trimmed(name)))
  let name = wanted
  for (let number = 2; taken.has(name); number++) name = `${wanted}${number}`
  return name
}

const examplesOf = (selector: Selector): JsonObject => {
  const member: unknown = Array.isArray(selector["each"]) && selector["each"][0]
  return isObject(member)
    ? Object.fromEntries(Object.entries(member).map(([column, value]) => [`$${column}`, value]))
    : { $address: addressOf(selector) }
}

interface Props extends Omit<ReadContext, "examples"> {
  /** The selector, whose reads are taken once. To replace them, give the field another key. */
  readonly selector: Selector
  readonly isRequired: boolean
  readonly onChange: (reads: JsonObject | undefined) => void
  readonly problems: ReadonlyArray<Problem>
}

/** The `reads` of a selector, with a card for each. */
export const ReadsField = ({ selector, isRequired, onChange, problems, ...context }: Props) => {
  const [rows, setRows] = useState<ReadonlyArray<Row>>(() => {
    const given = Object.entries(selector["reads"] ?? {}).map(([name, read]) => rowOf(name, read))
    return given.length === 0 && isRequired ? [rowOf()] : given
  })
  // Two cards can fill in their units before the next render.
  const newest = useRef(rows)
  const place = useRef<HTMLDivElement>(null)
  const replace = (next: ReadonlyArray<Row>) => {
    const entries = next.filter((row) => !isBlank(row)).map(({ name, read }) => [trimmed(name), read])
    newest.current = next
    setRows(next)
    onChange(entries.length === 0 ? undefined : Object.fromEntries(entries))
  }
  const change = ({ key }: Row, part: Partial<Row>) =>
    replace(newest.current.map((row) => (row.key === key ? { ...row, ...part } : row)))
  const replaceAndFocus = (next: ReadonlyArray<Row>, target: string) => {
    flushSync(() => replace(next))
    place.current?.querySelector<HTMLElement>(target)?.focus()
  }
  const card = (row: Row, i: number) => {
    const name = trimmed(row.name)
    const others = rows.toSpliced(i, 1)
    const isTaken = name !== "" && others.some((other) => trimmed(other.name) === name)
    const nameError = isTaken
      ? "Another read has this name."
      : row.isNamed && name === ""
        ? "Name the read."
        : undefined
    return (
      <div key={row.key} className="read" role="group" aria-label={`Read ${i + 1}`}>
        <ReadFields
          {...context}
          examples={examplesOf(selector)}
          name={name}
          nameField={
            <TextField
              label="Name"
              isCode
              {...unreadable(nameError)}
              value={row.name}
              onChange={(typed) => change(row, { name: typed, isNamed: true })}
            />
          }
          value={row.read}
          onChange={(read) =>
            change(row, { read, name: row.isNamed ? row.name : freeName(suggestedName(read) || "value", others) })
          }
          problems={problemsUnder(problems, name || ".")}
        />
        {(others.length > 0 || !isRequired) && (
          <Button
            variant="quiet"
            aria-label={`Remove read ${i + 1}`}
            onPress={() => replaceAndFocus(others, ":scope > .button")}
          >
            Remove
          </Button>
        )}
      </div>
    )
  }
  const ofState = "each" in selector ? "Write $key for the member, as an address or an argument." : undefined
  const ofEvent =
    "Optional. State to read with each event. Write $ before a field of the event to use it, as in $args.to."
  return (
    <Group
      label="Reads"
      description={isRequired ? ofState : ofEvent}
      problems={problems.filter((problem) => !rows.some(({ name }) => isAt(problem, trimmed(name) || ".")))}
    >
      <div ref={place} className="schema-rows">
        {rows.map(card)}
        <Button onPress={() => replaceAndFocus([...rows, rowOf()], ".read:last-of-type select")}>Add a read</Button>
      </div>
    </Group>
  )
}
