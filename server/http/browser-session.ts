/*
 * How a browser signs in and out. The console and GraphiQL both run this script before anything else. It is text,
 * because GraphiQL's page is not built, and it imports nothing, because the console's build reads it.
 *
 * There is one signal for signing out: a new random value in `localStorage`. It is a stored value and not a message, so
 * that it also reaches a page that was frozen, closed or elsewhere at the time. It holds for the whole origin.
 */

/** Where GraphiQL keeps the `authorization` that was entered there. Its "Clear data" removes the keys with this prefix. */
export const GRAPHIQL_TOKEN_KEY = "graphiql:authorization"

/** What `SESSION_SCRIPT` gives a page, as the global `session`. */
export interface BrowserSession {
  /** The token of this tab, or else the one that the browser remembers for this server. */
  readonly token: () => string | null
  /** Keeps a token for this tab, or with `isRemembered` for this browser. */
  readonly signIn: (token: string, isRemembered: boolean) => void
  /** Makes every page of the origin forget its token and load again, which also ends its subscriptions. */
  readonly signOut: () => void
  /** Whether the browser has signed out since this page was loaded. The page must then send and store no token. */
  readonly isOver: () => boolean
  /** The headers that carry an `authorization`. Behind a host's HTTP Basic, that header has the host's password. */
  readonly credentials: (authorization: string | null) => Record<string, string>
  /** The scope that an `authorization` has. It is null if the server refuses it or needs none, and rejects without an answer. */
  readonly scopeOf: (authorization: string) => Promise<string | null>
  /** Resolves once the sign-in link that opened the page, if any, has been tried. */
  readonly ready: Promise<void>
  /** Reports each sign-in link that is opened in this tab, with null or the reason why it did not sign in. */
  readonly onLink: (listener: (problem: string | null) => void) => void
  /** Reports that another tab has changed the remembered token. */
  readonly onChange: (listener: () => void) => void
  /** The browser's `localStorage`, or a stand-in that lasts as long as the page if storage is forbidden. */
  readonly storage: unknown
}

/** Defines `session`. The page must state before it, in `<meta name="behind-basic">`, whether it is behind HTTP Basic. */
export const SESSION_SCRIPT = `
const session = (() => {
  const TOKENS = "blockwatcher token "
  const KEY = TOKENS + new URL(".", location.href).pathname
  const GRAPHIQL_KEY = "${GRAPHIQL_TOKEN_KEY}"
  const SIGNAL = "blockwatcher signed out"
  const LINK = "#token="

  const storageOr = (name) => {
    try {
      return window[name] ?? {}
    } catch {
      return {}
    }
  }
  const browser = storageOr("localStorage")
  const tab = storageOr("sessionStorage")
  const forgetTokens = (storage) => {
    for (const key of Object.keys(storage)) if (key.startsWith(TOKENS) || key === GRAPHIQL_KEY) delete storage[key]
  }

  const signal = () => browser[SIGNAL] ?? ""
  const signalAtLoad = signal()
  if ((tab[SIGNAL] ?? signalAtLoad) !== signalAtLoad) forgetTokens(tab)
  tab[SIGNAL] = signalAtLoad

  const isOver = () => signal() !== signalAtLoad
  const obey = () => {
    if (!isOver()) return
    forgetTokens(tab)
    // The next page may be slow to come.
    document.documentElement.style.display = "none"
    location.reload()
  }
  for (const type of ["storage", "pageshow"]) addEventListener(type, obey)
  // An unsaved draft must not keep a page signed in, so the listeners that would ask about it don't run.
  addEventListener("beforeunload", (event) => isOver() && event.stopImmediatePropagation())

  const signOut = () => {
    forgetTokens(browser)
    browser[SIGNAL] = String(Math.random())
    obey()
  }

  const signIn = (token, isRemembered) => {
    if (isOver()) return
    delete (isRemembered ? tab : browser)[KEY]
    Object.assign(isRemembered ? browser : tab, { [KEY]: token })
  }

  const credentials = (authorization) => {
    if (document.querySelector("meta[name=behind-basic][content=true]") !== null)
      return { "blockwatcher-authorization": authorization ?? "none" }
    return authorization === null ? {} : { authorization }
  }

  const scopeOf = async (authorization) => {
    if (/[^ -~]/.test(authorization)) return null
    const response = await fetch(new URL("graphql", location.origin + location.pathname), {
      method: "POST",
      headers: { "content-type": "application/json", ...credentials(authorization) },
      body: JSON.stringify({ query: "{ me { name scope } }" }),
      signal: AbortSignal.timeout(15000),
    })
    if (response.status === 401 || response.status === 403) return null
    const { name, scope } = (await response.json()).data.me
    return name === "anonymous" ? null : scope
  }

  const problemOfLink = async (text) => {
    // The whole text is the token, so these two signs stand for themselves. Unlike decodeURIComponent, this never throws.
    const token = new URLSearchParams("token=" + text.replace(/[+&]/g, encodeURIComponent)).get("token")
    const scope = await scopeOf("Bearer " + token).catch(() => undefined)
    if (scope === undefined) return "The server did not answer when the link was opened. Open the link again."
    if (scope === null) return "The server does not accept the link's token."
    if (scope === "SUBSCRIBE") return "The link's token needs at least the scope read."
    // It is remembered, because the other page is usually opened in another tab.
    signIn(token, true)
    delete browser[GRAPHIQL_KEY]
    return null
  }

  const linkListeners = []
  const followLink = async (hashBefore) => {
    if (!location.hash.startsWith(LINK)) return
    const text = location.hash.slice(LINK.length)
    const url = new URL(location.href)
    url.hash = hashBefore.startsWith(LINK) ? "" : hashBefore
    history.replaceState(null, "", url)
    const problem = await problemOfLink(text)
    // The page's own scripts have run by then.
    if (document.readyState !== "complete") await new Promise((resolve) => addEventListener("load", resolve))
    for (const listener of linkListeners) listener(problem)
  }
  addEventListener("hashchange", ({ oldURL }) => followLink(/#.*|$/.exec(oldURL)[0]))

  return {
    token: () => (isOver() ? null : (tab[KEY] ?? browser[KEY] ?? null)),
    signIn,
    signOut,
    isOver,
    credentials,
    scopeOf,
    ready: followLink(""),
    onLink: (listener) => void linkListeners.push(listener),
    onChange: (listener) => addEventListener("storage", ({ key }) => key === KEY && listener()),
    storage: browser,
  }
})()
`
