import type { ServerResponse } from "node:http"
import { text } from "node:stream/consumers"
import { Effect } from "effect"
import { listen } from "./listen.ts"

export interface RpcCall {
  readonly id: number
  readonly method: string
  readonly params: ReadonlyArray<any>
}

export interface RpcAnswer {
  readonly result?: any
  readonly error?: object
}

/** A function that answers one call. `forward` asks the node, by default with the same call. */
export type Intercept = (
  call: RpcCall,
  forward: (call?: RpcCall) => Promise<RpcAnswer>,
) => RpcAnswer | Promise<RpcAnswer>

/** What a proxy does with a request, which is the text of one call or of a batch. A test may change it at any time. */
interface Behaviour {
  /** Decides whether a request is answered, fails with HTTP 503, or hangs. A promise holds the request back. */
  fateOf: (request: string) => "answer" | "fail" | "hang" | Promise<"answer">
  /** Changes a request before it is answered. */
  rewrite?: (request: string) => string
  /** Answers each call of a batch by itself. Without it, the node gets batches whole, so that its limits on them apply. */
  intercept: Intercept | undefined
}

const JSON_TYPE = { "content-type": "application/json" }

/** anvil's answer to a method that it does not have. */
export const UNKNOWN_METHOD: RpcAnswer = { error: { code: -32_601, message: "Method not found" } }

/** Makes a node lack the methods that match a pattern. */
export const withoutMethods =
  (pattern: RegExp): Intercept =>
  (call, forward) =>
    pattern.test(call.method) ? UNKNOWN_METHOD : forward()

/** Starts a proxy before a node, for the scope. Returns its `url`, the requests that it was `asked`, and its behaviour. */
export const rpcProxy = Effect.fnUntraced(function* (nodeUrl: string, intercept?: Intercept) {
  const asked: Array<string> = []
  const behaviour: Behaviour = { fateOf: () => "answer", intercept }

  const post = async (body: string) => (await fetch(nodeUrl, { method: "POST", headers: JSON_TYPE, body })).text()

  const answerEach = async (request: string, answerOf: Intercept) => {
    const answer = async (call: RpcCall) => {
      const forward = async (sent = call) => JSON.parse(await post(JSON.stringify(sent)))
      return { jsonrpc: "2.0", id: call.id, ...(await answerOf(call, forward)) }
    }
    const calls: RpcCall | Array<RpcCall> = JSON.parse(request)
    return JSON.stringify(await (Array.isArray(calls) ? Promise.all(calls.map(answer)) : answer(calls)))
  }

  const serve = async (request: string, response: ServerResponse) => {
    asked.push(request)
    const fate = await behaviour.fateOf(request)
    if (fate === "fail") response.writeHead(503).end()
    if (fate !== "answer") return
    const rewritten = behaviour.rewrite?.(request) ?? request
    const body = await (behaviour.intercept ? answerEach(rewritten, behaviour.intercept) : post(rewritten))
    response.writeHead(200, JSON_TYPE).end(body)
  }

  const url = yield* listen((incoming, response) => {
    text(incoming)
      .then((request) => serve(request, response))
      // The client or the node has stopped.
      .catch(() => response.destroy())
  })
  return Object.assign(behaviour, { url, asked })
})
