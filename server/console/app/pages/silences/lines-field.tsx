import { useState } from "react"
import { isAddress } from "../../../../../core/base/list-text/cells.ts"
import { TextField } from "../../ui/fields.tsx"
import { orNull } from "../routes/match.tsx"

interface Props {
  readonly label: string
  readonly description: string
  readonly placeholder: string
  readonly initial: ReadonlyArray<string> | null
  readonly error?: string
  readonly onChange: (lines: Array<string> | null) => void
}

/** A line is one value, unless it is a row of addresses. A key can have spaces and commas in it. */
const valuesIn = (line: string): ReadonlyArray<string> => {
  const words = line.split(/[\s,;]+/).filter(Boolean)
  return words.every(isAddress) ? words : [line]
}

const linesIn = (text: string) => orNull([...new Set(text.split("\n").flatMap(valuesIn))])

export const LinesField = ({ initial, description, onChange, ...props }: Props) => {
  const [text, setText] = useState(initial?.join("\n") ?? "")
  return (
    <TextField
      {...props}
      description={`${description} Write one on each line.`}
      isCode
      rows={2}
      value={text}
      onChange={(value) => (setText(value), onChange(linesIn(value)))}
    />
  )
}
