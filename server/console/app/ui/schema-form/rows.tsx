import { type ReactNode, useRef } from "react"
import { flushSync } from "react-dom"
import type { Problem } from "../../api/request.ts"
import { Button } from "../button.tsx"
import { TextField } from "../fields.tsx"
import { isAt, problemsText, problemsUnder } from "../problems.ts"
import { useDraft } from "./draft.ts"
import { type ControlProps, unreadable } from "./scalar-fields.tsx"
import { isMask } from "./schema.ts"
import { trimmed } from "./text.ts"

interface GroupProps extends Pick<ControlProps, "label" | "isLabelHidden" | "description"> {
  readonly problems?: ReadonlyArray<Problem>
  readonly children: ReactNode
}

/** Several controls for one key. */
export const Group = ({ label, isLabelHidden, description, problems = [], children }: GroupProps) => (
  <fieldset className="field">
    <legend className={isLabelHidden ? "visually-hidden" : "label"}>{label}</legend>
    {children}
    {description && <span className="hint">{description}</span>}
    {problems.length > 0 && <span className="field-error">{problemsText(problems)}</span>}
  </fieldset>
)

interface Row {
  readonly key: number
  readonly name: string
  readonly value: unknown
}

let rowCount = 0
const rowOf = (name: string, value: unknown): Row => ({ key: rowCount++, name, value })

const holdsMask = (value: unknown): boolean =>
  isMask(value) || (typeof value === "object" && Object.values(value ?? {}).some(holdsMask))

interface RowsProps extends ControlProps {
  /** Makes it a map, and says what its keys are. */
  readonly nameLabel?: string
  readonly isSecret: boolean
  readonly control: (props: ControlProps) => ReactNode
}

/** A list or a map, with a row for each entry. Blank rows are left out. */
export const RowsField = ({ nameLabel, isSecret, control, ...props }: RowsProps) => {
  const { label, problems } = props
  const isMap = nameLabel !== undefined
  const filled = (all: ReadonlyArray<Row>) => all.filter((row) => row.value !== undefined || trimmed(row.name) !== "")
  const [rows, setRows] = useDraft<ReadonlyArray<Row>>(
    props,
    (value) =>
      value == null && props.isRequired
        ? [rowOf("", undefined)]
        : Object.entries(value ?? {}).map(([name, one]) => rowOf(isMap ? name : "", one)),
    (all) => {
      const entries = filled(all).map(({ name, value }) => [trimmed(name), value ?? ""] as const)
      if (entries.length === 0) return undefined
      return isMap ? Object.fromEntries(entries) : entries.map(([, value]) => value)
    },
  )
  const place = useRef<HTMLDivElement>(null)
  const pathOf = (row: Row) => (isMap ? trimmed(row.name) : String(filled(rows).indexOf(row)))
  const change = (row: Row, part: Partial<Row>) => setRows(rows.map((one) => (one === row ? { ...row, ...part } : one)))
  const setAndFocus = (next: ReadonlyArray<Row>, selector: string) => {
    flushSync(() => setRows(next))
    place.current?.querySelector<HTMLElement>(selector)?.focus()
  }
  const nameError = (row: Row, i: number) => {
    if (trimmed(row.name) === "")
      return row.value === undefined ? undefined : `The ${nameLabel?.toLowerCase()} is missing.`
    return rows.findIndex((one) => pathOf(one) === pathOf(row)) < i ? "This is given twice." : undefined
  }
  // The server finds a stored secret by its position, unless its mask tells it from the others.
  const isRemovable = (row: Row, i: number) =>
    isMap || !rows.slice(i + 1).some(({ value }) => (isMask(value) ? value === row.value : holdsMask(value)))
  return (
    <Group {...props} problems={problems.filter((problem) => !rows.some((row) => isAt(problem, pathOf(row) || ".")))}>
      <div ref={place} className="schema-rows">
        {rows.map((row, i) => (
          <div key={row.key} className="schema-row">
            {isMap && (
              <TextField
                label={`${label}: ${nameLabel.toLowerCase()} ${i + 1}`}
                isLabelHidden
                isCode
                placeholder={nameLabel}
                isReadOnly={isSecret && isMask(row.value)}
                {...unreadable(nameError(row, i))}
                value={row.name}
                onChange={(name) => change(row, { name })}
              />
            )}
            {control({
              label: isMap ? `${label}: value ${i + 1}` : `${label} ${i + 1}`,
              isLabelHidden: true,
              isRequired: true,
              value: row.value,
              onChange: (value) => change(row, { value }),
              problems: problemsUnder(problems, pathOf(row) || "."),
            })}
            <Button
              variant="quiet"
              aria-label={`Remove ${label} ${i + 1}`}
              isDisabled={!isRemovable(row, i)}
              onPress={() => setAndFocus(rows.toSpliced(i, 1), ":scope > .button")}
            >
              Remove
            </Button>
          </div>
        ))}
        {!rows.every(isRemovable) && (
          <span className="hint">To remove an earlier entry, first type the secrets of the later ones again.</span>
        )}
        <Button
          aria-label={`Add to ${label}`}
          onPress={() =>
            setAndFocus([...rows, rowOf("", undefined)], ":scope > div:last-of-type :is(input, select, textarea)")
          }
        >
          Add
        </Button>
      </div>
    </Group>
  )
}
