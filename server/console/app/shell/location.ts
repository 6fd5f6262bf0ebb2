import { useSyncExternalStore } from "react"
import { useLocation, useSearch } from "wouter"
import { keepPlace } from "./place.ts"

/* The view is in the URL's fragment, so the server has one page, at any path prefix. */

const subscribe = (listener: () => void) => {
  addEventListener("hashchange", listener)
  return () => removeEventListener("hashchange", listener)
}

const part = (index: 1 | 2) => /^#?([^?]*)\??(.*)$/s.exec(location.hash)![index]!

/** The list from which the reader came to this page, with its filters, such as `/matches?search=0x…`. */
const lastList = (): string | undefined => history.state?.list

/** The view of a list as the reader has left it, if they came from there. */
export const withLastFilters = (path: string): string => (lastList()?.startsWith(`${path}?`) ? lastList()! : path)

const navigate = (to: string, { replace = false } = {}): void => {
  if (replace) history.replaceState({ list: lastList() }, "", `#${to}`)
  else {
    keepPlace(`#${to}`)
    const isList = part(1).lastIndexOf("/") <= 0
    history.pushState({ list: isList ? location.hash.slice(1) : lastList() }, "", `#${to}`)
  }
  dispatchEvent(new HashChangeEvent("hashchange"))
}

const useHashPath = (): [string, typeof navigate] => [useSyncExternalStore(subscribe, () => part(1) || "/"), navigate]

const useHashSearch = (): string => useSyncExternalStore(subscribe, () => part(2))

export const hashRouter = { hook: useHashPath, searchHook: useHashSearch, hrefs: (href: string): string => `#${href}` }

export type Parameters = Readonly<Record<string, string | null | undefined>>

/** A path with the parameters that have a value. */
export const withParameters = (path: string, parameters: Parameters = {}): string => {
  const search = new URLSearchParams(
    Object.entries(parameters).filter((entry): entry is [string, string] => !!entry[1]),
  )
  return search.size === 0 ? path : `${path}?${search}`
}

/** The filters of the view, which are in the URL, and a function that changes some of them. */
export const useParameters = (): readonly [
  Readonly<Record<string, string | undefined>>,
  (changed: Parameters) => void,
] => {
  const [path] = useLocation()
  useSearch()
  // Not the result of `useSearch`, which is already decoded once.
  const parameters = Object.fromEntries(new URLSearchParams(part(2)))
  return [parameters, (changed) => navigate(withParameters(path, { ...parameters, ...changed }), { replace: true })]
}
