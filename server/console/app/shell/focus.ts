import { useEffect } from "react"

export const focusHeading = (options?: FocusOptions): void =>
  document.querySelector<HTMLElement>("main h1")?.focus(options)

/** When the element with the focus disappears, as the row of a resolved alert does, the page's heading gets it. */
export const useKeptFocus = (): void =>
  useEffect(() => {
    let focused: Element | null = null
    const note = ({ target }: FocusEvent) => void (focused = target as Element)
    const rescue = () => document.activeElement === document.body && focusHeading({ preventScroll: true })
    const observer = new MutationObserver(() => {
      if (focused === null || focused.isConnected) return
      focused = null
      // A dialog returns the focus to its button in the next frame.
      requestAnimationFrame(() => requestAnimationFrame(rescue))
    })
    observer.observe(document.body, { childList: true, subtree: true })
    document.addEventListener("focusin", note)
    return () => {
      observer.disconnect()
      document.removeEventListener("focusin", note)
    }
  }, [])
