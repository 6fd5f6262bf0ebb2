import { useMemo, useState } from "react"
import type { Problem } from "../../api/request.ts"
import { TextField } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { counted, visible } from "../../ui/values.tsx"
import { Names } from "../routes/match.tsx"
import { readPasted, strayValues } from "./pasted.ts"

/** What a request holds beside its query. */
const MAX_BYTES = 990_000

export const usePasted = () => {
  const [text, setText] = useState("")
  const read = useMemo(() => {
    const { values, errors, notes } = readPasted(text)
    const isTooLong = new Blob([JSON.stringify(values)]).size > MAX_BYTES
    const error = isTooLong ? TOO_LONG : errors.length > 0 ? visible(`This text: ${errors.join("; ")}`) : null
    return { values: [...values], strays: strayValues(values), notes, error }
  }, [text])
  return { text, setText, ...read }
}

const TOO_LONG =
  "This is more than one change can hold, which is about 20,000 addresses. Paste it in parts, or use a seed."

/** A problem at `3` is one of the fourth value. */
const described = ({ path, message }: Problem): string =>
  path === "" || /^['"]/.test(message) ? message : `value ${Number(path) + 1}: ${message}`

interface Props {
  readonly pasted: ReturnType<typeof usePasted>
  /** With paths that start within the values. */
  readonly problems: ReadonlyArray<Problem>
}

export const ValuesField = ({ pasted: { text, setText, values, strays, notes, error }, problems }: Props) => (
  <>
    <TextField
      label="Values"
      rows={6}
      isCode
      description={`One per line, separated by commas, or a table with one column of addresses.${values.length > 0 ? ` Found ${counted(values.length, "value")}.` : ""}`}
      error={error ?? (visible(problems.map(described).join("; ")) || undefined)}
      value={text}
      onChange={setText}
    />
    {notes.length > 0 && (
      <Notice tone="warning" title="A part of this text is skipped">
        {visible(notes.join("; "))}
      </Notice>
    )}
    {strays.length > 0 && (
      <Notice tone="warning" title="Some of these values are not hex">
        Check <Names names={strays} />. They count as values too.
      </Notice>
    )}
  </>
)
