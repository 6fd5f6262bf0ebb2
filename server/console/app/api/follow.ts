import { print } from "@0no-co/graphql.web"
import { createClient } from "graphql-ws"
import type { Document } from "./graphql.ts"
import { ApiError, ENDPOINT, type ResponseError } from "./request.ts"
import { Store } from "./store.ts"
import { authorization } from "./token.ts"

const PING_MS = 5_000
const PONG_MS = 10_000
const RECONNECT_MS = 1_500

/** The state of the page's one WebSocket. */
export const connection = new Store<"connecting" | "connected" | "lost">("connecting")

let pongTimer: ReturnType<typeof setTimeout> | undefined

const client = createClient({
  url: ENDPOINT.href.replace(/^http/, "ws"),
  connectionParams: () => ({ authorization: authorization() ?? undefined }),
  // The client would subscribe again with the old variables, so `follow` does it.
  retryAttempts: 0,
  keepAlive: PING_MS,
  connectionAckWaitTimeout: PONG_MS,
  on: {
    connected: () => connection.set("connected"),
    closed: () => {
      clearTimeout(pongTimer)
      connection.set("lost")
    },
    ping: (received) => {
      if (!received) pongTimer = setTimeout(() => client.terminate(), PONG_MS)
    },
    pong: (received) => received && clearTimeout(pongTimer),
  },
})

interface Listener<Result> {
  readonly onData: (data: Result) => void
  readonly onError: (error: ApiError) => void
  readonly onComplete?: () => void
}

const LOST: ResponseError = { message: "The connection to the server was lost.", extensions: { code: "UNREACHABLE" } }

/** Subscribes until the stream ends or fails, or the connection is lost. Returns the function that stops it. */
export const subscribe = <Result, Variables extends Record<string, unknown>>(
  document: Document<Result, Variables>,
  variables: NoInfer<Variables>,
  { onData, onError, onComplete }: Listener<Result>,
): (() => void) => {
  let isOver = false
  const end = (report?: () => void) => {
    if (isOver) return
    isOver = true
    stop()
    report?.()
  }
  const fail = (error: unknown) => end(() => onError(new ApiError(Array.isArray(error) ? error[0] : LOST)))
  const stop = client.subscribe<Result>(
    { query: print(document), variables },
    {
      next: ({ data, errors }) => (errors ? fail(errors) : isOver || onData(data as Result)),
      error: fail,
      complete: () => end(onComplete),
    },
  )
  return () => end()
}

const PASSING = new Set(["UNREACHABLE", "UNAVAILABLE", "STORAGE_UNAVAILABLE"])

/**
 * Subscribes for good. After a lost connection, it asks for the `variables` again, which can name the last position.
 * `onError` gets only the errors that would repeat, and the subscription has then ended.
 */
export const follow = <Result, Variables extends Record<string, unknown>>(
  document: Document<Result, Variables>,
  variables: () => NoInfer<Variables>,
  { onData, onError }: Omit<Listener<Result>, "onComplete">,
): (() => void) => {
  let stop: () => void
  const later = () => {
    const timer = setTimeout(start, RECONNECT_MS)
    stop = () => clearTimeout(timer)
  }
  const start = () => {
    stop = subscribe(document, variables(), {
      onData,
      onError: (error) => (PASSING.has(error.code) ? later() : onError(error)),
      onComplete: later,
    })
  }
  start()
  return () => stop()
}
