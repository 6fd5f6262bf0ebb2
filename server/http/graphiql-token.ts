/*
 * Keeps GraphiQL's token in one place, where the user can see and remove it.
 *
 * GraphiQL has headers for each tab, stores them with its tabs and its history, and asks for the schema before anyone could
 * enter a token. So this script saves only the token that was entered last, and gives it to every tab without one of its
 * own. A notice shows that there is a token, and its button forgets it. Signing out of the console does the same.
 */
import { GRAPHIQL_TOKEN_KEY } from "./graphiql-token-key.ts"

const PLACEHOLDER = "Bearer <the API token>"

/** The headers with which each tab starts on a server that needs a token. */
export const TOKEN_HEADERS = JSON.stringify({ authorization: PLACEHOLDER }, null, 2)

/** Defines `keepToken()`, which returns GraphiQL's options, and a function that adds the token to a tab's headers. */
export const TOKEN_SCRIPT = `<style>
#token{position:fixed;left:76px;bottom:24px;z-index:9;padding:8px 12px;border-radius:8px;background:#3b4b68;color:#fff;font:14px Roboto,sans-serif}
#token button{margin-left:12px;font:inherit;cursor:pointer}
</style><script>
const keepToken = () => {
  const KEY = ${JSON.stringify(GRAPHIQL_TOKEN_KEY)}
  const PLACEHOLDER = ${JSON.stringify(PLACEHOLDER)}
  const isToken = (value) => typeof value === "string" && value !== "" && value !== PLACEHOLDER
  // The text is not parsed, because it is often not valid JSON while someone types.
  const HEADER = /("authorization"\\s*:\\s*")([^"\\n]*)/gi
  const authorizationIn = (headers) => [...(headers ?? "").matchAll(HEADER)][0]?.[2]
  const withoutToken = (headers) => headers?.replace(HEADER, "$1" + PLACEHOLDER) ?? null

  const cleaned = (key, text) => {
    if (key === "graphiql:headers") return withoutToken(text)
    if (!["graphiql:tabState", "graphiql:queries", "graphiql:favorites"].includes(key)) return text
    return JSON.stringify(JSON.parse(text), (name, value) => (name === "headers" ? withoutToken(value) : value))
  }
  const storedKeys = () => Object.keys(localStorage).filter((key) => key.startsWith("graphiql:"))
  const storage = {
    getItem: (key) => localStorage.getItem(key),
    setItem: (key, text) => localStorage.setItem(key, cleaned(key, text)),
    removeItem: (key) => localStorage.removeItem(key),
    clear: () => storedKeys().forEach(storage.removeItem),
  }
  // The browser may hold copies from a page that did not clean them.
  for (const key of storedKeys()) storage.setItem(key, storage.getItem(key))

  const mayStore = () => localStorage.getItem("graphiql:shouldPersistHeaders") !== "false"
  if (!mayStore()) localStorage.removeItem(KEY)
  let shared = localStorage.getItem(KEY)
  const authorizationsOf = (tabs) => new Map(tabs.map(({ id, headers }) => [id, authorizationIn(headers)]))
  let authorizationOfTab = authorizationsOf(JSON.parse(storage.getItem("graphiql:tabState"))?.tabs ?? [])

  const notice = Object.assign(document.createElement("div"), { id: "token", role: "status" })
  const forget = Object.assign(document.createElement("button"), { textContent: "Forget the token" })
  notice.append("GraphiQL has your token.", forget)
  document.body.append(notice)
  const updateNotice = () => (notice.hidden = ![shared, ...authorizationOfTab.values()].some(isToken))
  updateNotice()

  // Loading the page again also takes the token out of the editors, and ends a subscription that runs with it.
  forget.onclick = () => {
    localStorage.removeItem(KEY)
    location.reload()
  }
  addEventListener("storage", ({ key, newValue }) => key === KEY && newValue === null && location.reload())

  let timer
  const loadSchemaSoon = () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      const button = document.querySelector('button[aria-label^="Re-fetch GraphQL schema"]')
      if (button.disabled) loadSchemaSoon()
      else button.click()
    }, 300)
  }

  const share = (authorization) => {
    shared = isToken(authorization) ? authorization : null
    if (shared !== null && mayStore()) localStorage.setItem(KEY, shared)
    else localStorage.removeItem(KEY)
    if (shared !== null) loadSchemaSoon()
  }

  // Only an edit counts. Opening another tab must not bring back that tab's older token.
  const onTabChange = ({ tabs }) => {
    const before = authorizationOfTab
    authorizationOfTab = authorizationsOf(tabs)
    for (const [id, authorization] of authorizationOfTab) {
      const isEdited = before.has(id) ? authorization !== before.get(id) : isToken(authorization)
      if (isEdited) share(authorization)
    }
    updateNotice()
  }

  const withToken = (given) => {
    const headers = new Headers(given)
    if (shared !== null && !isToken(headers.get("authorization"))) headers.set("authorization", shared)
    return Object.fromEntries(headers)
  }

  return { options: { storage, onTabChange }, withToken }
}
</script>`
