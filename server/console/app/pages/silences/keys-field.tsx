import { useState } from "react"
import { TextField } from "../../ui/fields.tsx"
import { type Matcher, orNull } from "../routes/match.tsx"

interface Props {
  readonly initial: Matcher["keys"]
  readonly error?: string
  readonly onChange: (keys: Matcher["keys"]) => void
}

const keysIn = (text: string) => orNull([...new Set(text.split("\n").filter((line) => line.trim() !== ""))])

export const KeysField = ({ initial, error, onChange }: Props) => {
  const [text, setText] = useState(initial?.join("\n") ?? "")
  return (
    <TextField
      label="Only these keys"
      description="A key is the value by which a monitor's gate groups its alerts, such as one vault's address. Write one on each line."
      placeholder="All keys"
      isCode
      rows={2}
      error={error}
      value={text}
      onChange={(value) => (setText(value), onChange(keysIn(value)))}
    />
  )
}
