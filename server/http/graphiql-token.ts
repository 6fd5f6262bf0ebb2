/*
 * GraphiQL keeps headers for each tab, and asks for the schema before anyone could enter a token. This script gives the
 * token that was entered last to every tab without one of its own, and then loads the schema again.
 */
import { PAGE_AUTHORIZATION } from "./credentials.ts"

const PLACEHOLDER = "Bearer <the API token>"

/** The headers with which each tab starts on a server that needs a token. */
export const TOKEN_HEADERS = JSON.stringify({ authorization: PLACEHOLDER }, null, 2)

/** The call in Yoga's page that starts GraphiQL. Its options are JSON, so they cannot carry a listener. */
const START = "YogaGraphiQL.renderYogaGraphiQL("

const SCRIPT = `<script>
const startWithSharedToken = (isBehindBasic, root, options) => {
  // GraphiQL stores the headers of its tabs under this prefix, and its setting "Clear storage" removes them all.
  const KEY = "graphiql:authorization"
  const mayStore = () => localStorage.getItem("graphiql:shouldPersistHeaders") !== "false"
  const isToken = (value) => typeof value === "string" && value !== ${JSON.stringify(PLACEHOLDER)}
  // The text is not parsed, because it is often not valid JSON while someone types.
  const tokenIn = (text) => [/"authorization"\\s*:\\s*"([^"]+)"/i.exec(text ?? "")?.[1]].find(isToken) ?? null

  if (!mayStore()) localStorage.removeItem(KEY)
  let inEditor = tokenIn(localStorage.getItem("graphiql:headers"))
  let shared = localStorage.getItem(KEY) ?? inEditor

  let timer
  const loadSchemaSoon = () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      const button = document.querySelector('button[aria-label^="Re-fetch GraphQL schema"]')
      if (button.disabled) loadSchemaSoon()
      else button.click()
    }, 300)
  }

  // GraphiQL also calls this when another tab is opened, which must not bring back that tab's older token.
  const onEditHeaders = (text) => {
    const before = inEditor
    inEditor = tokenIn(text)
    const isTyped = document.activeElement?.closest(".graphiql-editor-tool") != null
    const isEntered = inEditor !== null && (shared === null || (isTyped && inEditor !== before))
    const isDeleted = isTyped && inEditor === null && before !== null && before === shared
    if (!isEntered && !isDeleted) return
    shared = inEditor
    if (isEntered && mayStore()) localStorage.setItem(KEY, shared)
    else localStorage.removeItem(KEY)
    if (isEntered) loadSchemaSoon()
  }

  const withToken = (given) => {
    const headers = new Headers(given)
    if (shared !== null && !isToken(headers.get("authorization"))) headers.set("authorization", shared)
    return Object.fromEntries(headers)
  }

  const besideBasic = ({ authorization = "none", ...others }) => ({ ...others, "${PAGE_AUTHORIZATION}": authorization })
  const headersOf = (given) => (isBehindBasic ? besideBasic(withToken(given)) : withToken(given))

  const nativeFetch = fetch
  window.fetch = (url, init) =>
    nativeFetch(url, init?.method === "POST" ? { ...init, headers: headersOf(init.headers) } : init)

  // A subscription carries the headers of its tab in its message.
  const nativeSend = WebSocket.prototype.send
  WebSocket.prototype.send = function (text) {
    const message = JSON.parse(text)
    if (message.type === "subscribe") {
      const { extensions } = message.payload
      message.payload.extensions = { ...extensions, headers: withToken(extensions?.headers) }
    }
    nativeSend.call(this, JSON.stringify(message))
  }

  YogaGraphiQL.renderYogaGraphiQL(root, { ...options, onEditHeaders })
}
</script>`

/** Changes Yoga's page, so that a token has to be entered only once. */
export const withSharedToken = (page: string, isBehindBasic: boolean): string =>
  page.replace(START, `startWithSharedToken(${isBehindBasic}, `).replace("</head>", () => `${SCRIPT}</head>`)
