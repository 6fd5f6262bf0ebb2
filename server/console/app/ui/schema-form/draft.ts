import { useState } from "react"

const isSame = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b)

/**
 * The state of a control, which holds more than its value does: spaces, blank rows, half a number. It starts again
 * when the value changes from outside.
 */
export const useDraft = <Draft>(
  { value, onChange }: { readonly value: unknown; readonly onChange: (value: unknown) => void },
  draftOf: (value: unknown) => Draft,
  valueOf: (draft: Draft) => unknown,
): readonly [Draft, (draft: Draft) => void] => {
  const [state, setState] = useState(() => ({ value, draft: draftOf(value) }))
  const current = isSame(state.value, value) ? state : { value, draft: draftOf(value) }
  if (current !== state) setState(current)
  const change = (draft: Draft) => {
    const next = valueOf(draft)
    setState({ value: next, draft })
    onChange(next)
  }
  return [current.draft, change]
}
