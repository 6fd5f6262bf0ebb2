/* Going back returns to the link that was followed. The browser cannot do that, because a page loads its rows later. */

interface Place {
  readonly href: string
  /** The link's distance from the top of the window, in pixels. */
  readonly top: number
}

const linkTo = (href: string) => document.querySelector<HTMLElement>(`main a[href="${CSS.escape(href)}"]`)

/** Notes in the page's entry of the history where the link stands that is being followed. */
export const keepPlace = (href: string): void => {
  const top = linkTo(href)?.getBoundingClientRect().top
  const place: Place | undefined = top === undefined ? undefined : { href, top }
  history.replaceState({ ...history.state, place }, "")
}

/** Returns to the noted link as soon as it appears, unless the reader acts first. Returns the function that gives up. */
export const returnToPlace = (): (() => void) => {
  const place: Place | undefined = history.state?.place
  if (place === undefined) return () => {}
  const waiting = new AbortController()
  const observer = new MutationObserver(() => tryToReturn())
  const giveUp = () => {
    waiting.abort()
    observer.disconnect()
  }
  const tryToReturn = () => {
    const link = linkTo(place.href)
    if (link === null) return
    giveUp()
    link.focus({ preventScroll: true })
    scrollBy(0, link.getBoundingClientRect().top - place.top)
  }
  for (const type of ["keydown", "pointerdown", "wheel"]) addEventListener(type, giveUp, { signal: waiting.signal })
  observer.observe(document.body, { childList: true, subtree: true })
  tryToReturn()
  return giveUp
}
