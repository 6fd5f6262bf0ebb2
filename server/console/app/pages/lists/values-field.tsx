import { useMemo, useState } from "react"
import type { Problem } from "../../api/request.ts"
import { TextField } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { counted, visible } from "../../ui/values.tsx"
import { Names } from "../routes/match.tsx"
import { pastedValues, strayValues } from "./pasted.ts"

/** What a request holds beside its query. */
const MAX_BYTES = 990_000

export const usePasted = () => {
  const [text, setText] = useState("")
  const read = useMemo(() => {
    const values = [...pastedValues(text)]
    return { values, strays: strayValues(values), isTooLong: new Blob([JSON.stringify(values)]).size > MAX_BYTES }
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

export const ValuesField = ({ pasted: { text, setText, values, strays, isTooLong }, problems }: Props) => (
  <>
    <TextField
      label="Values"
      rows={6}
      isCode
      description={`One per line, or separated by commas.${values.length > 0 ? ` Found ${counted(values.length, "value")}.` : ""}`}
      error={isTooLong ? TOO_LONG : visible(problems.map(described).join("; ")) || undefined}
      value={text}
      onChange={setText}
    />
    {strays.length > 0 && (
      <Notice tone="warning" title="Some of these values are not hex">
        Check <Names names={strays} />. A heading or a second column would count as values.
      </Notice>
    )}
  </>
)
