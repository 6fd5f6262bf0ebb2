/*
 * Keeps GraphiQL's token in one place, where the user can see and remove it.
 *
 * GraphiQL has headers for each tab, stores them with its tabs and its history, and asks for the schema before anyone could
 * enter a token. So this script saves only the token that was entered last, and gives it to every tab without one of its
 * own. Without one, they get the token of the browser's session. A notice shows that the open tab's token works, and its
 * button signs the browser out.
 *
 * A server without tokens gets this script too, because it may be restarted with one while the page is open.
 */
import { GRAPHIQL_TOKEN_KEY } from "./browser-session.ts"

const PLACEHOLDER = "Bearer <the API token>"

/** The headers with which each tab starts on a server that needs a token. */
export const TOKEN_HEADERS = JSON.stringify({ authorization: PLACEHOLDER }, null, 2)

/** Defines `keepToken(needsToken)`, which resolves to GraphiQL's options and the functions that its fetcher calls. */
export const TOKEN_SCRIPT = `<style>
#notices{position:fixed;left:76px;bottom:24px;z-index:9;max-width:min(440px,100vw - 120px);color:#fff;font:14px Roboto,sans-serif;pointer-events:none}
#notices>div{margin-top:8px;padding:8px 12px;border-radius:8px;background:#3b4b68}
#notices>div:empty{display:none}
#token button{margin-left:12px;font:inherit;cursor:pointer;pointer-events:auto}
</style><script>
const keepToken = async (needsToken) => {
  const NO_TOKEN =
    "GraphiQL needs a token. Open the link that the server printed at its start, or enter a token under Headers."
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
  const stored = session.storage
  const storedKeys = () => Object.keys(stored).filter((key) => key.startsWith("graphiql:"))
  const storage = {
    getItem: (key) => stored[key] ?? null,
    setItem: (key, text) => void (stored[key] = cleaned(key, text)),
    removeItem: (key) => void delete stored[key],
    clear: () => storedKeys().forEach(storage.removeItem),
  }
  // The browser may hold copies from a page that did not clean them.
  for (const key of storedKeys()) storage.setItem(key, storage.getItem(key))

  const element = (tag, properties) => Object.assign(document.createElement(tag), properties)
  const notices = element("div", { id: "notices", role: "status" })
  const advice = element("div")
  const notice = element("div", { id: "token", hidden: true, textContent: "GraphiQL has your token." })
  notice.append(element("button", { textContent: "Forget the token", onclick: session.signOut }))
  notices.append(advice, notice)
  document.body.append(notices)

  let linkProblem = null
  session.onLink((problem) => (linkProblem = problem))
  await session.ready

  const mayStore = () => storage.getItem("graphiql:shouldPersistHeaders") !== "false"
  if (!mayStore()) storage.removeItem(KEY)
  let entered = storage.getItem(KEY)
  const authorizationsOf = (tabs) => new Map(tabs.map(({ id, headers }) => [id, authorizationIn(headers)]))
  let authorizationOfTab = authorizationsOf(JSON.parse(storage.getItem("graphiql:tabState"))?.tabs ?? [])
  let ofOpenTab

  /** What a tab sends, given the value in its own headers. */
  const authorizationFor = (own) => {
    if (session.isOver()) return null
    if (isToken(own)) return own
    return entered ?? (session.token() === null ? null : "Bearer " + session.token())
  }

  let checks = 0
  const updateNotice = async () => {
    const check = ++checks
    const authorization = authorizationFor(ofOpenTab)
    const scope = authorization === null ? null : await session.scopeOf(authorization).catch(() => undefined)
    if (check !== checks) return
    notice.hidden = !scope
    const lacksToken = needsToken && scope === null
    advice.textContent = [needsToken && linkProblem, lacksToken && NO_TOKEN].filter(Boolean).join(" ")
  }
  updateNotice()

  let timer
  let isSchemaOld = false
  // It waits for a pause, because a token changes with each key that is typed.
  const updateSoon = () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      const button = document.querySelector('button[aria-label^="Re-fetch GraphQL schema"]')
      if (isSchemaOld && button?.disabled !== false) return updateSoon()
      if (isSchemaOld) button.click()
      isSchemaOld = false
      updateNotice()
    }, 300)
  }

  const setEntered = (authorization) => {
    entered = authorization
    linkProblem = null
    isSchemaOld = authorizationFor(ofOpenTab) !== null
    updateSoon()
  }
  const readEntered = () => setEntered(storage.getItem(KEY))
  addEventListener("storage", ({ key }) => key === KEY && readEntered())
  session.onChange(readEntered)
  // Loading the page again takes older tokens out of the editors.
  session.onLink((problem) => (problem === null ? location.reload() : updateNotice()))

  const onTabChange = ({ tabs, activeTabIndex }) => {
    if (session.isOver()) return
    const before = authorizationOfTab
    const sentBefore = authorizationFor(ofOpenTab)
    authorizationOfTab = authorizationsOf(tabs)
    ofOpenTab = authorizationOfTab.get(tabs[activeTabIndex].id)
    for (const [id, authorization] of authorizationOfTab) {
      // Only an edit counts. A tab without headers gets the placeholder when it is opened, which is none.
      if (authorization === before.get(id) || (before.get(id) === undefined && !isToken(authorization))) continue
      setEntered(isToken(authorization) ? authorization : null)
      if (entered !== null && mayStore()) storage.setItem(KEY, entered)
      else storage.removeItem(KEY)
    }
    if (authorizationFor(ofOpenTab) === sentBefore) return
    notice.hidden = true
    updateSoon()
  }

  const withToken = (given) => {
    const headers = new Headers(given)
    const authorization = authorizationFor(headers.get("authorization"))
    if (authorization === null) headers.delete("authorization")
    else headers.set("authorization", authorization)
    return Object.fromEntries(headers)
  }

  // If an operation's outcome contradicts the notice, the server's tokens may have changed.
  const onOutcome = (isAccepted) => isAccepted === notice.hidden && updateSoon()

  return { options: { storage, onTabChange }, withToken, onOutcome }
}
</script>`
