/*
 * How GraphiQL's page talks to the server: queries and mutations over HTTP, and each subscription over its own WebSocket.
 *
 * Yoga's own fetcher ignores the server's warnings, which arrive as pings. After a lost connection it either subscribes again
 * from the present, which hides a gap, or replaces the last position by a DOM event. The page does not expose its client.
 */

/** Defines `makeFetcher(token)`, which returns GraphiQL's `fetcher`. `token` is the result of `keepToken`. */
export const FETCHER_SCRIPT = `<script>
const makeFetcher = ({ withToken, onOutcome }) => {
  // The page's own path also holds behind a proxy with a prefix.
  const endpoint = location.origin + location.pathname

  const NO_ANSWER = "The server does not answer."

  /** The last position of each subscription. It outlasts a run that cannot connect. */
  const positions = new Map()

  const post = async (operation, { authorization = null, ...headers }) => {
    const response = await fetch(endpoint, {
      method: "POST",
      headers: {
        accept: "application/graphql-response+json, application/json",
        "content-type": "application/json",
        ...headers,
        ...session.credentials(authorization),
      },
      body: JSON.stringify(operation),
    }).catch(() => null)
    if (response === null) return { errors: [{ message: NO_ANSWER }] }
    onOutcome(response.ok)
    // A proxy answers with a page of its own.
    return response.json().catch(() => ({ errors: [{ message: NO_ANSWER + " The status is " + response.status + "." }] }))
  }

  const connectionLost = (wasOpen, reason, position) => {
    const cause = wasOpen ? "Connection lost" + (reason === "" ? "." : " (" + reason + ").") : NO_ANSWER
    const resume = position === undefined ? "" : ' To miss nothing, pass this position as "after".'
    return { message: cause + " Run the subscription again." + resume, extensions: { position } }
  }

  const subscribe = (operation, headers, observer) => {
    const socket = new WebSocket(endpoint.replace("http", "ws"), "graphql-transport-ws")
    const send = (message) => socket.send(JSON.stringify(message))
    const unsubscribe = () => {
      socket.onopen = socket.onmessage = socket.onclose = null
      socket.close(1000)
    }
    const end = (errors) => {
      unsubscribe()
      onOutcome(errors === undefined)
      if (errors !== undefined) observer.next({ errors })
      observer.complete()
    }
    const name = operation.operationName ?? operation.query
    let wasOpen = false
    socket.onopen = () => {
      wasOpen = true
      send({ type: "connection_init" })
    }
    socket.onmessage = ({ data }) => {
      const { type, payload } = JSON.parse(data)
      if (type === "connection_ack") {
        send({ type: "subscribe", id: "1", payload: { ...operation, extensions: { headers } } })
      } else if (type === "next") {
        positions.set(name, Object.values(payload.data ?? {})[0]?.position ?? positions.get(name))
        observer.next(payload)
      } else if (type === "ping") {
        send({ type: "pong", payload })
        if (payload?.warning !== undefined) observer.next({ extensions: { warnings: [payload.warning] } })
      } else if (type === "error" || type === "complete") {
        end(payload)
      }
    }
    socket.onclose = ({ reason }) => end([connectionLost(wasOpen, reason, positions.get(name))])
    return { unsubscribe }
  }

  return (operation, { headers, documentAST } = {}) => {
    const operations = documentAST?.definitions.filter(({ kind }) => kind === "OperationDefinition") ?? []
    const chosen = operations.find(({ name }) => name?.value === operation.operationName) ?? operations[0]
    if (chosen?.operation !== "subscription") return post(operation, withToken(headers))
    return { subscribe: (observer) => subscribe(operation, withToken(headers), observer) }
  }
}
</script>`
