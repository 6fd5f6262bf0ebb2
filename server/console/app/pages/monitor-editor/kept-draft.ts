import { useEffect, useState } from "react"
import { focusHeading } from "../../shell/focus.ts"
import { type Draft, fingerprint } from "./draft.ts"

/** Unsaved drafts, which outlast their page. An edit keeps the revision that it started from in its `base`. */
const kept = new Map<string, Draft>()

const warn = (event: Event) => event.preventDefault()

/** The state of an editor. After a stray click it is there again, and the browser asks before it drops it. */
export const useKeptDraft = (key: string, initial: () => Draft) => {
  const [first, setFirst] = useState(initial)
  const [isRestored, setRestored] = useState(kept.has(key))
  const [draft, setDraft] = useState(kept.get(key) ?? first)
  /** Counts the new starts, after which fields must drop the text that they hold. */
  const [start, setStart] = useState(0)
  const isChanged = fingerprint(draft) !== fingerprint(first)
  useEffect(() => {
    if (!isChanged) return void kept.delete(key)
    kept.set(key, draft)
    addEventListener("beforeunload", warn)
    return () => removeEventListener("beforeunload", warn)
  }, [key, draft, isChanged])
  return {
    draft,
    start,
    isRestored,
    change: (changed: Partial<Draft>) => setDraft((before) => ({ ...before, ...changed })),
    forget: () => void kept.delete(key),
    startAgain: (from = initial()) => {
      setFirst(from)
      setDraft(from)
      setRestored(false)
      setStart(start + 1)
      focusHeading()
    },
  }
}
