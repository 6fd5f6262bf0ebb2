import { Store, useStore } from "../api/store.ts"
import type { Tone } from "./badge.tsx"

const SHOWN_MS = 6_000

const latest = new Store<{ readonly text: string; readonly tone: Tone } | null>(null)

/** Confirms a step, also to screen readers. It disappears, so use a `Notice` for what someone must act on. */
export const toast = (text: string, tone: Tone = "good"): void => {
  const shown = { text, tone }
  latest.set(shown)
  setTimeout(() => latest.get() === shown && latest.set(null), SHOWN_MS)
}

export const Toasts = () => {
  const shown = useStore(latest)
  return (
    <div className="toasts" role="status">
      {shown && (
        <div className="toast panel status" data-tone={shown.tone}>
          {shown.text}
        </div>
      )}
    </div>
  )
}
